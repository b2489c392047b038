/**
 * Functions that open and run a signing session, which turns a statement into a 64-byte Ed25519
 * signature.
 */
import { ProtocolError } from "../../dsl/index.ts";
import type { RandomBytes } from "../../dsl/index.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import { signAlone } from "../../runtime/crypto/frost.ts";
import type { DeviceAgent } from "../../runtime/session/open/agent.ts";
import type { AccountRoster } from "../../runtime/account/authority.ts";
import { openSession } from "../../runtime/origin/new-session.ts";
import type { Session } from "../../runtime/event/session.ts";
import { requirePace } from "../../runtime/session/open/arguments.ts";
import type { SessionRun } from "../../runtime/session/host/run.ts";
import { aboutKey } from "../shared-key.ts";
import type { KeyShare, PublicPackage } from "../shared-key.ts";
import type { SigningDevice, SigningParams } from "./context.ts";
import { coordinator } from "./generated/signing.coordinator.ts";
import { signer } from "./generated/signing.signer.ts";
import { signingPackage } from "./signing-package.ts";
import type { NonceVault } from "./nonce-vault.ts";
import type { Statement } from "./statement.ts";

/** The local scripts of signing, by role. */
export const signingScripts = Object.freeze({ coordinator, signer });

export interface SigningSpec extends Omit<Statement, "account"> {
  readonly roster: AccountRoster;
  /** The key to sign with. */
  readonly key: PublicPackage;
  /** Id of the device that requests the signature. */
  readonly coordinator: string;
  /** Ids of the devices that are asked to sign: at least the threshold. */
  readonly signers: readonly string[];
  /** 16 random bytes that make the session id unique. Use new ones to retry a failed session. */
  readonly nonce: Uint8Array;
  /** Multiplies every deadline. It is part of the session's id, so every device must pass the same. */
  readonly pace?: number;
}

/**
 * Builds the session in which `signers` are asked to sign. Every device must build it from the same
 * values.
 * @throws ProtocolError `InvalidInput` for a key with threshold 1, which needs {@link signByOne};
 * and the errors of `openSession`
 * @tier advanced
 */
export function signingSession(spec: SigningSpec): Session {
  const { roster, nonce, signers, purpose, message, until, key, pace } = spec;
  requirePace({ name: coordinator.protocol }, pace);
  if (key.threshold === 1) {
    throw new ProtocolError({
      code: "InvalidInput",
      what: "a signing session needs a threshold of at least 2",
      todo: "Sign with signByOne",
    });
  }
  const attempts = attemptsOf(key, signers);
  const params: SigningParams = { ...aboutKey(key), attempts, purpose, message, until };
  const participants = { coordinator: spec.coordinator, signer: signers };
  const timing = present({ pace });
  return openSession({ roster, script: coordinator, params, participants, nonce, ...timing });
}

/**
 * Signs bytes locally with a key of threshold 1. To sign a statement, pass its `statementBytes`.
 * @tier advanced
 */
export function signByOne(bytes: Uint8Array, key: KeyShare, random: RandomBytes): Uint8Array {
  return signAlone(key.secret, signingPackage(key.publicPackage).groupKey, bytes, random);
}

/**
 * Returns the maximum number of signing attempts, given that each failed attempt excludes at least
 * one signer.
 */
export function attemptsOf({ threshold }: PublicPackage, signers: readonly string[]): number {
  return Math.max(1, signers.length - threshold + 1);
}

/**
 * Runs this device's roles in a signing session, and wipes its nonces whatever the outcome.
 *
 * A failed session may still yield a signature, because anyone who saw enough shares can aggregate
 * them. The statement's `until` limits how long that matters.
 * @throws ProtocolError `InvalidInput` if this device has no role in the session, and the errors of
 * `runScript`
 * @returns the group's Ed25519 signature, for `verifyStatement`
 * @tier advanced
 */
export async function signThreshold(
  agent: DeviceAgent,
  session: Session,
  inputs: SigningDevice,
): Promise<Uint8Array> {
  try {
    const outcomes = await agent.run(session, signingScripts, inputs);
    const signature = (outcomes.coordinator ?? outcomes.signer)?.result.signature;
    if (signature !== undefined) return signature;
  } finally {
    inputs.nonces.forget(session.id);
  }
  throw new ProtocolError({
    code: "InvalidInput",
    what: "this device plays no role in the session",
    todo: "Name it among the signers, or as the coordinator",
    where: { device: agent.device.id },
  });
}

/** Wipes a session's nonces when it ends, whatever the outcome. */
export function forgetNonces(nonces: NonceVault, { session, result }: SessionRun<unknown>): void {
  const forget = (): void => nonces.forget(session.id);
  result.then(forget, forget);
}
