/**
 * Conformance tests of compaction. A snapshot is a quorum's vote that closes finished sessions; a
 * replica may then drop most of their events. These tests check which data remains.
 */
import { closedProof, leafOf, snapshotOf, verifiesClosed } from "../../ledger/snapshot.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { completedStep } from "../../event/record.ts";
import { ROSTER, OPENED_SESSION, accountEvent, decision, stepBy } from "../fixtures.ts";
import type { Law } from "../trial.ts";
import { viewOf } from "../view.ts";

const session = OPENED_SESSION.id;
/** The epoch before which the tests' snapshots close sessions. */
const SNAPSHOT_EPOCH = 100;

/** Returns the events of a completed session. */
function completedSession(): readonly SignedEvent[] {
  const by = (author: string, nonce: number, fields: object) =>
    stepBy(author, { session, nonce, epoch: 2 + nonce, ...fields });
  const steps = ["alice", "bob", "carol"].flatMap((author) =>
    [1, 2, 3].map((at) => by(author, at, { step: `Step${at}`, payload: at })),
  );
  const done = { role: "leader", blamed: [] };
  return [
    by("alice", 0, { step: "opened", type: "SessionOpened", payload: OPENED_SESSION.origin }),
    ...steps,
    by("alice", 4, { step: completedStep("leader"), type: "SessionCompleted", payload: done }),
  ];
}

/** An event of the session that no snapshot covers. */
const late = stepBy("bob", { session, step: "Late", nonce: 9, epoch: 9 });

/** Returns a quorum's votes for the ledger's current snapshot. */
function snapshotVotes(ledger: Ledger): readonly SignedEvent[] {
  return decision("CommitSnapshot", snapshotOf(ledger, SNAPSHOT_EPOCH));
}

function appendAll(ledger: Ledger, events: readonly SignedEvent[]): void {
  for (const { bytes } of events) ledger.append(bytes);
}

/** Selects two of the events that compaction drops: Bob's and Carol's first steps. */
const isDroppedStep = ({ author, step }: SignedEvent): boolean =>
  author !== "alice" && step === "Step1";

export const compactionLaws: readonly Law[] = [
  {
    name: "compaction drops a closed session's events, and keeps its outcome and the state hash",
    run: async (trial) => {
      const ledger = await trial.ledger(completedSession());
      trial.same("compact() before a snapshot", ledger.compact(), []);
      appendAll(ledger, snapshotVotes(ledger));
      const gone: string[] = [];
      ledger.onRetract(({ hash }) => gone.push(hash));
      const before = ledger.state.hash();
      trial.same("compact()", ledger.compact(), [session]);
      trial.same("compact() again", ledger.compact(), []);
      trial.same("state.hash()", ledger.state.hash(), before);
      trial.same("retractions during compaction", gone, []);
      const left = ledger.events({ session }).map(({ author, step }) => `${author} ${step}`);
      const expected = ["alice opened", "alice completed.leader", "bob Step3", "carol Step3"];
      trial.same(
        "remaining events: the records and each author's last event",
        left.toSorted(),
        expected.toSorted(),
      );
      trial.same("state.session(…).status", ledger.state.session(session)?.status, "Completed");
      const leaves = completedSession().map(leafOf).toSorted();
      trial.same("closed(…)", ledger.closed(session), { session, leaves });
    },
  },
  {
    name: "a compacted session admits neither dropped events nor new ones",
    run: async (trial) => {
      const ledger = await trial.ledger(completedSession());
      appendAll(ledger, snapshotVotes(ledger));
      ledger.compact();
      for (const event of completedSession()) {
        trial.same(`append(${event.step})`, ledger.append(event.bytes).status, "known");
      }
      const dropped = completedSession().filter((event) => isDroppedStep(event));
      const found = dropped.map(({ hash }) => ledger.get(hash));
      trial.same("get(…) of dropped events", found, [undefined, undefined]);
      const refused = { status: "quarantined", reason: "Closed" };
      trial.same("append(a late event)", ledger.append(late.bytes), refused);
    },
  },
  {
    name: "a replica that lacks an event of the snapshot drops nothing; one with an extra event refuses that event",
    run: async (trial) => {
      const signed = snapshotVotes(await trial.ledger(completedSession()));
      const more = await trial.ledger([late, ...completedSession(), ...signed]);
      trial.same("compact() with an extra event", more.compact(), [session]);
      trial.same("get(…) of that event", more.get(late.hash), undefined);
      const refused = { status: "quarantined", reason: "Closed" };
      trial.same("append(…) of that event", more.append(late.bytes), refused);
      const [first, ...rest] = completedSession();
      const lacking = await trial.ledger([...rest, ...signed]);
      trial.same("compact() with a missing event", lacking.compact(), []);
      const unclosed = lacking.unclosed().map((each) => each.session);
      trial.same("unclosed() with a missing event", unclosed, [session]);
      const peerLeaves = more.closed(session);
      trial.same("learnClosed(…)", peerLeaves && lacking.learnClosed(peerLeaves), true);
      trial.same("compact() with a missing event, again", lacking.compact(), []);
      if (first !== undefined) lacking.append(first.bytes);
      trial.same("compact() with that event", lacking.compact(), [session]);
    },
  },
  {
    name: "a snapshot is the same on every replica, and takes effect only with a quorum of votes",
    run: async (trial) => {
      const ledger = await trial.ledger(completedSession());
      const other = await trial.ledger(completedSession().toReversed());
      trial.same(
        "snapshotOf(…)",
        snapshotOf(other, SNAPSHOT_EPOCH),
        snapshotOf(ledger, SNAPSHOT_EPOCH),
      );
      const payload = snapshotOf(ledger, SNAPSHOT_EPOCH);
      const forged = accountEvent("CommitSnapshot", payload, { author: "bob", signer: "alice" });
      const refused = { status: "quarantined", reason: "BadSignature" };
      trial.same("append(a forged vote)", ledger.append(forged.bytes), refused);
      appendAll(ledger, snapshotVotes(ledger).slice(0, 1));
      trial.same("compact() with one vote", ledger.compact(), []);
    },
  },
  {
    name: "a replica that restarts from compacted events has the same state hash",
    run: async (trial) => {
      const ledger = await trial.ledger(completedSession());
      appendAll(ledger, snapshotVotes(ledger));
      ledger.compact();
      const held = [ROSTER.account, session].flatMap((id) => ledger.events({ session: id }));
      const again = await trial.ledger(held.toReversed());
      trial.same("state.hash()", again.state.hash(), ledger.state.hash());
      trial.same("state.epoch", again.state.epoch, ledger.state.epoch);
      const asked = "state.sessions()";
      trial.same(asked, viewOf(again)[asked], viewOf(ledger)[asked]);
    },
  },
  {
    name: "the result of closed(…) proves an event's inclusion to a third party",
    run: async (trial) => {
      const ledger = await trial.ledger(completedSession());
      const signed = snapshotVotes(ledger);
      appendAll(ledger, signed);
      ledger.compact();
      const closed = ledger.closed(session);
      const event = completedSession().find((each) => isDroppedStep(each));
      const proof = closed && event && closedProof(closed, event);
      const holds = proof !== undefined && verifiesClosed(proof, signed, ROSTER.constitution);
      trial.same("whether the proof from closed(…) verifies", holds, true);
    },
  },
];
