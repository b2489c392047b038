/** A remembered verdict applies only to the same author and the same payload. */
import { expect, it } from "vitest";
import { accepted } from "../../../dsl/index.ts";
import { commit, reveal } from "../../../protocols/dkd/actions/participant.ts";
import { isSessionInput } from "../../../protocols/dkd/blinded-input.ts";
import { usesShare } from "../../../protocols/dkd/checks.ts";
import type { Committed, Described } from "../../../protocols/dkd/context.ts";
import { aboutKey } from "../../../protocols/index.ts";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";
import { baseElement } from "../../../runtime/crypto/ristretto.ts";
import { flipped } from "../../runtime/crypto/refusal.ts";
import { deviceNames, found } from "../../runtime/stage.ts";
import { dealShares, request } from "../fleet.ts";

const shares = dealShares(2, 3);
const Describe = { ...request, mask: new Uint8Array(32).fill(1) };

/** The part of a device's context that the checks read, with an empty memo. */
function contextOf(self: string): Described & Committed {
  const key = found(shares[deviceNames.findIndex((name) => name === self)]);
  const partial: Partial<Described & Committed> = {
    self,
    session: "session",
    params: aboutKey(key.publicPackage),
    device: { key, approve: () => accepted },
    entropy: (label) => seededEntropy(self, label),
    Describe,
    Commit: [],
  };
  return partial as Described & Committed;
}

it("a blinded input that passed does not vouch for another author, element or proof", () => {
  const [alice, valid] = [contextOf("alice"), commit(contextOf("bob"))];
  const passes = (author: string, change = {}): boolean =>
    isSessionInput(alice, Describe, author, { ...valid, ...change });
  expect(passes("bob")).toBe(true);
  expect(passes("carol")).toBe(false);
  expect(passes("bob", { element: baseElement })).toBe(false);
  expect(passes("bob", { proof: flipped(valid.proof, 0) })).toBe(false);
});

it("a reveal that passed does not vouch for another author, evaluation or proof", () => {
  const alice = contextOf("alice");
  const Initiate = commit(alice);
  const valid = reveal({ ...contextOf("bob"), Approve: [Initiate] });
  const verdict = (author: string, change = {}) =>
    usesShare({ ...valid, ...change }, { ...alice, Initiate, author });
  const evaluation = found(valid.evaluations[0]);
  expect(verdict("bob")).toEqual(accepted);
  for (const refused of [
    verdict("carol"),
    verdict("bob", { evaluations: [{ ...evaluation, element: baseElement }] }),
    verdict("bob", { evaluations: [{ ...evaluation, blinded: baseElement }] }),
    verdict("bob", { proof: flipped(valid.proof, 0) }),
  ])
    expect(refused).toMatchObject({ reason: "BadProof" });
});
