/** How devices come to one mind, as the literature has it. */
import {
  accepted,
  choreography,
  event,
  everyone,
  many,
  one,
  rejected,
  type,
  uncounted,
} from "../../../dsl/index.ts";
import { integer, nullable, record, text as string } from "../../../runtime/schema.ts";
import { Answered, Counted, Done, GaveUp, Listed, Named, Said, done, isAmong } from "./events.ts";

export const Balloted = event(
  "Balloted",
  record({ ballot: integer({ min: 0 }), value: nullable(string()) }),
  "device",
);

/** One round of the synod (Lamport: "The Part-Time Parliament", 1998): a value that may be chosen is kept. */
export const synod = choreography("synod", {
  roles: { proposer: one, acceptor: many },
  session: "Prepare . Promise* . Propose . Accept* . Learn",
  params: type<{ readonly ballot: number; readonly value: string; readonly quorum: number }>(),
  device: type<{ readonly vote: { promised: number; ballot: number; value: string | null } }>(),
  rerun: true,
  abort: GaveUp,
})
  .broadcast("Prepare", {
    by: "proposer",
    event: Counted,
    payload: ({ params }) => ({ number: params.ballot }),
    within: 10,
  })
  .collect("Promise", {
    by: "acceptor",
    event: Balloted,
    payload: ({ device: { vote }, Prepare }) => {
      vote.promised = Math.max(vote.promised, Prepare.number);
      return { ballot: vote.ballot, value: vote.value };
    },
    accept: ({ ballot }, { Prepare }) => (ballot < Prepare.number ? accepted : uncounted),
    atLeast: "quorum",
    within: 20,
  })
  .broadcast("Propose", {
    by: "proposer",
    event: Balloted,
    payload: ({ params, Promise: promises }) => {
      const [latest] = promises.toSorted((a, b) => b.payload.ballot - a.payload.ballot);
      return { ballot: params.ballot, value: latest?.payload.value ?? params.value };
    },
    within: 30,
  })
  .collect("Accept", {
    by: "acceptor",
    event: Answered,
    payload: ({ device: { vote }, Propose }) => {
      if (vote.promised > Propose.ballot) return { yes: false };
      Object.assign(vote, Propose);
      return { yes: true };
    },
    accept: ({ yes }) => (yes ? accepted : uncounted),
    atLeast: "quorum",
    within: 30,
  })
  .broadcast("Learn", {
    by: "proposer",
    event: Balloted,
    payload: ({ Propose }) => Propose,
    accept: ({ value }, { Propose }) =>
      value === Propose.value ? accepted : rejected("OtherValue", "it was not proposed"),
    within: 30,
  })
  .returns("Learn");

/** The greatest number that goes round the ring names the leader (Chang, Roberts: 1979). */
export const ringElection = choreography("ring-election", {
  roles: { station: many },
  session: "rec Ring { Pass . { On . Ring | Leader } }",
  params: {},
  device: type<{ readonly number: number }>(),
  rerun: true,
  abort: GaveUp,
})
  .rec(
    "Ring",
    { atMost: 50, last: type<{ readonly Pass: { readonly number: number } }>() },
    (ring) =>
      ring
        .broadcast("Pass", {
          by: "station",
          only: ({ participants, turn }) => participants.station[turn] ?? "",
          event: Counted,
          payload: ({ device, last }) => ({
            number: Math.max(device.number, last.Pass?.number ?? 0),
          }),
          accept: ({ number }, { last }) =>
            number >= (last.Pass?.number ?? 0)
              ? accepted
              : rejected("Smaller", "a greater one was there"),
          within: 10,
        })
        .choice("On | Leader", {
          by: everyone,
          decide: ({ participants, turn }) =>
            turn + 1 < participants.station.length ? "On" : "Leader",
          branches: {
            On: (b) => b.local("On", { at: everyone, action: () => true }).again("Ring"),
            Leader: (b) => b.local("Leader", { at: everyone, action: ({ Pass }) => Pass.number }),
          },
        }),
  )
  .returns("Leader");

/** The strongest of those who answer leads (Garcia-Molina: "Elections in a Distributed Computing System", 1982). */
export const bully = choreography("bully", {
  roles: { starter: one, member: many },
  session: "Elect . Alive*? . Lead . Follow",
  params: {},
  device: type<{ readonly strength: number }>(),
  rerun: true,
  abort: GaveUp,
})
  .broadcast("Elect", { by: "starter", event: Done, payload: done, within: 10 })
  .collect("Alive", {
    by: "member",
    event: Counted,
    payload: ({ device }) => ({ number: device.strength }),
    atLeast: "all",
    within: 10,
    onTimeout: "absent",
  })
  .broadcast("Lead", {
    by: "starter",
    event: Named,
    payload: ({ Alive, participants }) => {
      const [first] = Alive.toSorted((a, b) => b.payload.number - a.payload.number);
      // If none has answered, the first member gets another chance.
      return { device: first?.author ?? participants.member[0] ?? "" };
    },
    accept: ({ device }, { participants }) => isAmong(participants.member, device),
    within: 20,
  })
  .broadcast("Follow", {
    by: "member",
    only: ({ Lead }) => Lead.device,
    event: Done,
    payload: done,
    within: 20,
  })
  .returns("Lead");

/** Reliable broadcast (Bracha: "Asynchronous Byzantine agreement protocols", 1987), of 3 × faults + 1 peers. */
export const reliableBroadcast = choreography("reliable-broadcast", {
  roles: { sender: one, peer: many },
  session: "Send . Echo* . Ready* . Deliver",
  params: type<{ readonly text: string; readonly faults: number }>(),
  abort: GaveUp,
})
  .broadcast("Send", {
    by: "sender",
    event: Said,
    payload: ({ params }) => ({ text: params.text }),
    within: 10,
  })
  .collect("Echo", {
    by: "peer",
    event: Said,
    payload: ({ Send }) => Send,
    accept: ({ text }, { Send }) => (text === Send.text ? accepted : uncounted),
    atLeast: ({ params }) => 2 * params.faults + 1,
    within: 20,
  })
  .collect("Ready", {
    by: "peer",
    event: Said,
    payload: ({ Echo }) => ({ text: Echo[0]?.payload.text ?? "" }),
    accept: ({ text }, { Send }) => (text === Send.text ? accepted : uncounted),
    atLeast: ({ params }) => 2 * params.faults + 1,
    within: 20,
  })
  .local("Deliver", {
    at: everyone,
    action: ({ Ready }) => Ready[0]?.payload.text ?? "",
    combines: "Ready",
  })
  .returns("Deliver");

/** Three-phase commit (Skeen: "Nonblocking commit protocols", 1981): who has heard PreCommit can finish without the coordinator. */
export const threePhaseCommit = choreography("three-phase-commit", {
  roles: { coordinator: one, participant: many },
  session: "CanCommit . Vote*? . { PreCommit . Ack*? . DoCommit? | Cancel } . Outcome",
  params: {},
  device: type<{ readonly canCommit: boolean }>(),
  rerun: true,
  abort: GaveUp,
})
  .broadcast("CanCommit", { by: "coordinator", event: Done, payload: done, within: 10 })
  .collect("Vote", {
    by: "participant",
    event: Answered,
    payload: ({ device }) => ({ yes: device.canCommit }),
    accept: ({ yes }) => (yes ? accepted : uncounted),
    atLeast: "all",
    within: 10,
    onTimeout: "absent",
  })
  .choice("PreCommit | Cancel", {
    by: "coordinator",
    decide: ({ Vote, participants }) =>
      Vote.length === participants.participant.length ? "PreCommit" : "Cancel",
    branches: {
      PreCommit: (b) =>
        b
          .broadcast("PreCommit", { by: "coordinator", event: Done, payload: done, within: 30 })
          .collect("Ack", {
            by: "participant",
            event: Done,
            payload: done,
            atLeast: "all",
            within: 10,
            onTimeout: "absent",
          })
          .broadcast("DoCommit", {
            by: "coordinator",
            event: Done,
            payload: done,
            within: 30,
            onTimeout: "absent",
          }),
      Cancel: (b) =>
        b.broadcast("Cancel", { by: "coordinator", event: Done, payload: done, within: 30 }),
    },
  })
  .local("Outcome", { at: everyone, action: ({ PreCommit }) => PreCommit !== undefined })
  .returns("Outcome");

/** Two-phase commit whose participants ask each other where the coordinator's decision does not come. */
export const cooperativeCommit = choreography("cooperative-commit", {
  roles: { coordinator: one, participant: many },
  session: "Prepare . Vote*? . Decide? . Heard* . Outcome",
  params: {},
  device: type<{ readonly canCommit: boolean }>(),
  rerun: true,
  abort: GaveUp,
})
  .broadcast("Prepare", { by: "coordinator", event: Done, payload: done, within: 10 })
  .collect("Vote", {
    by: "participant",
    event: Answered,
    payload: ({ device }) => ({ yes: device.canCommit }),
    atLeast: "all",
    within: 10,
    onTimeout: "absent",
  })
  .broadcast("Decide", {
    by: "coordinator",
    event: Listed,
    payload: ({ Vote }) => ({
      devices: Vote.filter(({ payload }) => payload.yes).map(({ author }) => author),
    }),
    within: 30,
    onTimeout: "absent",
  })
  .collect("Heard", {
    by: "participant",
    event: Answered,
    payload: ({ Decide, participants }) => ({
      yes: Decide?.devices.length === participants.participant.length,
    }),
    atLeast: "all",
    within: 60,
  })
  .local("Outcome", {
    at: everyone,
    action: ({ Heard }) => Heard.some(({ payload }) => payload.yes),
  })
  .returns("Outcome");
