/** Sessions that are not about the key that a device holds: it leaves, and blames nobody. */
import { expect, it } from "vitest";
import { aboutKey } from "../../../protocols/index.ts";
import { packageHash } from "../../../runtime/crypto/key-package.ts";
import type { AboutKey, PublicPackage } from "../../../protocols/index.ts";
import { errorOf, found, stageOf, untilOver } from "../../runtime/stage.ts";
import { dealShares, derive, dkdSession, keyOf, referenceKey } from "../fleet.ts";

const shares = dealShares(2, 3);
const held = found(shares[0]).publicPackage;
const names = ["alice", "bob", "carol"];

const like = (changes: Partial<PublicPackage>) => aboutKey({ ...held, ...changes });

it.each<[string, Partial<AboutKey>]>([
  ["a threshold of 1", like({ threshold: 1, commitments: held.commitments.slice(0, 1) })],
  ["a threshold that its package does not have", { threshold: 1 }],
  ["an outsider among the members", like({ members: ["alice", "bob", "mallory"] })],
  ["the members in another order", like({ members: ["bob", "alice", "carol"] })],
  ["another account's key", like({ account: "another" })],
  ["another key", { packageHash: packageHash(found(dealShares(2, 3, "old")[0]).publicPackage) }],
])("a malicious device opens one with %s", async (_, changes) => {
  const stage = stageOf(3);
  const session = dkdSession(stage, shares, names, changes);
  // Alice plays along: she holds whatever the session says.
  const publicPackage = { ...held, ...changes };
  const alice = { inputs: { key: { ...found(shares[0]), publicPackage } } };
  const running = names.map((device) =>
    derive(stage, session, shares, device, device === "alice" ? alice : {}),
  );
  await untilOver(stage);
  const [, bob, carol] = await Promise.all(running);
  for (const ending of [bob, carol]) expect(errorOf(ending).blamed).toEqual([]);
  const used = stage.ledger("bob").events({ session: session.id, authors: ["bob", "carol"] });
  expect(used.filter(({ step }) => step === "Reveal")).toEqual([]);
});

it("one device that is behind leaves with what to do, and the others derive", async () => {
  const stage = stageOf(3);
  const session = dkdSession(stage, shares, names);
  const old = { inputs: { key: found(dealShares(2, 3, "old")[2]) } };
  const running = names.map((device) =>
    derive(stage, session, shares, device, device === "carol" ? old : {}),
  );
  await untilOver(stage);
  const [alice, bob, carol] = await Promise.all(running);
  expect([alice, bob].map(keyOf)).toEqual([referenceKey(shares), referenceKey(shares)]);
  expect(errorOf(carol)).toMatchObject({
    code: "InvalidInput",
    what: "the session's key, threshold or members do not match this device's share",
    blamed: [],
  });
});
