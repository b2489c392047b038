import fc from "fast-check";
import { expect, it } from "vitest";
import { amendConstitution } from "../../../runtime/account/amendment.ts";
import { Authority } from "../../../runtime/account/authority.ts";
import { ROSTER, deviceMember } from "./fixtures.ts";

const first = ROSTER.constitution;
const adding = (base: typeof first, id: string) =>
  amendConstitution(base, { add: [deviceMember(id)] }, () => []);
const second = adding(first, "frank");
const third = adding(second, "gina");
const fourth = adding(third, "hal");
const fork = adding(second, "ida");
const all = [first, second, third, fourth, fork, adding(fork, "jon")];
const votes = all.flatMap((successor) =>
  all
    .filter(({ hash }) => hash === successor.previous)
    .flatMap(({ hash, voters }) => voters.map(({ id }) => ({ on: hash, successor, by: id }))),
);

const viewOf = (authority: Authority) => ({
  current: authority.constitution.hash,
  known: all.map(({ hash }) => authority.known(hash)?.hash),
  past: all.map(({ hash }) => authority.past(hash)?.hash),
  rivals: authority.rivals.map(({ hash }) => hash),
});

it.each([
  ["a founder", ROSTER],
  ["a device that has joined late", { ...ROSTER, constitution: fourth, earlier: [first] }],
])("gives %s after each vote what a count of all votes gives", (_, roster) => {
  fc.assert(
    fc.property(fc.shuffledSubarray(votes, { minLength: votes.length }), (order) => {
      const authority = new Authority(roster);
      // `adopt` counts all votes again.
      const recounted = new Authority(roster);
      for (const vote of order) {
        const before = viewOf(authority).known;
        const changed = authority.change(vote, true) ?? [];
        recounted.change(vote, true);
        expect(recounted.adopt(roster)).toEqual([]);
        const view = viewOf(authority);
        expect(view).toEqual(viewOf(recounted));
        expect(changed).toEqual(
          expect.arrayContaining(view.known.filter((x, at) => x !== before[at])),
        );
      }
      expect(authority.past(first.hash)).toBeDefined();
      expect(authority.rivals).toHaveLength(1);
    }),
  );
});
