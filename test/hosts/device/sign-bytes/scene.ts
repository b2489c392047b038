/** An account with a key for `signBytes`, and a verifier that shares no code with the signers. */
import { createPublicKey, verify } from "node:crypto";
import { Scene, of } from "../account/scene.ts";

export const DEVICES = ["laptop", "phone", "tablet"];
export const MESSAGE: Uint8Array = new TextEncoder().encode("pay 5 to the baker");

/** Three devices with the 2-of-3 key `token`. */
export async function withToken(guardians: readonly string[] = []): Promise<Scene> {
  const w = await Scene.create(DEVICES, guardians, { cooldown: 60 });
  await w.run(w.home("laptop").makeKey("token", of(2, ...DEVICES)));
  await w.settle();
  for (const name of DEVICES) w.takeQuestions(name);
  return w;
}

export function isValid(
  publicKey: Uint8Array,
  message: Uint8Array,
  signature: Uint8Array,
): boolean {
  const key = { kty: "OKP", crv: "Ed25519", x: Buffer.from(publicKey).toString("base64url") };
  return verify(null, message, createPublicKey({ format: "jwk", key }), signature);
}
