/** What people settle among themselves. */
import {
  accepted,
  choreography,
  event,
  everyone,
  many,
  one,
  rejected,
  type,
} from "../../../dsl/index.ts";
import { integer, list, record, text } from "../../../runtime/schema.ts";
import { Answered, Counted, Done, GaveUp, Named, Said, done, isAmong } from "./events.ts";

export const Dated = event("Dated", record({ days: list(text({ max: 10 })) }), "device");

/** Everyone says which days suit, and all see the same first day that suits most. */
export const meetingDate = choreography("meeting-date", {
  roles: { host: one, guest: many },
  session: "Propose . Suit* . Day",
  params: type<{ readonly days: readonly string[] }>(),
  device: type<{ readonly isFree: (day: string) => boolean }>(),
  rerun: true,
  abort: GaveUp,
})
  .broadcast("Propose", {
    by: "host",
    event: Dated,
    payload: ({ params }) => ({ days: params.days }),
    within: 10,
  })
  .collect("Suit", {
    by: "guest",
    event: Dated,
    payload: ({ device, Propose }) => ({ days: Propose.days.filter(device.isFree) }),
    accept: ({ days }, { Propose }) =>
      days.every((day) => Propose.days.includes(day))
        ? accepted
        : rejected("OtherDay", "nobody has proposed this day"),
    atLeast: "all",
    within: 100,
  })
  .local("Day", {
    at: everyone,
    action: ({ Propose, Suit }) => {
      const votes = (day: string) =>
        Suit.filter(({ payload }) => payload.days.includes(day)).length;
      return Propose.days.toSorted((a, b) => votes(b) - votes(a))[0] ?? "";
    },
  })
  .returns("Day");

/** Whoever wants to speak next raises a hand, and the chair gives the floor to one of them. */
export const debate = choreography("debate", {
  roles: { chair: one, member: many },
  session: "rec Floor { Raise{any p ∈ member}? . { Call . Speak . Floor | Close } }",
  params: {},
  device: type<{
    readonly wantsToSpeak: (signal: AbortSignal) => Promise<boolean> | boolean;
    readonly speak: () => string;
  }>(),
  rerun: true,
  abort: GaveUp,
})
  .rec("Floor", { atMost: 100 }, (turn) =>
    turn
      .collect("Raise", {
        by: "member",
        event: Answered,
        payload: async ({ device, signal }) => ({ yes: await device.wantsToSpeak(signal) }),
        atLeast: 1,
        within: 20,
        onTimeout: "absent",
      })
      .choice("Call | Close", {
        by: "chair",
        decide: ({ Raise }) => (Raise.some(({ payload }) => payload.yes) ? "Call" : "Close"),
        branches: {
          Call: (b) =>
            b
              .broadcast("Call", {
                by: "chair",
                event: Named,
                payload: ({ Raise }) => {
                  const hand = Raise.find(({ payload }) => payload.yes);
                  return { device: hand?.author ?? "" };
                },
                accept: ({ device }, { participants }) => isAmong(participants.member, device),
                within: 50,
              })
              .broadcast("Speak", {
                by: "member",
                only: ({ Call }) => Call.device,
                event: Said,
                payload: ({ device }) => ({ text: device.speak() }),
                within: 30,
              })
              .again("Floor"),
          Close: (b) =>
            b.broadcast("Close", { by: "chair", event: Done, payload: done, within: 50 }),
        },
      }),
  )
  .returns("nothing");

/** Each vote is split into parts that say nothing alone; what is opened is the sum of all votes. */
export const secretBallot = choreography("secret-ballot", {
  roles: { voter: many },
  session: "Part* . Sum* . Yes",
  params: {},
  device: type<{ readonly vote: boolean }>(),
  rerun: true,
  abort: GaveUp,
})
  .distribute("Part", {
    by: "voter",
    to: "voter",
    event: Counted,
    payload: ({ device, entropy, participants, self, to }) => {
      const random = (of: string) => {
        const [a = 0, b = 0] = entropy("part", of, { shared: true })(2);
        return a * 256 + b;
      };
      if (to !== self) return { number: random(to) };
      const others = participants.voter.filter((each) => each !== self);
      return { number: Number(device.vote) - others.reduce((sum, of) => sum + random(of), 0) };
    },
    sealed: true,
    atLeast: "all",
    within: 20,
  })
  .collect("Sum", {
    by: "voter",
    event: Counted,
    payload: ({ Part }) => ({ number: Part.reduce((sum, { payload }) => sum + payload.number, 0) }),
    atLeast: "all",
    within: 20,
  })
  .local("Yes", {
    at: everyone,
    action: ({ Sum }) => Sum.reduce((sum, { payload }) => sum + payload.number, 0),
  })
  .returns("Yes");

/** A group has a new name unless two members object within the time that they have. */
export const groupRename = choreography("group-rename", {
  roles: { member: many },
  session: "Propose . Object . Rename",
  params: type<{ readonly by: string; readonly name: string; readonly days: number }>(),
  abort: GaveUp,
})
  .broadcast("Propose", {
    by: "member",
    only: ({ params }) => params.by,
    event: Said,
    payload: ({ params }) => ({ text: params.name }),
    within: 10,
  })
  .wait("Object", {
    at: everyone,
    epochs: ({ params }) => 24 * params.days,
    vetoedBy: "member",
    atLeast: 2,
  })
  .local("Rename", { at: everyone, action: ({ Propose }) => Propose.text })
  .returns("Rename");

/** Whoever is on call is paged; one who does not answer in time is passed over. */
export const onCall = choreography("on-call", {
  roles: { pager: one, engineer: many },
  session: "rec Page { Alert . Answer? . { Taken | Next . Page | Nobody . abort } }",
  params: type<{ readonly alert: string }>(),
  device: type<{ readonly answers: (signal: AbortSignal) => boolean | Promise<boolean> }>(),
  rerun: true,
  abort: GaveUp,
})
  .rec("Page", { atMost: 20 }, (page) =>
    page
      .broadcast("Alert", {
        by: "pager",
        event: Said,
        payload: ({ params }) => ({ text: params.alert }),
        within: 20,
      })
      .broadcast("Answer", {
        by: "engineer",
        only: ({ participants, turn }) => participants.engineer[turn] ?? "",
        event: Answered,
        payload: async ({ device, signal }) => ({ yes: await device.answers(signal) }),
        within: 10,
        onTimeout: "absent",
      })
      .choice("Taken | Next | Nobody", {
        by: "pager",
        decide: ({ Answer, turn, participants }) => {
          if (Answer?.yes === true) return "Taken";
          return turn + 1 < participants.engineer.length ? "Next" : "Nobody";
        },
        branches: {
          Taken: (b) =>
            b.broadcast("Taken", {
              by: "pager",
              event: Named,
              payload: ({ participants, turn }) => ({ device: participants.engineer[turn] ?? "" }),
              within: 50,
            }),
          Next: (b) =>
            b
              .broadcast("Next", { by: "pager", event: Done, payload: done, within: 50 })
              .again("Page"),
          Nobody: (b) =>
            b
              .broadcast("Nobody", { by: "pager", event: Done, payload: done, within: 50 })
              .abort("abort", { by: "pager", reason: "nobody answers", within: 10 }),
        },
      }),
  )
  .returns("Taken");

export const Ran = event("Ran", record({ seconds: integer({ min: 0 }) }), "device");

/** Each runner has the baton once, and adds its time to what it was handed. */
export const relay = choreography("relay", {
  roles: { runner: many },
  session: "rec Leg { Run . { On . Leg | Finish } }",
  params: {},
  device: type<{ readonly seconds: number }>(),
  rerun: true,
  abort: GaveUp,
})
  .rec("Leg", { atMost: 50, last: type<{ readonly Run: { readonly seconds: number } }>() }, (leg) =>
    leg
      .broadcast("Run", {
        by: "runner",
        only: ({ participants, turn }) => participants.runner[turn] ?? "",
        event: Ran,
        payload: ({ device, last }) => ({ seconds: (last.Run?.seconds ?? 0) + device.seconds }),
        accept: ({ seconds }, { last }) =>
          seconds > (last.Run?.seconds ?? 0) ? accepted : rejected("TooFast", "time has gone back"),
        within: 20,
      })
      .choice("On | Finish", {
        by: everyone,
        decide: ({ participants, turn }) =>
          turn + 1 < participants.runner.length ? "On" : "Finish",
        branches: {
          On: (b) => b.local("On", { at: everyone, action: () => true }).again("Leg"),
          Finish: (b) => b.local("Finish", { at: everyone, action: ({ Run }) => Run.seconds }),
        },
      }),
  )
  .returns("Finish");
