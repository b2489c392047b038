/** A key of 11 of 16 devices in the soak run, and of 3 of 8 otherwise. */
import { expect, it } from "vitest";
import { accepted } from "../../dsl/index.ts";
import {
  NonceVault,
  aboutKey,
  genesisProtocol,
  memoryMarks,
  signingProtocol,
  statementBytes,
} from "../../protocols/index.ts";
import { signingPackage } from "../../protocols/signing/signing-package.ts";
import type { KeyShare } from "../../protocols/index.ts";
import { seededEntropy } from "../../runtime/crypto/entropy.ts";
import { signatures } from "../../runtime/crypto/signature.ts";
import { fleet } from "../../runtime/simulator/testing.ts";
import { found } from "../runtime/stage.ts";
import { sized } from "../seed.ts";

const devices = Array.from(
  { length: sized(8, 16) },
  (_, at) => `device${String(at).padStart(2, "0")}`,
);
const all = fleet(...devices);

it("makes a key, and a threshold of its devices sign with it", async () => {
  const shares = new Map<string, KeyShare>();
  await all.play(genesisProtocol, {
    participants: { member: devices },
    params: { keyset: "sig", threshold: devices.length - 5 },
    inputs: (id, { ledger: { account } }) => ({
      account,
      save: (share) => void shares.set(id, share),
    }),
  });
  const key = found(shares.get("device05")).publicPackage;
  const statement = { purpose: "test", message: Uint8Array.of(1, 2, 3), until: 1 };
  const { result } = await all.play(signingProtocol, {
    participants: { coordinator: "device05", signer: devices.slice(5) },
    params: { ...aboutKey(key), ...statement, attempts: 1 },
    inputs: (id) => ({
      key: found(shares.get(id)),
      nonces: new NonceVault({ marks: memoryMarks(), random: seededEntropy("vault", id) }),
      approve: () => accepted,
    }),
  });
  const message = statementBytes({ account: key.account, ...statement });
  const { groupKey } = signingPackage(key);
  expect(signatures.verify(groupKey, message, result.signature)).toBe(true);
});
