/** `FixedLedger` against `MemoryLedger`, for a roster without voters. */
import { expect, it } from "vitest";
import { SessionOpened, openedStep } from "../../../runtime/event/record.ts";
import { FixedLedger } from "../../../runtime/ledger/fixed.ts";
import type { Ledger } from "../../../runtime/ledger/ledger.ts";
import { MemoryLedger } from "../../../runtime/ledger/memory.ts";
import { factEvent } from "../../../runtime/membership/propose.ts";
import { rosterOf } from "../../../runtime/session/parties/roster.ts";
import { makeFixedReceipt, makeReceipt } from "../../../runtime/receipt/make.ts";
import { forge } from "../forge.ts";
import { Said, sessionOf } from "../scripts.ts";
import { makeDevice } from "../stage.ts";

const [alice, bob, stranger] = [makeDevice("alice"), makeDevice("bob"), makeDevice("eve")];
const roster = rosterOf([alice, bob].map(({ id, signing }) => ({ id, key: signing.publicKey })));
const session = sessionOf(roster, { buyer: "alice", seller: "bob" });
const said = (author: typeof alice, text: string) =>
  forge(author, session, "Say", Said, { text }, { nonce: 1 }).bytes;
const offered = [
  forge(alice, session, openedStep, SessionOpened, session.origin).bytes,
  said(alice, "yes"),
  said(alice, "yes"),
  said(alice, "no"),
  said(bob, "yes"),
  said(stranger, "yes"),
  said({ ...stranger, id: "bob" }, "no"),
  forge(bob, { ...session, account: "0".repeat(64) }, "Say", Said, { text: "elsewhere" }).bytes,
  forge(bob, { ...session, id: roster.account }, "Say", Said, { text: "misplaced" }).bytes,
  forge(bob, session, "Say", Said, { text: "too many" }, { nonce: 2 ** 16 }).bytes,
  Uint8Array.of(1, 2, 3),
];

/** All that can be observed after each append, when the store fails at the `failing`th write. */
function trace(Kind: typeof FixedLedger | typeof MemoryLedger, failing: number) {
  const log: unknown[] = [];
  let writes = 0;
  const ledger: Ledger = new Kind(roster, (events) => {
    if ((writes += 1) === failing) throw new Error("the disk is full");
    log.push({ stored: events.map(({ hash }) => hash) });
  });
  ledger.subscribe(({ hash }) => void log.push({ published: hash }));
  for (const bytes of [...offered, ...offered.toReversed()]) {
    try {
      log.push(ledger.append(bytes));
    } catch (error) {
      log.push(String(error));
    }
    log.push(
      ledger.epoch,
      ledger.events({ session: session.id }),
      ledger.heads(session.id),
      ledger.forks(session.id),
      ledger.state.session(session.id),
      ledger.state.sessions(),
      ledger.state.epoch,
      ledger.state.hash(),
      ledger.state.roster,
      [ledger.state.counter(session.id), ledger.state.nextToken("dkd"), ledger.state.lock("dkd")],
      ledger.quarantined(),
      ["alice", "bob"].map((id) => [ledger.ends(id), ledger.nextNonce(id, session.id)]),
    );
  }
  return { log, size: ledger.events({ session: session.id }).length };
}

it.each([0, 1, 2, 3, 4])("behaves as a MemoryLedger when write %i fails", (failing) => {
  const fixed = trace(FixedLedger, failing);
  expect(fixed.size).toBe(4);
  expect(fixed).toEqual(trace(MemoryLedger, failing));
});

it("refuses account events", () => {
  const ledger = new FixedLedger(roster, () => undefined);
  const payload = { operation: "dkd", token: 1 };
  const { bytes } = factEvent(ledger, alice, "ReleaseOperationLock", payload, 0);
  expect(new MemoryLedger(roster).append(bytes).status).toBe("admitted");
  expect(ledger.append(bytes)).toEqual({ status: "quarantined", reason: "NotAuthorized" });
});

it("gives the receipt that any other ledger gives", () => {
  const [fixed, memory] = [new FixedLedger(roster, () => undefined), new MemoryLedger(roster)];
  for (const bytes of offered) for (const ledger of [fixed, memory]) ledger.append(bytes);
  expect(makeFixedReceipt(fixed, session.id)).toEqual(makeReceipt(memory, session.id));
  expect(() => makeFixedReceipt(fixed, "0".repeat(64))).toThrow("lacks its opening event");
});
