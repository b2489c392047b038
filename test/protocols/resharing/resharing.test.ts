/** Resharing among honest devices: other members, another threshold, the same key. */
import { describe, expect, it } from "vitest";
import type { KeyShare } from "../../../protocols/index.ts";
import { deviceNames, errorOf, found, outcomeOf, stageOf } from "../../runtime/stage.ts";
import { dealShares, deriveAll, dkdSession, keyOf, referenceKey, undivided } from "../fleet.ts";
import { leaksOf } from "../leaks.ts";
import { reshare } from "./run.ts";
import type { Plan } from "./run.ts";

const names = (...numbers: readonly number[]) => numbers.map((at) => found(deviceNames[at]));
const first = (size: number) => deviceNames.slice(0, size);

/** Shares the key anew, and gives what the members hold then, in their order. */
async function renewed(plan: Plan): Promise<readonly KeyShare[]> {
  const { endings, kept, stage } = await reshare(plan, { size: 7 });
  for (const ending of Object.values(endings)) expect(outcomeOf(ending).blamed).toEqual([]);
  expect(stage.clock.epoch()).toBe(0);
  return plan.members.map((id) => found(kept[id]));
}

describe("a key goes on", () => {
  it.each([
    { what: "to a new device", from: [2, 2], dealers: first(2), members: first(3), threshold: 2 },
    {
      what: "without a lost one",
      from: [2, 3],
      dealers: names(0, 2),
      members: names(0, 2),
      threshold: 2,
    },
    {
      what: "for a higher threshold",
      from: [2, 3],
      dealers: names(2, 1),
      members: first(3),
      threshold: 3,
    },
    {
      what: "to others altogether",
      from: [2, 3],
      dealers: first(3),
      members: names(3, 4, 5),
      threshold: 2,
    },
    {
      what: "to a single device",
      from: [3, 5],
      dealers: names(0, 2, 4),
      members: names(1),
      threshold: 1,
    },
  ])("$what", async ({ from: [threshold = 0, size = 0], dealers, members, threshold: next }) => {
    const shares = dealShares(threshold, size);
    const after = await renewed({ shares, dealers, members, threshold: next });
    expect(undivided(after)).toEqual(undivided(shares));
    const [{ publicPackage }] = [found(after[0])];
    expect(publicPackage).toMatchObject({ members, threshold: next });
    expect(publicPackage.groupKey).toEqual(found(shares[0]).publicPackage.groupKey);
    for (const share of after) expect(share.publicPackage).toEqual(publicPackage);
    const before = new Set(shares.map(({ secret }) => secret.join()));
    expect(after.filter(({ secret }) => before.has(secret.join()) && next > 1)).toEqual([]);
  });

  it("through an account's life: each derived key is what it was", async () => {
    const life = [
      [1, 1],
      [2, 3],
      [3, 5],
      [4, 7],
      [2, 3],
    ] as const;
    let shares = dealShares(1, 1);
    const reference = referenceKey(shares);
    for (const [threshold, size] of life.slice(1)) {
      const dealers = first(shares.length).slice(-found(shares[0]).publicPackage.threshold);
      shares = await renewed({ shares, dealers, members: first(size), threshold });
      const stage = stageOf(size);
      const quorum = first(size).slice(-threshold);
      const endings = await deriveAll(stage, dkdSession(stage, shares, quorum), shares, quorum);
      for (const ending of endings) expect(keyOf(ending)).toEqual(reference);
    }
  });
});

it("leaves no share and no sub-share where others can read it", async () => {
  const shares = dealShares(2, 3);
  const plan = { shares, dealers: first(2), members: first(3), threshold: 2 };
  const { kept, events, stage } = await reshare(plan);
  const all = [...shares, ...Object.values(kept)].map(
    ({ secret }, at) => [`${at}`, secret] as const,
  );
  const secrets = Object.fromEntries([["key", undivided(shares)], ...all]);
  expect(leaksOf([...events.map(({ bytes }) => bytes), ...stage.notices], secrets)).toEqual([]);
});

it("makes the old shares useless to those who go by the account", async () => {
  const shares = dealShares(2, 3);
  const after = await renewed({ shares, dealers: first(2), members: first(2), threshold: 2 });
  const stage = stageOf(3);
  // Carol was left out, and finds one who still has an old share.
  const session = dkdSession(stage, after, ["alice", "carol"]);
  const [alice, carol] = await deriveAll(
    stage,
    session,
    [...after, found(shares[2])],
    ["alice", "carol"],
  );
  expect(errorOf(carol).what).toMatch(/key, threshold or members do not match/);
  expect(errorOf(alice).blamed).toEqual([]);
});

describe("what cannot be is said before the first step", () => {
  it.each<[string, Partial<Plan>, RegExp]>([
    ["too few dealers", { dealers: names(0) }, /atLeast is 2 \(from the parameter 'threshold'\)/],
    ["a dealer without a share", { dealers: names(0, 3) }, /dave has no share of the key/],
    [
      "a threshold above all members",
      { threshold: 4 },
      /a threshold of 4 is invalid for 3 members/,
    ],
    ["one of several", { threshold: 1 }, /a threshold of 1 is invalid for 3 members/],
  ])("%s", async (_, change, what) => {
    const plan = { shares: dealShares(2, 3), dealers: first(2), members: first(3), threshold: 2 };
    const { endings, events, kept } = await reshare({ ...plan, ...change });
    expect(errorOf(endings["proposer of alice"]).what).toMatch(what);
    expect(events.filter(({ step }) => step === "Commit")).toEqual([]);
    expect(kept).toEqual({});
  });
});
