/**
 * Prepares the keys and `hello` frame with which a client asks the server for admission. They are
 * new, or restored from the folder in which the client stores its sessions. A digest is the hash
 * that identifies a protocol's version, and a room is a session that several clients share.
 */
import { present } from "../../dsl/support/defined-fields.ts";
import { signatures } from "../../runtime/crypto/signature.ts";
import { systemEntropy as random } from "../../runtime/crypto/system-entropy.ts";
import type { Device } from "../../runtime/event/device.ts";
import { memorySecrets } from "../../runtime/event/erasable.ts";
import type { AnyProtocol } from "../../runtime/session/parties/requirements.ts";
import { withSealingSecret } from "../../runtime/session/parties/sealing.ts";
import { passedUndosIn } from "../../runtime/session/finish/idle-steps.ts";
import { bindRoles, actionsForVersion } from "../../runtime/session/host/passed-actions.ts";
import { isSealed } from "../../runtime/session/sealing/offers.ts";
import type { ClientOptions } from "./options.ts";
import type { Identity, StoredSession } from "./folder/session.ts";
import { encodeParams } from "../wire/opening.ts";
import type { Frame } from "../wire/web-frames.ts";

/** A client that asks for admission: its protocol version, its keys and its `hello` frame. */
export interface Applicant {
  /**
   * The protocol version that matches the hello's digest, or the current version if the client does
   * not have that one.
   */
  readonly version: AnyProtocol;
  /** The hello frame without a credential, which each connection attempt adds. */
  readonly hello: Frame<"hello">;
  /** The client's keys. The device id is missing, because the server assigns it. */
  readonly device: Omit<Device, "id">;
}

/**
 * Builds the client's keys and hello, reusing the identity in `stored` if there is one.
 * @param sealingKeyOf derives the public encryption key. It is called only if the protocol has a
 * sealed (encrypted) step
 * @param wanted the digest of the version that a room runs, if the server has named it in refusing
 * the client's previous hello
 */
export async function applicantFor(
  protocol: AnyProtocol,
  { room, roles, params, actions }: ClientOptions,
  stored: StoredSession | undefined,
  sealingKeyOf: (secret: Uint8Array) => Promise<Uint8Array | undefined>,
  wanted?: string,
): Promise<Applicant> {
  // A room may have admitted this client in an earlier run even though the welcome was lost. So
  // keep the version that the earlier run asked for.
  const earlierVersion =
    room === undefined ? undefined : versionOf(protocol, stored?.identity?.digest);
  const { token, seed, sealingSecret, digest } = await loadOrCreateIdentity(
    wanted ?? (earlierVersion ?? protocol).digest,
    stored,
  );
  const version = versionOf(protocol, digest) ?? protocol;
  const { scripts } = version;
  const bound = bindRoles(scripts, roles, actionsForVersion({ ...protocol, scripts }, actions));
  const signing = signatures.keyPair(seed);
  const optional = present({
    room,
    sealingKey: isSealed(Object.values(version.scripts))
      ? await sealingKeyOf(sealingSecret)
      : undefined,
    // The hello has params only for a room, whose clients must agree on them.
    params:
      room === undefined || params === undefined
        ? undefined
        : (stored?.roster?.params ?? encodeParams(version, params)),
    // Tell the server that this client has a folder, and so may come back after any time.
    isDurable: stored && true,
  });
  const passedUndos = passedUndosIn(bound);
  const erasable = stored?.erasable ?? memorySecrets();
  return {
    version,
    hello: {
      type: "hello",
      token,
      digest,
      roles,
      passedUndos,
      key: signing.publicKey,
      ...optional,
    },
    device: withSealingSecret({ id: "", signing, random, erasable }, sealingSecret),
  };
}

/** Returns true if the client does not have the protocol version that its stored session runs. */
export function isOutdated({ hello, version }: Applicant): boolean {
  return hello.digest !== version.digest;
}

export function versionOf(
  protocol: AnyProtocol,
  digest: string | undefined,
): AnyProtocol | undefined {
  return [protocol, ...(protocol.earlier ?? [])].find((each) => each.digest === digest);
}

/**
 * Reuses the stored identity, or creates one and stores it before the server sees it. A client that
 * was never admitted gets a new identity if its version has changed.
 */
async function loadOrCreateIdentity(
  digest: string,
  stored: StoredSession | undefined,
): Promise<Identity> {
  const earlier = stored?.identity;
  if (earlier !== undefined && (stored?.welcome !== undefined || earlier.digest === digest))
    return earlier;
  const identity = { token: random(32), seed: random(32), sealingSecret: random(32), digest };
  await stored?.keepIdentity(identity);
  return identity;
}
