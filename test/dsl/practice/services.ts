/** Services and their clients, as Scribble's literature and everyday systems have them. */
import { choreography, everyone, many, one, type } from "../../../dsl/index.ts";
import { Answered, Counted, Done, GaveUp, Said, done } from "./events.ts";

/** An instrument is lent to one user at a time (Neykova, Yoshida, Hu, of the Ocean Observatories Initiative, 2013). */
export const instrument = choreography("instrument", {
  roles: { user: one, agent: one, device: one },
  session: `
    Request . {
      Grant . rec Work { { Command . Run . Report . Work | Release . Standby } }
      | Refuse
    }`,
  params: {},
  device: type<{
    readonly isFree: boolean;
    readonly commands: readonly string[];
    readonly run: (command: string) => string;
  }>(),
  rerun: true,
  abort: GaveUp,
  sealed: false,
})
  .send("Request", { by: "user", to: "agent", event: Done, payload: done, within: 10 })
  .choice("Grant | Refuse", {
    by: "agent",
    decide: ({ device }) => (device.isFree ? "Grant" : "Refuse"),
    branches: {
      Grant: (b) =>
        b
          .broadcast("Grant", { by: "agent", event: Done, payload: done, within: 20 })
          .rec("Work", { atMost: 100 }, (work) =>
            work.choice("Command | Release", {
              by: "user",
              decide: ({ device, turn }) => (turn < device.commands.length ? "Command" : "Release"),
              branches: {
                Command: (c) =>
                  c
                    .send("Command", {
                      // @allow AURA1632
                      by: "user",
                      to: "agent",
                      event: Said,
                      payload: ({ device, turn }) => ({ text: device.commands[turn] ?? "" }),
                      within: 10,
                    })
                    .send("Run", {
                      by: "agent",
                      to: "device",
                      event: Said,
                      payload: ({ Command }) => Command,
                      within: 50,
                    })
                    .send("Report", {
                      by: "device",
                      to: "user",
                      event: Said,
                      payload: ({ device, Run }) => ({ text: device.run(Run.text) }),
                      within: 50,
                    })
                    .again("Work"),
                Release: (c) =>
                  c
                    .send("Release", {
                      // @allow AURA1632
                      by: "user",
                      to: "agent",
                      event: Done,
                      payload: done,
                      within: 10,
                    })
                    .send("Standby", {
                      by: "agent",
                      to: "device",
                      event: Done,
                      payload: done,
                      within: 50,
                    }),
              },
            }),
          ),
      Refuse: (b) => b.broadcast("Refuse", { by: "agent", event: Done, payload: done, within: 20 }),
    },
  })
  .returns("nothing");

/** The consumer asks for as many items as it has room for, and the producer sends no more before it asks again. */
export const stream = choreography("stream", {
  roles: { producer: one, consumer: one },
  session: "rec Stream { Credit . rec Batch { { Item . Batch | Spent . Stream | End } } }",
  params: type<{ readonly room: number }>(),
  device: type<{ readonly items: readonly string[] }>(),
  rerun: true,
  abort: GaveUp,
})
  .rec(
    "Stream",
    { atMost: 100, last: type<{ readonly Spent: { readonly number: number } }>() },
    (s) =>
      s
        .send("Credit", {
          by: "consumer",
          to: "producer",
          event: Counted,
          payload: ({ last }) => ({ number: last.Spent?.number ?? 0 }),
          within: 10,
        })
        .rec("Batch", { atMost: 100 }, (batch) =>
          batch.choice("Item | Spent | End", {
            by: "producer",
            decide: ({ device, params, Credit, turn }) => {
              if (Credit.number + turn >= device.items.length) return "End";
              return turn < params.room ? "Item" : "Spent";
            },
            branches: {
              Item: (c) =>
                c
                  .send("Item", {
                    by: "producer",
                    to: "consumer",
                    event: Said,
                    payload: ({ device, Credit, turn }) => ({
                      text: device.items[Credit.number + turn] ?? "",
                    }),
                    within: 10,
                  })
                  .again("Batch"),
              Spent: (c) =>
                c
                  .send("Spent", {
                    by: "producer",
                    to: "consumer",
                    event: Counted,
                    payload: ({ Credit, turn }) => ({ number: Credit.number + turn }),
                    within: 10,
                  })
                  .again("Stream"),
              End: (c) =>
                c.send("End", {
                  by: "producer",
                  to: "consumer",
                  event: Done,
                  payload: done,
                  within: 10,
                }),
            },
          }),
        ),
  )
  .returns("nothing");

/** A question goes to all servers, and the best of the answers that come in time to the client. */
export const scatterGather = choreography("scatter-gather", {
  roles: { client: one, server: many },
  session: "Ask . Offer* . Best",
  params: type<{ readonly answers: number }>(),
  device: type<{ readonly offer: number }>(),
  rerun: true,
  abort: GaveUp,
  sealed: false,
})
  .send("Ask", {
    by: "client",
    to: "server",
    event: Said,
    payload: ({ to }) => ({ text: `What do you take, ${to}?` }),
    within: 10,
  })
  .collect("Offer", {
    by: "server",
    event: Counted,
    payload: ({ device }) => ({ number: device.offer }),
    atLeast: "answers",
    within: 20,
  })
  .broadcast("Best", {
    by: "client",
    event: Counted,
    payload: ({ Offer }) => ({ number: Math.min(...Offer.map(({ payload }) => payload.number)) }),
    within: 30,
  })
  .returns("Best");

/** A journey is booked in steps; where one fails, those before it are undone (Garcia-Molina, Salem: "Sagas", 1987). */
export const saga = choreography("saga", {
  roles: { traveller: one, airline: one, hotel: one },
  session: `
    Travel . {
      Flight . { Room . Booked | Full . Refund . Undone }
      | NoFlight
    } . IsBooked`,
  params: type<{ readonly to: string }>(),
  device: type<{ readonly free: number }>(),
  rerun: true,
  abort: GaveUp,
  sealed: false,
})
  .broadcast("Travel", {
    by: "traveller",
    event: Said,
    payload: ({ params }) => ({ text: params.to }),
    within: 10,
  })
  .choice("Flight | NoFlight", {
    by: "airline",
    decide: ({ device }) => (device.free > 0 ? "Flight" : "NoFlight"),
    branches: {
      Flight: (b) =>
        b
          .broadcast("Flight", { by: "airline", event: Done, payload: done, within: 20 })
          .choice("Room | Full", {
            by: "hotel",
            decide: ({ device }) => (device.free > 0 ? "Room" : "Full"),
            branches: {
              Room: (c) =>
                c
                  .broadcast("Room", { by: "hotel", event: Done, payload: done, within: 30 })
                  .broadcast("Booked", { by: "traveller", event: Done, payload: done, within: 40 }),
              Full: (c) =>
                c
                  .broadcast("Full", { by: "hotel", event: Done, payload: done, within: 30 })
                  .send("Refund", {
                    by: "airline",
                    to: "traveller",
                    event: Answered,
                    payload: () => ({ yes: true }),
                    within: 40,
                  })
                  .broadcast("Undone", { by: "traveller", event: Done, payload: done, within: 60 }),
            },
          }),
      NoFlight: (b) =>
        b.broadcast("NoFlight", { by: "airline", event: Done, payload: done, within: 20 }),
    },
  })
  .local("IsBooked", { at: everyone, action: ({ Booked }) => Booked !== undefined })
  .returns("IsBooked");
