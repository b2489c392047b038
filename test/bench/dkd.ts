/** What a derivation costs above its cryptography: the bare threshold PRF, and a session on three replicas. */
import { openFleet } from "../../examples/13-derive/fleet.ts";
import type { Fleet } from "../../examples/13-derive/fleet.ts";
import { accepted } from "../../dsl/index.ts";
import { inputElement } from "../../protocols/dkd/prf.ts";
import { combine, evaluate, verifyEvaluation } from "../../protocols/evaluation.ts";
import { aboutKey, dkdProtocol, genesisProtocol } from "../../protocols/index.ts";
import type { KeyShare } from "../../protocols/index.ts";
import { scalarFrom, times } from "../../runtime/crypto/ristretto.ts";
import { deviceOf, drawDeviceSecrets, systemEntropy, wallClock } from "../../runtime/index.ts";
import { medianMs, row } from "./timing.ts";

const threshold = 2;
const rounds = 5;

/** Prints a row for each way to derive one key among three devices, any two of which suffice. */
export async function benchDkd(print: (line: string) => void): Promise<void> {
  const replicas = await openReplicas();
  try {
    const shares = await genesis(replicas);
    const bare = await medianMs(rounds, () => derivePlain(shares));
    print(row("threshold PRF alone, one process", bare, bare));
    const derive = () => deriveOn(replicas, shares);
    print(row("session, three replicas", await medianMs(rounds, derive), bare));
  } finally {
    replicas.close();
  }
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

/** What the devices of a session compute for one of them, once: blind, evaluate, verify, combine. */
function derivePlain(shares: readonly KeyShare[]): Uint8Array {
  const input = { account: "bench", groupKey: new Uint8Array(32), application: "bench" };
  const blind = scalarFrom(systemEntropy(64));
  const blinded = [times(inputElement({ ...input, context: "bench" }), blind)];
  const values = shares.slice(0, threshold).flatMap(({ secret, publicPackage }, index) => {
    const verifyingShare = publicPackage.verifyingShares[index] ?? new Uint8Array(0);
    const evaluation = evaluate(secret, verifyingShare, blinded, systemEntropy);
    if (!verifyEvaluation(verifyingShare, blinded, evaluation)) throw new Error("does not verify");
    return evaluation.elements.map((element) => ({ identifier: index + 1, element }));
  });
  return combine(values, threshold, blind);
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
    request: { application: "bench", context: "bench" },
  }));
}
