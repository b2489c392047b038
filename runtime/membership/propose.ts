/**
 * Builds and reads account events, also called facts: the events about membership, locks and
 * counters, which belong to the account and to no protocol's session. An ordinary one is signed
 * with the device's signing key, and a vote with its voting key.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { authorizationOf, isPayloadOf, readFact, slotOf } from "../account/events.ts";
import type { AccountEventName, AccountPayload } from "../account/events.ts";
import { heightKey } from "../crypto/voting-key.ts";
import type { VotingSecret } from "../crypto/voting-key.ts";
import type { Device } from "../event/device.ts";
import { MAX_PARENTS, signEvent } from "../event/envelope.ts";
import type { EventBody, SignedEvent } from "../event/envelope.ts";
import type { Ledger } from "../ledger/ledger.ts";
import { recentEvents } from "../ledger/live.ts";

/**
 * Returns the author and payload of the account's events of one type, in causal order. Superseded
 * events, such as old lock votes, may be omitted.
 * @param by limits the result to this device's events
 */
export function factsIn<Name extends AccountEventName>(ledger: Ledger, type: Name, by?: string) {
  const authors = by === undefined ? {} : { authors: [by] };
  return recentEvents(ledger, { session: ledger.account, type, ...authors }).flatMap(
    ({ author, payload }) => (isPayloadOf(type, payload) ? [{ author, payload }] : []),
  );
}

/**
 * Builds and signs an account event that needs no vote.
 * @param epoch the device's current time, in epochs
 * @throws ProtocolError `InvalidInput` for an invalid payload, or a type that is voted on
 */
export function factEvent<Name extends AccountEventName>(
  ledger: Ledger,
  device: Pick<Device, "id" | "signing">,
  type: Name,
  payload: AccountPayload<Name>,
  epoch: number,
): SignedEvent {
  const body: EventBody = {
    ...validatedFields(ledger, "device", type, payload),
    ...authorFields(ledger, device.id),
    parents: ledger.heads(ledger.account).slice(0, MAX_PARENTS),
    epoch,
    authorization: { kind: ledger.state.member(device.id)?.kind ?? "device" },
  };
  return signEvent(body, device.signing.secretKey);
}

/**
 * Builds and signs a device's vote under the current constitution (membership configuration). A
 * vote has no parents, and is signed with the forward-secure key for that constitution's height
 * (sequence number).
 * @param epoch the device's current time, in epochs
 * @throws ProtocolError `InvalidInput` for an invalid payload, or a type that is not voted on; `InvalidState` if the
 *   device has erased its voting key for this height
 */
export function voteEvent<Name extends AccountEventName>(
  ledger: Ledger,
  voter: { readonly id: string; readonly voting: VotingSecret },
  type: Name,
  payload: AccountPayload<Name>,
  epoch: number,
): SignedEvent {
  const { hash, height } = ledger.state.constitution;
  const { key, path, secretKey } = heightKey(voter.voting, height);
  const body: EventBody = {
    ...validatedFields(ledger, "vote", type, payload),
    ...authorFields(ledger, voter.id),
    parents: [],
    epoch,
    authorization: { kind: "vote", constitution: hash, key, path },
  };
  return signEvent(body, secretKey);
}

/**
 * Returns the fields that append an event to its author's chain: the next sequence number, and the
 * hash of the author's last event.
 */
function authorFields(ledger: Ledger, author: string) {
  const [previous] = ledger.ends(author);
  const nonce = ledger.nextNonce(author, ledger.account);
  return { author, nonce, ...(previous === undefined ? {} : { previous }) };
}

/**
 * Checks the payload, and that events of this type are authorised as `kind`: by one device, or by
 * votes. Returns the fields that follow from the type and payload.
 */
function validatedFields(
  { account }: Ledger,
  kind: "device" | "vote",
  type: AccountEventName,
  payload: unknown,
) {
  const fact = readFact(type, payload);
  if (typeof fact === "string")
    throw invalidEventError(type, `invalid payload for ${type} (${fact})`);
  if (authorizationOf(type) !== kind)
    throw invalidEventError(type, `${type} needs ${authorizationOf(type)} authorization`);
  const [step, iteration] = slotOf(fact);
  return { version: 1, account, session: account, step, iteration, type, payload } as const;
}

function invalidEventError(step: string, what: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    what,
    todo: "see the account events in docs/internals/ledger.md",
    where: { step },
  });
}
