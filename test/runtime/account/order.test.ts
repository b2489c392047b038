/** The conformance suite asks for one state whatever the order; here, that its histories get somewhere. */
import { expect, test } from "vitest";
import { OPERATION, COUNTER_ID, ROSTER } from "../../../runtime/conformance/fixtures.ts";
import { accountHistory } from "../../../runtime/conformance/histories.ts";
import { randomOf } from "../../../runtime/conformance/random.ts";
import { MemoryLedger } from "../../../runtime/ledger/memory.ts";
import { seedOfRun } from "../../seed.ts";

const seed = seedOfRun();
const enough = 5;

test("accounts go on, devices come and go, events wait and are taken back", () => {
  const seen = { later: 0, left: 0, retracted: 0, waited: 0, counted: 0, locked: 0, sessions: 0 };
  const isEnough = () => Object.values(seen).every((times) => times > enough);
  for (let run = 0; run < 60 && !isEnough(); run += 1) {
    const ledger = new MemoryLedger(ROSTER);
    let isRetracted = false;
    ledger.onRetract(() => (isRetracted = true));
    for (const bytes of accountHistory(randomOf(seed, `${run}`), 300)) ledger.append(bytes);
    const { state } = ledger;
    seen.later += Number(state.constitution.height > 1);
    seen.left += Number(state.constitution.former.length > 0);
    seen.retracted += Number(isRetracted);
    seen.waited += Number(ledger.waiting().length > 0);
    seen.counted += Number(state.counter(COUNTER_ID).value > 0);
    seen.locked += Number(state.lock(OPERATION) !== undefined);
    seen.sessions += Number(state.sessions().length > 0);
  }
  for (const [what, times] of Object.entries(seen)) expect(times, what).toBeGreaterThan(enough);
});
