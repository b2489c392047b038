/** Which events a closed session had is found out here, as long as that is not too dear. */
import { expect, test, vi } from "vitest";
import { cpuTime } from "../../cpu-time.ts";

import { Closing } from "../../../runtime/ledger/closing.ts";
import { SessionIndex } from "../../../runtime/ledger/session-index.ts";
import { leafOf, rootOf } from "../../../runtime/ledger/snapshot.ts";
import { SESSION, eventOf } from "./fixtures.ts";

const signed = eventOf();

/** Events that nobody has followed. Their signatures do not matter here. */
function looseOf(author: string, count: number) {
  return Array.from({ length: count }, (_, nonce) => {
    const hash = `${author === "bob" ? "b" : "c"}${nonce.toString(16).padStart(63, "0")}`;
    return { ...signed, author, nonce, hash };
  });
}

/** What the session had, as found out from these events and the root over some of them. */
function found(events: readonly (typeof signed)[], had: readonly (typeof signed)[]) {
  const root = rootOf(had.map(leafOf));
  const closing = new Closing({ closedRoot: () => root });
  const session = new SessionIndex();
  for (const event of events) session.add(event);
  const start = cpuTime();
  const isWhole = closing.due(SESSION, session)?.isWhole;
  return { isWhole, ms: cpuTime() - start };
}

test("a late event is found among many that nobody has followed, and soon", () => {
  const many = looseOf("bob", 1500);
  const { isWhole, ms } = found([...many, ...looseOf("carol", 1)], many);
  expect(isWhole).toBe(true);
  expect(ms).toBeLessThan(2000);
});

test("the search ends after so much work, however many events there are", () => {
  const many = looseOf("bob", 1500);
  // Each node of a tree is made of its parts once.
  const nodes = vi.spyOn(Uint8Array, "of");
  const { isWhole } = found(many, looseOf("carol", 1));
  const count = nodes.mock.calls.length;
  nodes.mockRestore();
  expect(isWhole).toBe(false);
  expect(count).toBeLessThan(25_000);
});

test("in a small session, all that one author may have added is tried", () => {
  const many = looseOf("bob", 60);
  expect(found(many, many.slice(0, 1)).isWhole).toBe(true);
});
