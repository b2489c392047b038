/** The long tests' X25519 behaves as the one that the package ships. */
import { x25519 as library } from "@hpke/common";
import fc from "fast-check";
import { expect, it } from "vitest";
import { x25519 } from "./x25519.ts";
import { seedOfRun } from "../seed.ts";

it("gives the library's keys and secrets, and refuses a point of small order", () => {
  const bytes = fc.uint8Array({ minLength: 32, maxLength: 32 });
  const agrees = fc.property(bytes, bytes, (secret, peer) => {
    expect(x25519.getPublicKey(secret)).toEqual(library.getPublicKey(secret));
    expect(x25519.getSharedSecret(secret, peer)).toEqual(library.getSharedSecret(secret, peer));
    for (const curve of [x25519, library])
      expect(() => curve.getSharedSecret(secret, new Uint8Array(32))).toThrow(Error);
  });
  fc.assert(agrees, { seed: seedOfRun(), numRuns: 20 });
});
