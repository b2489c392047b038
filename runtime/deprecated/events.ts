/** Deprecated format 0 functions that build and sign events manually. */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { isAccountEvent } from "../account/events.ts";
import type { AccountEventName, AccountPayload } from "../account/events.ts";
import { labelled } from "../crypto/hash.ts";
import { encode } from "../value/cbor.ts";
import type { Device } from "../event/device.ts";
import { EVENT_LIMITS, readEvent } from "../event/envelope.ts";
import type { EventBody, SignedEvent } from "../event/envelope.ts";
import type { Admission } from "../ledger/admission.ts";
import type { Ledger } from "../ledger/ledger.ts";
import { factEvent } from "../membership/propose.ts";

/**
 * The 32 bytes that an event's author signs.
 *
 * @deprecated Use `factEvent` or `voteEvent`, which sign.
 * @tier internal
 */
export function signedMessage(body: EventBody): Uint8Array {
  return labelled("aura/event/signature/v1", encode(withSortedParents(body)));
}

/**
 * Joins a body and its signature, without verifying the signature.
 *
 * @deprecated Use `factEvent` or `voteEvent`.
 * @throws ProtocolError `InvalidInput` for a body that no replica would read
 * @tier internal
 */
export function sealEvent(body: EventBody, signature: Uint8Array): SignedEvent {
  const reading = readEvent(encode({ ...withSortedParents(body), signature }), EVENT_LIMITS);
  if (reading.ok) return reading.event;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `the event does not fit its envelope (${reading.detail})`,
    todo: "Correct the field, or shorten the payload",
    where: { step: body.step, device: body.author },
  });
}

/**
 * Appends an account event that a device signs alone.
 *
 * @deprecated Use `ledger.append(factEvent(…).bytes)`.
 * @throws ProtocolError `InvalidInput` for a wrong payload, or a type that one device cannot sign
 * @tier internal
 */
export function writeFact<Name extends AccountEventName>(
  ledger: Ledger,
  device: Pick<Device, "id" | "signing">,
  type: Name,
  payload: AccountPayload<Name>,
  epoch: number,
): Admission {
  const name: string = type;
  if (isAccountEvent(name))
    return ledger.append(factEvent(ledger, device, type, payload, epoch).bytes);
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${name} is not an account event in this version`,
    todo: "Change members and keys with AccountKeeper.change. See docs/operate/upgrading-early.md",
  });
}

function withSortedParents(body: EventBody): EventBody {
  return { ...body, parents: [...new Set(body.parents)].toSorted() };
}
