/** Two accounts arrive at one secret, which is on no ledger, and which nobody finds later. */
import { describe, expect, it } from "vitest";
import { accepted } from "../../../dsl/index.ts";
import {
  NonceVault,
  aboutKey,
  encodeOffer,
  linkStatement,
  memoryMarks,
  readOffer,
  signingProtocol,
  verifyStatement,
} from "../../../protocols/index.ts";
import { signingPackage } from "../../../protocols/signing/signing-package.ts";
import type { LinkSide } from "../../../protocols/link/offer.ts";
import { linkOf } from "../../../protocols/link/secret.ts";
import { dealTrialKey } from "../../../protocols/trial-dealer.ts";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";
import { scalars, times } from "../../../runtime/crypto/ristretto.ts";
import { fleet } from "../../../runtime/simulator/testing.ts";
import { refusal } from "../../runtime/crypto/refusal.ts";
import { undivided } from "../fleet.ts";
import { linked, sideFor } from "./scene.ts";

const three = ["phone", "laptop", "tablet"];
const alice = sideFor("a", three, 2);
const bob = sideFor("b", ["desktop", "watch"], 2);

it.each([
  [1, 1],
  [2, 3],
  [3, 5],
  [5, 7],
])("both sides arrive at one secret, where any %i of %i devices act for one", async (t, n) => {
  const members = Array.from({ length: n }, (_, at) => `device-${at + 1}`);
  const carol = sideFor("c", members, t);
  const [here, there] = [await linked(carol, bob), await linked(bob, carol)];
  expect(here.secret).toEqual(there.secret);
  expect([here.confirmation, here.expected]).toEqual([there.expected, there.confirmation]);
  expect(here.expected).not.toEqual(there.expected);
  expect([here.peer, there.peer]).toEqual([bob.offer.account, carol.offer.account]);
});

it("an offer is signed by the account's group, and carried over as bytes", async () => {
  const about = { account: alice.offer.account, members: three, threshold: 2 };
  const group = dealTrialKey(about, seededEntropy("group"));
  const { purpose, message, until } = linkStatement(alice.offer);
  const { result } = await fleet(...three).play(signingProtocol, {
    participants: { coordinator: "phone", signer: three },
    params: { ...aboutKey(group.publicPackage), attempts: 1, purpose, message, until },
    inputs: (id) => ({
      key: group.shareOf(id),
      nonces: new NonceVault({ marks: memoryMarks(), random: seededEntropy("nonces", id) }),
      approve: () => accepted,
    }),
  });
  const { groupKey } = signingPackage(group.publicPackage);
  const offer = readOffer(encodeOffer({ ...alice.offer, signature: result.signature }));
  expect(verifyStatement(linkStatement(offer), offer.signature, groupKey, 0)).toBe(true);
  expect((await linked(bob, { offer, groupKey })).secret).toEqual(
    (await linked(alice, bob)).secret,
  );
  expect(await refusal(() => readOffer(new Uint8Array(7)))).toMatchObject({ code: "NotAdmitted" });
});

describe("the secret", () => {
  const side = ({ offer: { account, linkKey, ephemeral } }: typeof alice): LinkSide => ({
    account,
    linkKey,
    ephemeral,
  });

  it("is another for another link of the same accounts", async () => {
    const again = sideFor("b", bob.members, 2, "second");
    const [first, second] = [await linked(alice, bob), await linked(alice, again)];
    expect(first.secret).not.toEqual(second.secret);
  });

  it("is not found by whoever has both lasting keys later, and all that was said", async () => {
    const { secret } = await linked(alice, bob);
    const [a, b] = [alice, bob].map(({ key, members }) =>
      scalars.fromBytes(undivided(members.map(key.shareOf))),
    );
    const lasting = times(bob.offer.linkKey, a ?? 0n);
    const guesses = [alice, bob].flatMap(({ offer }) =>
      [a, b].flatMap((key) => [
        times(offer.ephemeral, key ?? 0n),
        times(offer.linkKey, key ?? 0n),
        offer.ephemeral,
      ]),
    );
    const found = guesses.map((guess) => linkOf(side(alice), side(bob), lasting, guess).secret);
    expect(found).not.toContainEqual(secret);
    // With the key that was erased, it is: so the guesses above are of the right kind.
    const fresh = times(bob.offer.ephemeral, scalars.fromBytes(alice.ephemeral));
    expect(linkOf(side(alice), side(bob), lasting, fresh).secret).toEqual(secret);
  });

  it("is another where one side takes the keys of somebody else for those of a third", () => {
    const [lasting, fresh] = [alice.offer.linkKey, bob.offer.linkKey];
    const secretWith = (peer: LinkSide) => linkOf(side(alice), peer, lasting, fresh).secret;
    expect(secretWith(side(bob))).not.toEqual(
      secretWith({ ...side(bob), account: "d".repeat(64) }),
    );
  });
});
