/** The rules of admission that need no account state. */
import type { Member } from "../account/constitution.ts";
import { type SignedEvent, isSignedBy } from "../event/envelope.ts";
import type { Refusal } from "./admission.ts";

/**
 * The maximum number of events of one author in one session. The account's own session has no
 * limit.
 */
const MAX_NONCE = 1 << 16;

/** Refuses an event of another account, or with too high a nonce. */
export function envelopeRefusal(event: SignedEvent, account: string): Refusal | undefined {
  const { hash, author, nonce } = event;
  if (event.account !== account) return { reason: "WrongAccount", detail: hash };
  if (nonce < MAX_NONCE || event.session === account) return undefined;
  return { reason: "TooManyEvents", detail: `nonce ${nonce} of ${author}` };
}

/** Refuses a protocol event that is in the account's session, or that is signed as a vote. */
export function stepRefusal({
  account,
  session,
  type,
  authorization,
}: SignedEvent): Refusal | undefined {
  if (session === account)
    return { reason: "Misplaced", detail: `${type} is not an account event` };
  if (authorization.kind !== "vote") return undefined;
  return { reason: "NotAuthorized", detail: `${type} cannot be authorized by a vote` };
}

/** Refuses an event, other than a vote, unless the member's kind and signing key match it. */
export function memberRefusal(
  event: SignedEvent,
  { kind, signingKey }: Pick<Member, "kind" | "signingKey">,
): Refusal | undefined {
  if (kind !== event.authorization.kind)
    return { reason: "NotAuthorized", detail: `${event.author} is a ${kind}` };
  return isSignedBy(event, signingKey) ? undefined : unsigned(event);
}

/** Returns the refusal for an event whose signature is not its author's. */
export function unsigned({ hash, author }: SignedEvent): Refusal {
  return { reason: "BadSignature", detail: `${hash} is not signed by ${author}` };
}
