/** The CPU time of a recovery by two of three guardians, beside that of the resharing's cryptography alone. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Aes256Gcm, CipherSuite, HkdfSha256 } from "@hpke/core";
import { XWing } from "@hpke/hybridkem-x-wing";
import { ristretto255, ristretto255_oprf } from "@noble/curves/ed25519.js";
import { Home, createAccount, joinAccount } from "../../hosts/device/index.ts";
import type { Policy } from "../../hosts/device/index.ts";
import { cpuMs } from "./compare-cpu.ts";
import { forkRelay } from "./relay-process.ts";
import { median, row } from "./timing.ts";

const ROUNDS = 5;

const policy: Policy = {
  change: () => true,
  keyChange: () => true,
  reshare: () => true,
  recovery: { cooldown: "1s", isWanted: () => true },
};

export async function benchRecovery(print: (line: string) => void): Promise<void> {
  const ours: number[] = [];
  const alone: number[] = [];
  // The first round warms both up.
  for (let round = 0; round <= ROUNDS; round += 1) {
    ours.push(await recoveryMs());
    alone.push(await cpuMs(reshareAlone, 10));
  }
  const baseline = median(alone.slice(1));
  print(row("resharing alone, one process", baseline, baseline));
  print(row("recover, three Homes and a relay", median(ours.slice(1)), baseline));
}

/** Loses an account's only device, and measures two guardians and a new device until that has the key. */
async function recoveryMs(): Promise<number> {
  const root = mkdtempSync(join(tmpdir(), "aura-bench-"));
  const relay = await forkRelay(join(root, "relay"));
  const homes: Home[] = [];
  const device = async (id: string, code?: string): Promise<Home> => {
    const folder = join(root, id);
    if (code === undefined) await createAccount({ folder }, id, relay.url);
    else await joinAccount({ folder }, id, code);
    const home = await Home.open({ folder, policy, onError: console.error });
    homes.push(home);
    return home;
  };
  try {
    const phone = await device("phone");
    await phone.makeKey("dkd", { members: ["phone"], threshold: 1 });
    const guardian = async (id: string): Promise<Home> =>
      device(id, (await phone.invite("guardian")).code);
    const [sponsor, , offline] = [await guardian("a"), await guardian("b"), await guardian("c")];
    await phone.entrust(["dkd"], { members: ["a", "b", "c"], threshold: 2 });
    while (!(await phone.status()).recoverable) await sleep(100);
    await Promise.all([phone.close(), offline.close()]);
    return await cpuMs(async () => {
      const { code, recovered } = await sponsor.recover();
      await device("new", code);
      await recovered;
    }, 1);
  } finally {
    await Promise.all(homes.map((home) => home.close()));
    await relay.close();
    rmSync(root, { recursive: true, force: true, maxRetries: 3 });
  }
}

const suite = new CipherSuite({ kem: new XWing(), kdf: new HkdfSha256(), aead: new Aes256Gcm() });
const { Point } = ristretto255;
/** Any two keys are the shares 1 and 2 of a 2-of-3 key, with these Lagrange coefficients. */
const guardians = [2n, Point.Fn.neg(1n)].map((lagrange) => ({
  lagrange,
  ...ristretto255_oprf.voprf.generateKeyPair(),
}));

/** Two guardians seal their weighted shares to a new key pair, whose owner opens, verifies and adds them. */
async function reshareAlone(): Promise<bigint> {
  const pair = await suite.kem.generateKeyPair();
  let key = 0n;
  for (const { lagrange, secretKey, publicKey } of guardians) {
    const part = Point.Fn.toBytes(Point.Fn.mul(lagrange, Point.Fn.fromBytes(secretKey)));
    const { enc, ct } = await suite.seal({ recipientPublicKey: pair.publicKey }, part);
    const opened = await suite.open({ recipientKey: pair, enc }, ct);
    const received = Point.Fn.fromBytes(new Uint8Array(opened));
    const expected = Point.fromBytes(publicKey).multiplyUnsafe(lagrange);
    if (!Point.BASE.multiply(received).equals(expected)) throw new Error("a share was refused");
    key = Point.Fn.add(key, received);
  }
  return key;
}
