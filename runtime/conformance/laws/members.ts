/**
 * Conformance tests of membership: events stay pending, are admitted and are retracted as their
 * authors join and leave. A constitution is the account's membership configuration, which a
 * quorum's votes replace.
 */
import { plainConstitution } from "../../account/constitution.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import {
  ROSTER,
  SESSION,
  accountEvent,
  adopted,
  deviceMember,
  guardianMember,
  memberKeys,
  stepBy,
} from "../fixtures.ts";
import type { Law } from "../trial.ts";
import { viewOf } from "../view.ts";

/** The constitution that adds the device `frank` (`next`), and a quorum's votes for it. */
const withFrank = adopted({ add: [deviceMember("frank")] });

export const memberLaws: readonly Law[] = [
  {
    name: "an event of an unknown author stays pending, and is admitted when its author joins",
    run: async (trial) => {
      const ledger = await trial.ledger();
      const early = stepBy("frank", { epoch: 2 });
      const first = ledger.append(early.bytes);
      trial.same("append(step of frank) before frank", first, refused("UnknownAuthor"));
      trial.same("get(…) of the pending event", ledger.get(early.hash), undefined);
      const heard: string[] = [];
      ledger.subscribe(({ type }) => heard.push(type));
      for (const vote of withFrank.votes) {
        trial.same("append(a vote)", ledger.append(vote.bytes).status, "admitted");
      }
      const expected = ["AdoptConstitution", "AdoptConstitution", early.type];
      trial.same("types delivered to a subscriber, in order", heard, expected);
      trial.same("get(…) of the admitted event", ledger.get(early.hash)?.bytes, early.bytes);
      trial.same("append(it) again", ledger.append(early.bytes).status, "known");
    },
  },
  {
    name: "a constitution takes effect once a quorum has voted for it, and not before",
    run: async (trial) => {
      const [first, second] = withFrank.votes;
      const ledger = await trial.ledger(first === undefined ? [] : [first, first]);
      trial.same("state.constitution", ledger.state.constitution, ROSTER.constitution);
      if (second !== undefined) ledger.append(second.bytes);
      trial.same("state.constitution", ledger.state.constitution, withFrank.next);
      const member = { id: "frank", kind: "device", ...memberKeys("frank") };
      trial.same("state.member(frank)", ledger.state.member("frank"), member);
    },
  },
  {
    name: "a vote under an unknown constitution stays pending, as do the events that depend on it",
    run: async (trial) => {
      const withGran = adopted({ add: [guardianMember("gran")] }, withFrank.next);
      const chain = [...withFrank.votes, ...withGran.votes, stepBy("frank")];
      const ledger = await trial.ledger(chain.toReversed());
      trial.sameView("in reverse order", viewOf(ledger), viewOf(await trial.ledger(chain)));
      trial.same("state.constitution", ledger.state.constitution, withGran.next);
      trial.same("authors", authorsOf(ledger.events({ session: SESSION })), ["frank"]);
    },
  },
  {
    name: "only a removed member's last acknowledged event and its predecessors count",
    run: async (trial) => {
      const first = stepBy("frank");
      const last = stepBy("frank", { nonce: 1, previous: first.hash, parents: [first.hash] });
      const after = stepBy("frank", { nonce: 2, previous: last.hash, parents: [last.hash] });
      const forged = stepBy("frank", { previous: first.hash, payload: "dated back" });
      const written = [...withFrank.votes, first, last, after];
      const ledger = await trial.ledger(written);
      trial.same("ends(frank)", ledger.ends("frank"), [after.hash]);
      const gone: string[] = [];
      ledger.onRetract(({ hash }) => gone.push(hash));
      const { votes } = adopted({ remove: ["frank"] }, withFrank.next, { frank: last.hash });
      for (const { bytes } of votes) ledger.append(bytes);
      trial.same("hashes delivered to onRetract(…)", gone, [after.hash]);
      trial.same("get(…) of the retracted event", ledger.get(after.hash), undefined);
      trial.same("heads(…)", ledger.heads(SESSION), [last.hash]);
      trial.same("nextNonce(…)", ledger.nextNonce("frank", SESSION), 2);
      trial.same("append(it) again", ledger.append(after.bytes), refused("NotAMember"));
      trial.same("append(a forgery)", ledger.append(forged.bytes), refused("NotAMember"));
      await trial.runs(5, async (random) => {
        const other = await trial.ledger(random.shuffled([...votes, forged, ...written]));
        trial.sameView("in another order", viewOf(other), viewOf(ledger));
      });
    },
  },
  {
    name: "a member cannot retract its events by writing one without a predecessor before its removal",
    run: async (trial) => {
      const first = stepBy("frank");
      const second = stepBy("frank", { nonce: 1, previous: first.hash });
      const stray = stepBy("frank", { nonce: 2, payload: "a stray" });
      const ledger = await trial.ledger([...withFrank.votes, first, second, stray]);
      const ends = ledger.ends("frank");
      trial.same("ends(frank)", ends, [second.hash, stray.hash]);
      for (const { bytes } of adopted({ remove: ["frank"] }, withFrank.next, { frank: ends })
        .votes) {
        ledger.append(bytes);
      }
      const left = ledger.events({ session: SESSION }).map(({ hash }) => hash);
      trial.same(
        "events({ session })",
        left.toSorted(),
        [first, second, stray].map(({ hash }) => hash).toSorted(),
      );
    },
  },
  {
    name: "thousands of events of a removed member are admitted in any order",
    run: async (trial) => {
      const events = [stepBy("frank")];
      for (let nonce = 1; nonce < 5000; nonce += 1) {
        events.push(
          stepBy("frank", { nonce, previous: events.at(-1)?.hash ?? "", payload: nonce }),
        );
      }
      const last = events.at(-1)?.hash ?? "";
      const { votes } = adopted({ remove: ["frank"] }, withFrank.next, { frank: last });
      await trial.runs(1, async (random) => {
        const ledger = await trial.ledger([
          ...withFrank.votes,
          ...votes,
          ...random.shuffled(events),
        ]);
        trial.same("events", ledger.events({ session: SESSION }).length, events.length);
      });
    },
  },
  {
    name: "no event of a removed member counts if its removal acknowledges none",
    run: async (trial) => {
      const { votes } = adopted({ remove: ["frank"] }, withFrank.next);
      const ledger = await trial.ledger([...withFrank.votes, stepBy("frank"), ...votes]);
      trial.same("events({ session })", ledger.events({ session: SESSION }), []);
    },
  },
  {
    name: "a vote counts only under its own constitution, and only for a valid successor",
    run: async (trial) => {
      const ledger = await trial.ledger(withFrank.votes);
      const { next } = adopted({ remove: ["carol"] });
      const late = accountEvent(
        "AdoptConstitution",
        { constitution: plainConstitution(next) },
        { on: withFrank.next },
      );
      trial.same(
        "append(a vote for another constitution's successor)",
        ledger.append(late.bytes),
        refused("BadPayload"),
      );
      trial.same("state.constitution", ledger.state.constitution, withFrank.next);
    },
  },
];

function refused(reason: string) {
  return { status: "quarantined", reason };
}

function authorsOf(events: readonly SignedEvent[]): readonly string[] {
  return events.map(({ author }) => author);
}
