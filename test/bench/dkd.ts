/** The CPU time of a derivation by three devices, beside that of the threshold PRF in `@noble/curves` alone. */
import { mulAddUnsafe } from "@noble/curves/abstract/curve.js";
import { ristretto255, ristretto255_oprf } from "@noble/curves/ed25519.js";
import { openFleet } from "../../examples/13-derive/fleet.ts";
import type { Fleet } from "../../examples/13-derive/fleet.ts";
import { accepted } from "../../dsl/index.ts";
import { aboutKey, dkdProtocol, genesisProtocol } from "../../protocols/index.ts";
import type { KeyShare } from "../../protocols/index.ts";
import { deviceOf, drawDeviceSecrets, systemEntropy, wallClock } from "../../runtime/index.ts";
import { compareCpu } from "./compare-cpu.ts";
import { withHomes } from "./homes.ts";
import { row } from "./timing.ts";

const threshold = 2;
const request = { application: "bench", context: "bench" };

/** Prints a row for each way to derive one key among three devices, any two of which suffice. */
export async function benchDkd(print: (line: string) => void): Promise<void> {
  const alone = thresholdPrf();
  const replicas = await openReplicas();
  try {
    const shares = await genesis(replicas);
    const { ours, baseline } = await compareCpu(() => deriveOn(replicas, shares), alone);
    print(row("threshold PRF alone, one process", baseline, baseline));
    print(row("session, three replicas", ours, baseline));
  } finally {
    replicas.close();
  }
  await withHomes("dkd", async (home) => {
    const { ours, baseline } = await compareCpu(() => home.derive(request), alone);
    print(row("threshold PRF alone, one process", baseline, baseline));
    print(row("derive, three Homes and a relay", ours, baseline));
  });
}

function openReplicas(): Promise<Fleet> {
  const devices = ["a", "b", "c"].map((id) => deviceOf(id, drawDeviceSecrets(systemEntropy)));
  return openFleet(devices, wallClock({ epochMs: 1000 }), () => undefined);
}

async function genesis({ account, devices, run }: Fleet): Promise<readonly KeyShare[]> {
  const shares: KeyShare[] = [];
  const about = {
    params: { keyset: "dkd", threshold },
    participants: { member: devices.map(({ id }) => id) },
  };
  const save = (index: number) => (share: KeyShare) => void (shares[index] = share);
  await run(genesisProtocol, about, (index) => ({ account, save: save(index) }));
  return shares;
}

/** One key for one client: it blinds, two shares evaluate with proofs, and it verifies, combines and unblinds. */
function thresholdPrf(): () => Uint8Array {
  const { Point } = ristretto255;
  const { oprf, voprf } = ristretto255_oprf;
  // Any two keys are the shares 1 and 2 of a 2-of-3 key.
  const shares = [voprf.generateKeyPair(), voprf.generateKeyPair()];
  const lagrange = [2n, Point.Fn.neg(1n)];
  const input = new TextEncoder().encode("bench");
  return () => {
    const { blind, blinded } = voprf.blind(input);
    const values = shares.map(({ secretKey, publicKey }) => {
      const { evaluated, proof } = voprf.blindEvaluate(secretKey, publicKey, blinded);
      // The library verifies a proof only here.
      voprf.finalize(input, blind, evaluated, blinded, publicKey, proof);
      return Point.fromBytes(evaluated);
    });
    return oprf.finalize(input, blind, mulAddUnsafe(Point, values, lagrange).toBytes());
  };
}

async function deriveOn(fleet: Fleet, shares: readonly KeyShare[]): Promise<void> {
  const [share] = shares;
  if (share === undefined) return;
  const participant = fleet.devices.map(({ id }) => id);
  const about = {
    params: aboutKey(share.publicPackage),
    participants: { coordinator: participant[0] ?? "", participant },
  };
  await fleet.run(dkdProtocol, about, (index) => ({
    key: shares[index] ?? share,
    approve: () => accepted,
    request,
  }));
}
