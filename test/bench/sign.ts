/** The CPU time of a 2-of-3 signature on all three devices, beside that of FROST in `@noble/curves` alone. */
import { ed25519_FROST as frost } from "@noble/curves/ed25519.js";
import { compareCpu } from "./compare-cpu.ts";
import { withHomes } from "./homes.ts";
import { row } from "./timing.ts";

const message = new Uint8Array(32);

export function benchSign(print: (line: string) => void): Promise<void> {
  return withHomes("sig", async (home) => {
    const sign = (): Promise<unknown> => home.sign({ purpose: "bench", message, until: "10m" });
    const { ours, baseline } = await compareCpu(sign, frostAlone());
    print(row("FROST alone, one process", baseline, baseline));
    print(row("sign, three Homes and a relay", ours, baseline));
  });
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
