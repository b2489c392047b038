/** Which events a closed session had is found out here, as long as that is not too dear. */
import { expect, test, vi } from "vitest";

import * as hashing from "../../../runtime/crypto/hash.ts";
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
  const sha256 = vi.spyOn(hashing, "sha256");
  const isWhole = closing.due(SESSION, session)?.isWhole;
  const hashes = sha256.mock.calls.length;
  sha256.mockRestore();
  return { isWhole, hashes };
}

test("a late event is found among many that nobody has followed, and soon", () => {
  const many = looseOf("bob", 1500);
  const { isWhole, hashes } = found([...many, ...looseOf("carol", 1)], many);
  expect(isWhole).toBe(true);
  // A tree has about 3,000 nodes. Three are tried: with all events, and without each author's last.
  expect(hashes).toBeGreaterThan(3000);
  expect(hashes).toBeLessThan(10_000);
});

test("the search ends after so much work, however many events there are", () => {
  const many = looseOf("bob", 1500);
  const { isWhole, hashes } = found(many, looseOf("carol", 1));
  expect(isWhole).toBe(false);
  expect(hashes).toBeGreaterThan(10_000);
  expect(hashes).toBeLessThan(25_000);
});

test("in a small session, all that one author may have added is tried", () => {
  const many = looseOf("bob", 60);
  expect(found(many, many.slice(0, 1)).isWhole).toBe(true);
});
