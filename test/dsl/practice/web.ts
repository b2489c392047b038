/** What browsers, readers and mail programs do all day. */
import { choreography, event, everyone, many, one, type } from "../../../dsl/index.ts";
import { list, record, text } from "../../../runtime/schema.ts";
import { Sent } from "./devices.ts";
import { Answered, Counted, Done, GaveUp, Said, done } from "./events.ts";

/** Parts are sent one by one; after one that is not confirmed in time, both pause for longer. */
export const upload = choreography("upload", {
  roles: { phone: one, server: one },
  session: "rec Part { Send . Got? . { More . Next . Part | Again . Next . Pause . Part | Done } }",
  params: type<{ readonly parts: number }>(),
  device: type<{
    readonly part: (number: number) => Uint8Array;
    readonly store: (number: number, part: Uint8Array) => boolean | Promise<boolean>;
  }>(),
  rerun: true,
  abort: GaveUp,
})
  .rec("Part", { atMost: 50, last: type<{ Next: number }>() }, (part) =>
    part
      .broadcast("Send", {
        by: "phone",
        event: Sent,
        payload: ({ device, last }) => ({
          number: last.Next ?? 0,
          part: device.part(last.Next ?? 0),
        }),
        within: 10,
      })
      .broadcast("Got", {
        by: "server",
        event: Answered,
        payload: async ({ device, Send }) => ({ yes: await device.store(Send.number, Send.part) }),
        within: ({ turn }) => 5 + turn,
        onTimeout: "absent",
      })
      .choice("More | Again | Done", {
        by: "phone",
        decide: ({ Got, Send, params }) => {
          if (Got?.yes !== true) return "Again";
          return Send.number + 1 < params.parts ? "More" : "Done";
        },
        branches: {
          More: (b) =>
            b
              .broadcast("More", { by: "phone", event: Done, payload: done, within: 100 })
              .local("Next", { at: everyone, action: ({ Send }) => Send.number + 1 })
              .again("Part"),
          Again: (b) =>
            b
              .broadcast("Again", { by: "phone", event: Done, payload: done, within: 100 })
              .local("Next", { at: everyone, action: ({ Send }) => Send.number })
              .wait("Pause", { at: everyone, epochs: ({ turn }) => 2 ** Math.min(turn, 6) })
              .again("Part"),
          Done: (b) =>
            b.broadcast("Done", { by: "phone", event: Done, payload: done, within: 100 }),
        },
      }),
  )
  .returns("Done");

/** Who subscribes gets each post until the publisher ends the feed. */
export const feed = choreography("feed", {
  roles: { publisher: one, reader: many },
  session: "Subscribe*? . rec Feed { { Post . Feed | End } }",
  params: {},
  device: type<{ readonly posts: readonly string[]; readonly isCurious: boolean }>(),
  rerun: true,
  abort: GaveUp,
})
  .collect("Subscribe", {
    by: "reader",
    event: Answered,
    payload: ({ device }) => ({ yes: device.isCurious }),
    atLeast: "all",
    within: 10,
    onTimeout: "absent",
  })
  .rec("Feed", { atMost: 100 }, (turn) =>
    turn.choice("Post | End", {
      by: "publisher",
      decide: ({ device, turn: number }) => (number < device.posts.length ? "Post" : "End"),
      branches: {
        Post: (b) =>
          b
            .send("Post", {
              by: "publisher",
              to: "reader",
              event: Said,
              payload: ({ device, Subscribe, to, turn: number }) => {
                const isReader = Subscribe.some(
                  ({ author, payload }) => author === to && payload.yes,
                );
                return { text: isReader ? (device.posts[number] ?? "") : "" };
              },
              sealed: true,
              within: 30,
            })
            .again("Feed"),
        End: (b) => b.broadcast("End", { by: "publisher", event: Done, payload: done, within: 30 }),
      },
    }),
  )
  .returns("End");

export const Coded = event("Coded", record({ user: text({ max: 8 }), device: text() }), "device");

/** A television without a keyboard asks again and again, until its owner has said yes or no on the phone (RFC 8628). */
export const deviceLogin = choreography("device-login", {
  roles: { television: one, server: one, phone: one },
  session: "Start . Code . rec Poll { Ask . Allow? . { Pending . Poll | Token | Denied . abort } }",
  params: type<{ readonly interval: number }>(),
  device: type<{ readonly allows: (signal: AbortSignal) => boolean | Promise<boolean> }>(),
  rerun: true,
  abort: GaveUp,
  sealed: false,
})
  .send("Start", { by: "television", to: "server", event: Done, payload: done, within: 10 })
  .send("Code", {
    by: "server",
    to: "television",
    event: Coded,
    payload: ({ entropy }) => ({ user: String(entropy("user")(1)[0]), device: "a device code" }),
    within: 10,
  })
  .rec("Poll", { atMost: 20 }, (poll) =>
    poll
      .broadcast("Ask", {
        by: "television",
        event: Said,
        payload: ({ Code }) => ({ text: Code.device }),
        within: 50,
      })
      .send("Allow", {
        by: "phone",
        to: "server",
        event: Answered,
        payload: async ({ device, signal }) => ({ yes: await device.allows(signal) }),
        within: "interval",
        onTimeout: "absent",
      })
      .choice("Pending | Token | Denied", {
        by: "server",
        decide: ({ Allow }) => {
          if (Allow === undefined) return "Pending";
          return Allow.yes ? "Token" : "Denied";
        },
        branches: {
          Pending: (b) =>
            b
              .broadcast("Pending", { by: "server", event: Done, payload: done, within: 50 })
              .again("Poll"),
          Token: (b) =>
            b.broadcast("Token", { by: "server", event: Done, payload: done, within: 50 }),
          Denied: (b) =>
            b
              .broadcast("Denied", { by: "server", event: Done, payload: done, within: 50 })
              .abort("abort", { by: "server", reason: "the owner says no", within: 10 }),
        },
      }),
  )
  .returns("Token");

export const Retrieved = event("Retrieved", record({ mails: list(text()) }), "device");

/** A mail program fetches what is there, and says which of it the server can forget (RFC 1939). */
export const mailbox = choreography("mailbox", {
  roles: { client: one, server: one },
  session: `
    User . { Welcome . rec Mail {
      { Retrieve . Message . Mail | Delete . Deleted . Mail | Quit . Bye }
    } | Refuse }`,
  params: {},
  device: type<{ readonly password: string; readonly box: string[]; readonly wanted: number }>(),
  rerun: true,
  abort: GaveUp,
})
  .send("User", {
    by: "client",
    to: "server",
    event: Said,
    payload: ({ device }) => ({ text: device.password }),
    sealed: true,
    within: 10,
  })
  .choice("Welcome | Refuse", {
    by: "server",
    decide: ({ device, User }) => (User.text === device.password ? "Welcome" : "Refuse"),
    branches: {
      Welcome: (b) =>
        b
          .send("Welcome", { by: "server", to: "client", event: Done, payload: done, within: 10 })
          .rec("Mail", { atMost: 100 }, (mail) =>
            mail.choice("Retrieve | Delete | Quit", {
              by: "client",
              decide: ({ device, turn }) =>
                turn >= 2 * device.wanted ? "Quit" : turn % 2 === 0 ? "Retrieve" : "Delete",
              branches: {
                Retrieve: (c) =>
                  c
                    .send("Retrieve", {
                      by: "client",
                      to: "server",
                      event: Counted,
                      payload: () => ({ number: 0 }),
                      within: 10,
                    })
                    .send("Message", {
                      by: "server",
                      to: "client",
                      event: Said,
                      payload: ({ device }) => ({ text: device.box[0] ?? "" }),
                      sealed: true,
                      within: 10,
                    })
                    .again("Mail"),
                Delete: (c) =>
                  c
                    .send("Delete", {
                      by: "client",
                      to: "server",
                      event: Done,
                      payload: done,
                      within: 10,
                    })
                    .send("Deleted", {
                      by: "server",
                      to: "client",
                      event: Retrieved,
                      payload: ({ device }) => ({ mails: device.box.splice(0, 1) }),
                      within: 10,
                    })
                    .again("Mail"),
                Quit: (c) =>
                  c
                    .send("Quit", {
                      by: "client",
                      to: "server",
                      event: Done,
                      payload: done,
                      within: 10,
                    })
                    .send("Bye", {
                      by: "server",
                      to: "client",
                      event: Done,
                      payload: done,
                      within: 10,
                    }),
              },
            }),
          ),
      Refuse: (b) =>
        b.send("Refuse", { by: "server", to: "client", event: Done, payload: done, within: 10 }),
    },
  })
  .returns("nothing");
