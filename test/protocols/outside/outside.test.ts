/** A real genesis and a real derivation, checked from what stands on the ledger by libsodium and OpenSSL. */
import { createPrivateKey, createPublicKey, hkdfSync } from "node:crypto";
import { beforeAll, describe, expect, it } from "vitest";
import type { PayloadOf } from "../../../dsl/index.ts";
import type { AnyEvent } from "../../../dsl/model/event.ts";
import { CommitGenesis, ConfirmGenesis, DealGenesis } from "../../../protocols/genesis/events.ts";
import { InitiateDkdSession, RevealDkdPoint } from "../../../protocols/dkd/events.ts";
import type { DescribeDkdSession, KeyShare } from "../../../protocols/index.ts";
import type { Session } from "../../../runtime/index.ts";
import { flipped } from "../../runtime/crypto/refusal.ts";
import { found, outcomeOf } from "../../runtime/stage.ts";
import type { Ending } from "../../runtime/stage.ts";
import { deriveAll, dkdSession, keyOf, request, shareOf } from "../fleet.ts";
import { runGenesis } from "../genesis/run.ts";
import type { GenesisRun } from "../genesis/run.ts";
import * as outside from "./sodium.ts";

const { labelled, same } = outside;
const names = ["alice", "bob", "carol"];
const base = outside.multiplyBase(outside.scalar(1));

let genesis: GenesisRun;
let shares: readonly KeyShare[];
let derivation: { readonly session: Session; readonly endings: readonly Ending[] };

/** What stands on the ledger at a step: of whom, and what. */
function written<E extends AnyEvent>(
  { id }: Session,
  step: string,
  _event: E,
): readonly (readonly [string, PayloadOf<E>])[] {
  const events = genesis.stage.ledger("alice").events({ session: id, step });
  return events.map(({ author, payload }) => [author, payload as PayloadOf<E>]);
}

beforeAll(async () => {
  genesis = await runGenesis(2, 3);
  shares = genesis.endings.map(shareOf);
  const session = dkdSession(genesis.stage, shares, names);
  derivation = { session, endings: await deriveAll(genesis.stage, session, shares, names) };
});

/** The key's polynomial: the sum of what the members have shown. */
function commitments(): readonly Uint8Array[] {
  const shown = written(genesis.session, "Deal", DealGenesis);
  return shown
    .map(([, { coefficients }]) => coefficients)
    .reduce((sum, each) => sum.map((element, k) => outside.add(element, found(each[k]))));
}

describe("the genesis", () => {
  it("has members who show what they committed to, and know the secret behind it", () => {
    const { session } = genesis;
    const commits = new Map(written(session, "Commit", CommitGenesis));
    const shown = written(session, "Deal", DealGenesis);
    expect(shown).toHaveLength(3);
    for (const [author, { coefficients, proof }] of shown) {
      const about = [session.id, author] as const;
      const commitment = labelled("aura/genesis/commit/v1", ...about, proof, ...coefficients);
      expect(same(commitment, found(commits.get(author)).commitment)).toBe(true);
      const occasion = labelled("aura/genesis/secret/v1", ...about, ...coefficients);
      const proves = (each: Uint8Array) =>
        outside.provesFactor(base, found(coefficients[0]), occasion, each);
      expect([proof, flipped(proof, 40)].map(proves)).toEqual([true, false]);
    }
  });

  it("gave shares of the key that all have confirmed", () => {
    const all = commitments();
    const { account } = genesis.stage.roster;
    const verifying = names.map((_, index) => outside.committed(all, index + 1));
    shares.forEach(({ secret }, i) => expect(outside.multiplyBase(secret)).toEqual(verifying[i]));
    const elements = [found(all[0]), ...all, ...verifying];
    const hash = labelled("aura/package/v1", account, "dkd", "2 3 2 3", ...names, ...elements);
    const confirmed = written(genesis.session, "Confirm", ConfirmGenesis);
    expect(confirmed.map(([, { packageHash }]) => same(packageHash, hash))).toEqual([
      true,
      true,
      true,
    ]);
  });
});

describe("the derivation", () => {
  const inputOf = () => {
    const { account } = genesis.stage.roster;
    return outside.inputElement(
      account,
      found(commitments()[0]),
      request.application,
      request.context,
    );
  };

  it("has devices that blinded the session's input, as those can check who were told what it is", () => {
    const { session, endings } = derivation;
    const { mask } = outcomeOf(endings[1]).facts["Describe"] as DescribeDkdSession;
    const steps = ["Initiate", "Commit"];
    const inputs = steps.flatMap((step) => written(session, step, InitiateDkdSession));
    expect(inputs).toHaveLength(4);
    for (const [author, { element, proof }] of inputs) {
      const holds = (secret: Uint8Array) => {
        const occasion = labelled("aura/blind/v1", secret, session.id, author);
        return outside.provesFactor(inputOf(), element, occasion, proof);
      };
      expect(holds(mask)).toBe(true);
      // Whoever reads the ledger and guesses right learns nothing of it.
      expect(holds(new Uint8Array(32))).toBe(false);
    }
  });

  it("has members who used their shares", () => {
    const reveals = written(derivation.session, "Reveal", RevealDkdPoint);
    expect(reveals.length).toBeGreaterThanOrEqual(2);
    for (const [author, { evaluations, proof }] of reveals) {
      const proves = (name: string) =>
        outside.provesKey(
          outside.committed(commitments(), names.indexOf(name) + 1),
          evaluations,
          proof,
        );
      expect(names.filter(proves)).toEqual([author]);
    }
  });

  it("gave every device the one key of that input", () => {
    const quorum = [0, 2].map(
      (i) => [i + 1, outside.multiply(found(shares[i]).secret, inputOf())] as const,
    );
    const element = outside.interpolate(new Map(quorum));
    const seed = Buffer.from(hkdfSync("sha256", element, "aura/dkd/v1", "ed25519", 32));
    // RFC 8410: a secret key as OpenSSL reads it.
    const der = Buffer.concat([Buffer.from("302e020100300506032b657004220420", "hex"), seed]);
    const secretKey = createPrivateKey({ key: der, format: "der", type: "pkcs8" });
    const { x } = createPublicKey(secretKey).export({ format: "jwk" });
    const keys = derivation.endings.map((ending) => Buffer.from(keyOf(ending).publicKey));
    expect(keys.map((key) => key.toString("base64url"))).toEqual([x, x, x]);
  });
});
