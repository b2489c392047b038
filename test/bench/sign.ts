/** A 2-of-3 signature on all three devices, and the checks of a large one, beside FROST in `@noble/curves` alone. */
import { ed25519_FROST as frost } from "@noble/curves/ed25519.js";
import { frostMemo, verifyFrostShare } from "../../runtime/crypto/frost.ts";
import { concatBytes } from "../../runtime/crypto/hash.ts";
import { compareCpu } from "./compare-cpu.ts";
import { withHomes } from "./homes.ts";
import { row } from "./timing.ts";

const message = new Uint8Array(32);

export async function benchSign(print: (line: string) => void): Promise<void> {
  await withHomes("sig", async (home) => {
    const sign = (): Promise<unknown> => home.sign({ purpose: "bench", message, until: "10m" });
    const { ours, baseline } = await compareCpu(sign, frostAlone());
    print(row("FROST alone, one process", baseline, baseline));
    print(row("sign, three Homes and a relay", ours, baseline));
  });
  benchShares(64, print);
}

/** One device verifies the shares of all signers, as it must within the three epochs of the step `Share`. */
function benchShares(size: number, print: (line: string) => void): void {
  const key = frost.trustedDealer({ min: size, max: size });
  const drawn = Object.values(key.secretShares).map((secret) => ({
    secret,
    ...frost.commit(secret),
  }));
  const list = drawn.map(({ commitments }) => commitments);
  const signers = drawn.map(({ secret, nonces, commitments }, at) => ({
    id: secret.identifier,
    identifier: at + 1,
    commitment: concatBytes(commitments.hiding, commitments.binding),
    share: frost.signShare(secret, key.public, nonces, list, message),
  }));
  const verifyingMs = (verify: (signer: (typeof signers)[number]) => boolean): number => {
    const start = performance.now();
    if (!signers.every(verify)) throw new Error("an honest share was refused");
    return performance.now() - start;
  };
  const [groupKey = new Uint8Array()] = key.public.commitments;
  const verifyingShares = Object.values(key.public.verifyingShares);
  const shared = { threshold: size, size, groupKey, verifyingShares };
  const memo = frostMemo();
  const baseline = verifyingMs(({ id, share }) =>
    frost.verifyShare(key.public, list, message, id, share),
  );
  const ours = verifyingMs((signer) => verifyFrostShare(shared, signers, message, signer, memo));
  print(row(`verify ${size} shares, FROST alone`, baseline, baseline));
  print(row(`verify ${size} shares, one device`, ours, baseline));
}

/** Two signers commit and sign, and their shares are aggregated. */
function frostAlone(): () => Uint8Array {
  const key = frost.trustedDealer({ min: 2, max: 3 });
  const signers = Object.values(key.secretShares).slice(0, 2);
  return () => {
    const drawn = signers.map((secret) => ({ secret, ...frost.commit(secret) }));
    const list = drawn.map(({ commitments }) => commitments);
    const shares = drawn.map(
      ({ secret, nonces }) =>
        [secret.identifier, frost.signShare(secret, key.public, nonces, list, message)] as const,
    );
    return frost.aggregate(key.public, list, message, Object.fromEntries(shares));
  };
}
