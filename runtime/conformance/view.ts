/** Collects the results of all read queries of a ledger, so that two ledgers can be compared. */
import type { Ledger } from "../ledger/ledger.ts";
import { DEVICES, OPERATION, COUNTER_ID, SESSIONS } from "./fixtures.ts";
import type { Answers } from "./trial.ts";

/** The fixture's first devices, and the members that `histories.ts` adds later. */
const AUTHORS = [...DEVICES, "frank", "gran", "heidi"];

/**
 * Returns the results of a ledger's read queries for the test fixtures' authors and sessions. Each
 * key describes its query.
 */
export function viewOf(ledger: Ledger): Answers {
  const views = [
    accountAnswers(ledger),
    ...SESSIONS.map((session) => sessionAnswers(ledger, session)),
  ];
  return Object.fromEntries(views.flatMap((view) => Object.entries(view)));
}

function accountAnswers(ledger: Ledger): Answers {
  const { state, account, epoch } = ledger;
  return {
    account,
    epoch,
    "state.constitution": state.constitution,
    "state.sessionEpoch": state.sessionEpoch,
    "state.epoch": state.epoch,
    "state.sessions()": state.sessions(),
    "state.counter(…)": state.counter(COUNTER_ID),
    "state.lock(…)": state.lock(OPERATION),
    "state.nextToken(…)": state.nextToken(OPERATION),
    "state.snapshot": state.snapshot,
    "state.ticket(…) of each": AUTHORS.map((author) => state.ticket(author)),
    "state.member(…) of each": AUTHORS.map((author) => state.member(author)),
    "state.hash()": state.hash(),
    "ends(…) of each": AUTHORS.map((author) => ledger.ends(author)),
  };
}

function sessionAnswers(ledger: Ledger, session: string): Answers {
  const events = ledger.events({ session });
  const hashes = (filter: object): readonly string[] =>
    ledger.events({ session, ...filter }).map(({ hash }) => hash);
  const of = `of session ${session.slice(0, 8)}`;
  return {
    [`events ${of}`]: hashes({}),
    [`events of a step ${of}`]: hashes({ step: "Commit" }),
    [`events of an iteration ${of}`]: hashes({ step: "Commit", iteration: 1 }),
    [`events of a type ${of}`]: hashes({ type: "RequestLock" }),
    [`events of two authors ${of}`]: hashes({ authors: ["alice", "frank"] }),
    [`get(…) of each ${of}`]: events.map(({ hash }) => ledger.get(hash)?.bytes),
    [`heads ${of}`]: ledger.heads(session),
    [`forks ${of}`]: ledger.forks(session),
    [`nextNonce of each ${of}`]: AUTHORS.map((author) => ledger.nextNonce(author, session)),
    [`equivocation of each slot ${of}`]: events.map((event) => ledger.equivocation(event)),
    [`state.session ${of}`]: ledger.state.session(session),
    [`state.closedRoot ${of}`]: ledger.state.closedRoot(session),
    [`closed ${of}`]: ledger.closed(session),
  };
}
