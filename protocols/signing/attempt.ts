/**
 * Derives the FROST inputs of a signing attempt from an action's context: the key, the message and
 * the selected signers. FROST (RFC 9591) is the threshold signature scheme. An *attempt* is one run
 * of its two rounds among the signers that the coordinator has selected. If one of them fails, the
 * session makes another attempt without it.
 */
import type { FrostPublic } from "../../runtime/crypto/frost-keys.ts";
import { frostMemo } from "../../runtime/crypto/frost.ts";
import type { FrostCommitment, FrostMemo } from "../../runtime/crypto/frost.ts";
import { groupEventBytes } from "../../runtime/event/group-signed.ts";
import type { GroupEvent } from "../../runtime/event/group-signed.ts";
import { sessionMemo } from "../session-memo.ts";
import { heldKey, memberNumber } from "../shared-key.ts";
import type { Attempting, Pinned, SigningContext } from "./context.ts";
import { signingPackage } from "./signing-package.ts";
import { statementBytes } from "./statement.ts";
import type { Statement } from "./statement.ts";

/**
 * Caches FROST computations for the last 16 sessions, because a caller of `signThreshold` may pass
 * the same inputs to concurrent sessions.
 */
const memoOf = sessionMemo(frostMemo, 16);

/** The message and public key of a signing session, in the form that FROST needs. */
export interface Signing {
  readonly frostKey: FrostPublic;
  /** The bytes that are signed. */
  readonly message: Uint8Array;
  /** Returns the number of a device's share, from 1, or 0 if it has none. */
  readonly numberOf: (device: string) => number;
  readonly memo: FrostMemo;
}

/**
 * Returns the key, message and share numbers of a signing session.
 * @throws ProtocolError `InvalidInput` if the session names another key than this device holds
 */
export function signingOf(context: SigningContext): Signing {
  const { publicPackage } = heldKey(context);
  const { account } = publicPackage;
  return {
    frostKey: signingPackage(publicPackage),
    message: bytesToSign(subjectOf(context, account)),
    numberOf: (device) => memberNumber(publicPackage, device),
    memo: memoOf(context),
  };
}

/**
 * Returns the subject of a signing session: a statement, plain bytes, or a group event whose author
 * is the coordinator.
 */
export function subjectOf(
  { params, participants, device }: SigningContext,
  account: string,
): Subject {
  if ("event" in params)
    return { event: { ...params.event, account, author: participants.coordinator } };
  const content = device.unsealed ?? params;
  return device.approveBytes === undefined
    ? { statement: { ...content, account } }
    : { bytes: content.message };
}

type Subject =
  | { readonly event: GroupEvent }
  | { readonly statement: Statement }
  | { readonly bytes: Uint8Array };

function bytesToSign(asked: Subject): Uint8Array {
  if ("bytes" in asked) return asked.bytes;
  return "event" in asked ? groupEventBytes(asked.event) : statementBytes(asked.statement);
}

/** Returns the signers that are excluded because they failed in an earlier attempt. */
export function excludedSigners({ last }: Pick<Attempting, "last">): readonly string[] {
  return last.Retry?.without ?? [];
}

/** Returns the selected signers' nonce commitments, with their share numbers. */
export function commitmentsOf(
  { Attempt }: Pick<Pinned, "Attempt">,
  { numberOf }: Signing,
): readonly FrostCommitment[] {
  return Attempt.signers.map(({ device, commitment }) => ({
    identifier: numberOf(device),
    commitment,
  }));
}
