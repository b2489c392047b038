/** The rule by which a family votes on a broadcast with `failover`. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { consensusState } from "../../../runtime/session/receive/votes.ts";
import { seedOfRun, sized } from "../../seed.ts";

const parameters = { seed: seedOfRun(), numRuns: sized(2000, 200_000) };

/** By round and member. */
type Votes = Map<number, boolean>[];

function standing(votes: Votes, size: number, isHeard = (_member: number, _round: number) => true) {
  const votesIn = (round: number) =>
    [...(votes[round] ?? [])].flatMap(([member, vote]) => (isHeard(member, round) ? [vote] : []));
  return consensusState(votesIn, true, { size, majority: Math.floor(size / 2) + 1 });
}

function cast(votes: Votes, round: number, member: number, vote: boolean): void {
  const ofRound = (votes[round] ??= new Map());
  if (!ofRound.has(member)) ofRound.set(member, vote);
}

/** A member acts on the votes that it has heard: in each round, those that a bit mask selects. */
const move = fc.record({
  member: fc.nat(4),
  masks: fc.array(fc.nat(31), { minLength: 1, maxLength: 3 }),
  first: fc.boolean(),
  lieRound: fc.nat(5),
});
const history = fc.record({
  size: fc.integer({ min: 2, max: 5 }),
  hasLiar: fc.boolean(),
  moves: fc.array(move, { maxLength: 120, size: "max" }),
});

it("gives one outcome whatever each member hears, and reaches it once a majority hear each other", () => {
  let latest = 0;
  fc.assert(
    fc.property(history, ({ size, hasLiar, moves }) => {
      const votes: Votes = [];
      const outcomes = new Set<boolean>();
      const act = (member: number, now: ReturnType<typeof standing>, first: boolean): void => {
        if ("outcome" in now) outcomes.add(now.outcome);
        else cast(votes, now.round, member, "vote" in now ? now.vote : first);
      };
      for (const { masks, first, lieRound, ...drawn } of moves) {
        const member = drawn.member % size;
        const isHeard = (other: number, round: number) =>
          other === member || ((masks[round % masks.length] ?? 0) & (1 << other)) !== 0;
        if (hasLiar && member === size - 1) cast(votes, lieRound, member, first);
        else act(member, standing(votes, size, isHeard), first);
      }
      latest = Math.max(latest, ...(hasLiar ? [] : [votes.length]));
      // The others crash. Of two members, none can.
      const majority = Array.from({ length: Math.floor(size / 2) + 1 }, (_, member) => member);
      if (hasLiar && size === 2) return outcomes.size <= 1;
      for (let round = 0; round < 8; round += 1) {
        const now = standing(votes, size);
        for (const member of majority) act(member, now, false);
      }
      return outcomes.size === 1;
    }),
    parameters,
  );
  expect(latest).toBeGreaterThan(4);
});

it.each([
  [[[true, true]], { outcome: true }],
  [[[false, false]], { round: 1, vote: false, isSplit: false }],
  [
    [
      [false, false],
      [false, false],
    ],
    { outcome: false },
  ],
  [[[true, false]], { round: 1, vote: true, isSplit: true }],
  [
    [
      [true, false],
      [true, true],
      [true, true],
    ],
    { outcome: true },
  ],
  // Nothing justifies these votes to skip the leader.
  [
    [
      [true, false],
      [false, false],
    ],
    { round: 1, vote: true, isSplit: true },
  ],
])("makes of the votes %j of three members %j", (votes, expected) => {
  expect(consensusState((round) => votes[round] ?? [], true, { size: 3, majority: 2 })).toEqual(
    expected,
  );
});

it("counts no vote for an event that this device has not accepted", () => {
  const votesIn = (round: number) => (round === 0 ? [true, true] : []);
  expect(consensusState(votesIn, false, { size: 3, majority: 2 })).toEqual({ round: 0 });
});
