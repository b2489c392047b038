/** The rules of admission that need no account state. */
import type { Member } from "../account/constitution.ts";
import { type SignedEvent, isSignedBy } from "../event/envelope.ts";
import type { Refusal } from "./admission.ts";

/** Most nonces of one author in one session. The account's own session has no limit. */
const MAX_NONCE = 1 << 16;

/** Why no event with this account and nonce is admitted. */
export function envelopeRefusal(event: SignedEvent, account: string): Refusal | undefined {
  const { hash, author, nonce } = event;
  if (event.account !== account) return { reason: "WrongAccount", detail: hash };
  if (nonce < MAX_NONCE || event.session === account) return undefined;
  return { reason: "TooManyEvents", detail: `nonce ${nonce} of ${author}` };
}

/** Why an event of a protocol is not admitted, whoever signed it. */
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

/** Why an event that is not a vote is not this member's. */
export function memberRefusal(
  event: SignedEvent,
  { kind, signingKey }: Pick<Member, "kind" | "signingKey">,
): Refusal | undefined {
  if (kind !== event.authorization.kind)
    return { reason: "NotAuthorized", detail: `${event.author} is a ${kind}` };
  return isSignedBy(event, signingKey) ? undefined : unsigned(event);
}

export function unsigned({ hash, author }: SignedEvent): Refusal {
  return { reason: "BadSignature", detail: `${hash} is not signed by ${author}` };
}
