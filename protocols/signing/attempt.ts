/** An attempt: who is pinned, and as which share of which key. */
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

/** A caller of `signThreshold` may pass the same inputs to concurrent sessions. */
const memoOf = sessionMemo(frostMemo, 16);

/** What a session signs, and with which key: as this device holds it. */
export interface Signing {
  readonly frostKey: FrostPublic;
  /** The bytes that are signed. */
  readonly message: Uint8Array;
  /** The number of a device's share, from 1; 0 where it has none. */
  readonly numberOf: (device: string) => number;
  readonly memo: FrostMemo;
}

/** @throws ProtocolError `InvalidInput` where the session is about another key than this device's */
export function signingOf(context: SigningContext): Signing {
  const { publicPackage } = heldKey(context);
  const { account } = publicPackage;
  return {
    frostKey: signingPackage(publicPackage),
    message: bytesOf(askedIn(context, account)),
    numberOf: (device) => memberNumber(publicPackage, device),
    memo: memoOf(context),
  };
}

/** What a session is to sign: a statement, or an event whose author asks for it. */
export function askedIn({ params, participants, device }: SigningContext, account: string): Asked {
  return "event" in params
    ? { event: { ...params.event, account, author: participants.coordinator } }
    : { statement: { ...(device.unsealed ?? params), account } };
}

type Asked = { readonly event: GroupEvent } | { readonly statement: Statement };

function bytesOf(asked: Asked): Uint8Array {
  return "event" in asked ? groupEventBytes(asked.event) : statementBytes(asked.statement);
}

/** Those whom an attempt is made without. */
export function leftOut({ last }: Pick<Attempting, "last">): readonly string[] {
  return last.Retry?.without ?? [];
}

/** The commitments that the attempt's signature is made under. */
export function commitmentsOf(
  { Attempt }: Pick<Pinned, "Attempt">,
  { numberOf }: Signing,
): readonly FrostCommitment[] {
  return Attempt.signers.map(({ device, commitment }) => ({
    identifier: numberOf(device),
    commitment,
  }));
}
