import { expect, it } from "vitest";
import type { EventBody } from "../../../runtime/event/envelope.ts";
import { SessionCompleted, SessionConfirmed } from "../../../runtime/event/record.ts";
import { FixedLedger } from "../../../runtime/ledger/fixed.ts";
import { causalRecords, recordsIn } from "../../../runtime/ledger/role-records.ts";
import { progressOf } from "../../../runtime/session/finish/role-progress.ts";
import { rosterOf } from "../../../runtime/session/parties/roster.ts";
import { CausalPast } from "../../../runtime/session/role/causal-past.ts";
import { forge, write } from "../forge.ts";
import { GaveUp, Said, sessionOf } from "../scripts.ts";
import { makeDevice } from "../stage.ts";

const [alice, bob] = [makeDevice("alice"), makeDevice("bob")];
const roster = rosterOf([alice, bob].map(({ id, signing }) => ({ id, key: signing.publicKey })));
const session = sessionOf(roster, { buyer: "alice", payer: "alice", seller: "bob" });
const RECORDS = {
  confirmed: [SessionConfirmed, { role: "buyer" }],
  completed: [SessionCompleted, { role: "buyer", blamed: [] }],
  aborted: [GaveUp, { reason: "late", blamed: [] }],
} as const;

function written(kinds: readonly (keyof typeof RECORDS)[], fields?: Partial<EventBody>) {
  const ledger = new FixedLedger(roster, () => undefined);
  for (const kind of kinds) {
    const [type, payload] = RECORDS[kind];
    write(ledger, alice, session, `${kind}.buyer`, type, payload, fields);
  }
  return { ledger, session, scripts: {}, past: new CausalPast(ledger) };
}

it.each([
  [[], "open", false, false, undefined],
  [["confirmed"], "open", true, false, "confirmed.buyer"],
  [["completed"], "completed", true, true, "completed.buyer"],
  [["aborted"], "aborted", false, false, "aborted.buyer"],
  [["confirmed", "completed"], "completed", true, true, "confirmed.buyer"],
  [["confirmed", "aborted"], "aborted", true, false, "confirmed.buyer"],
  [["aborted", "completed"], "completed", true, false, "completed.buyer"],
  [["completed", "aborted"], "completed", true, false, "completed.buyer"],
] as const)("reads the records %j as %s", (kinds, status, hasReturned, keepsEffects, last) => {
  const env = written(kinds);
  for (const records of [recordsIn(env.ledger, session.id), causalRecords(env)]) {
    const end = records.endOf("buyer", "alice");
    expect(end).toMatchObject({ status, hasReturned, hasEnded: status !== "open" });
    expect(end.unopposedCompletion !== undefined).toBe(keepsEffects);
    expect(end.afterLastStep?.step).toBe(last);
  }
  expect(progressOf(env, "buyer", "alice").completion !== undefined).toBe(keepsEffects);
});

it.each(["completed", "aborted"] as const)(
  "counts a role as %s causally once its past arrives",
  (kind) => {
    const parent = forge(bob, session, "Say", Said, { text: "yes" });
    const env = written([kind], { parents: [parent.hash] });
    const causal = causalRecords(env).endOf("buyer", "alice");
    expect(recordsIn(env.ledger, session.id).endOf("buyer", "alice").status).toBe(kind);
    expect(causal.status).toBe("open");
    env.ledger.append(parent.bytes);
    expect(causal.status).toBe(kind);
  },
);

it("applies a record to one role, device and session", () => {
  const { ledger } = written(["completed"]);
  expect(recordsIn(ledger, session.id).endOf("payer", "alice").status).toBe("open");
  expect(recordsIn(ledger, session.id).endOf("buyer", "bob").status).toBe("open");
  expect(recordsIn(ledger, "07".repeat(32)).endOf("buyer", "alice").status).toBe("open");
});
