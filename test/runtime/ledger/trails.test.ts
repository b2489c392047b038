/** What an author that floods the account, or runs from many states, costs whoever removes it. */
import { expect, test } from "vitest";

import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { AuthorChains } from "../../../runtime/ledger/author-chains.ts";
import { eventOf } from "./fixtures.ts";

const { previous: _, ...signed } = eventOf();

/** Trails only follow names: signatures do not matter here. */
function made(name: string, previous?: string): SignedEvent {
  return { ...signed, hash: name, ...(previous === undefined ? {} : { previous }) };
}

function trailsOf(events: readonly SignedEvent[]) {
  const byHash = new Map(events.map((event) => [event.hash, event]));
  const work = { steps: 0, lists: 0 };
  const trails = new AuthorChains(
    (hash) => {
      work.steps += 1;
      return byHash.get(hash)?.previous;
    },
    (hash) => byHash.has(hash),
    () => {
      work.lists += 1;
      return [...byHash.values()];
    },
  );
  for (const event of events) trails.add(event);
  return { trails, work, byHash };
}

const chain = Array.from({ length: 1000 }, (__, at) =>
  made(`c${at}`, at === 0 ? undefined : `c${at - 1}`),
);

test("of many ends, the one that most came before is first, and each event is counted once", () => {
  const ends = Array.from({ length: 1000 }, (__, at) => made(`e${at}`, `c${at}`));
  const { trails, work } = trailsOf([...chain, ...ends]);
  expect(trails.endsLongestFirst("alice").slice(0, 2)).toEqual(["e999", "e998"]);
  expect(trails.endsLongestFirst("alice")).toHaveLength(1000);
  expect(work.steps).toBeLessThan(10_000);
});

test("thousands of events that are taken back are looked at when somebody asks, once", () => {
  const { trails, work, byHash } = trailsOf(chain);
  for (const { hash, author } of chain.slice(10)) {
    byHash.delete(hash);
    trails.invalidateEnds(author);
  }
  expect(trails.endsLongestFirst("alice")).toEqual(["c9"]);
  trails.add(made("next", "c9"));
  expect(trails.endsLongestFirst("alice")).toEqual(["next"]);
  expect(work.lists).toBe(1);
});
