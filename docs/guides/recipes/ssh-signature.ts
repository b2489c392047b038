/**
 * A file's signature in the format of `ssh-keygen -Y sign` (OpenSSH's PROTOCOL.sshsig). To check it, save
 * `allowedSigner` as allowed_signers and `signFile` as FILE.sig, and run:
 *
 *     ssh-keygen -Y verify -f allowed_signers -I ann@example.org -n file -s FILE.sig < FILE
 */
import { createHash } from "node:crypto";
import type { Home } from "aura-choreography";

const MAGIC = Buffer.from("SSHSIG");
const VERSION = 1;

function uint32(value: number): Uint8Array {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

/** SSH's encoding of strings: each follows its length (RFC 4251). */
function strings(...parts: readonly (string | Uint8Array)[]) {
  return Buffer.concat(
    parts.flatMap((part) => [uint32(Buffer.byteLength(part)), Buffer.from(part)]),
  );
}

/** The line of an allowed_signers file that trusts the key for this identity. */
export async function allowedSigner(home: Home, keyset: string, identity: string): Promise<string> {
  const key = strings("ssh-ed25519", await home.verifyingKey(keyset));
  return `${identity} ssh-ed25519 ${key.toString("base64")}\n`;
}

/** The devices sign only the file's hash, so it can have any size. Git's namespace is `git`. */
export async function signFile(
  home: Home,
  keyset: string,
  file: Uint8Array,
  namespace = "file",
): Promise<string> {
  const about = strings(namespace, "", "sha512");
  const hash = createHash("sha512").update(file).digest();
  const { signature, publicKey } = await home.signBytes(
    keyset,
    Buffer.concat([MAGIC, about, strings(hash)]),
  );
  const blob = Buffer.concat([
    MAGIC,
    uint32(VERSION),
    strings(strings("ssh-ed25519", publicKey)),
    about,
    strings(strings("ssh-ed25519", signature)),
  ]);
  const lines = blob.toString("base64").replaceAll(/.{1,70}/g, "$&\n");
  return `-----BEGIN SSH SIGNATURE-----\n${lines}-----END SSH SIGNATURE-----\n`;
}
