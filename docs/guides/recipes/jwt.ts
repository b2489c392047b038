/** A JSON Web Token (RFC 7519) that a threshold key signs with EdDSA (RFC 8037). */
import type { Home } from "aura-choreography";

const base64url = (data: string | Uint8Array) => Buffer.from(data).toString("base64url");
const HEADER = base64url(JSON.stringify({ alg: "EdDSA", typ: "JWT" }));

/** The public key for verifiers, as a JSON Web Key. */
export async function publicJwk(home: Home, keyset: string) {
  return { kty: "OKP", crv: "Ed25519", x: base64url(await home.verifyingKey(keyset)) };
}

/** Give the claims an `exp`, since the signature itself never expires. */
export async function signJwt(home: Home, keyset: string, claims: object): Promise<string> {
  const signed = `${HEADER}.${base64url(JSON.stringify(claims))}`;
  const { signature } = await home.signBytes(keyset, Buffer.from(signed));
  return `${signed}.${base64url(signature)}`;
}

/** For `policy.signBytes`: the claims to show to the user, or `undefined` if the bytes are not such a token. */
export function claimsIn(message: Uint8Array): string | undefined {
  const encoded = Buffer.from(message)
    .toString()
    .slice(HEADER.length + 1);
  const claims = Buffer.from(encoded, "base64url").toString();
  return Buffer.from(`${HEADER}.${base64url(claims)}`).equals(message) ? claims : undefined;
}
