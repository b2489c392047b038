/**
 * A proposed constitution (membership configuration), as a proposal or vote carries it. One that is
 * too large for an event lists only its newly removed members, and inherits the other former
 * members from its predecessor.
 */
import { encode } from "../value/cbor.ts";
import { constitutionOf, plainConstitution } from "./constitution.ts";
import type { Constitution, ConstitutionDocument } from "./constitution.ts";

export interface SuccessorPayload {
  readonly constitution: ConstitutionDocument;
  /**
   * Set if `constitution` omits the former members that it inherits from its predecessor. Needs
   * format 2.
   */
  readonly inherits?: true;
}

/** The most former members that an event lists. */
export const MAX_LISTED_FORMER = 256;
/**
 * The largest constitution that is sent in full. It leaves space in the event for the longest
 * voting-key path.
 */
const MAX_BYTES = 48 * 1024;

const successors = new WeakMap<SuccessorPayload, Constitution>();

/** Encodes `next`, the proposed successor of `on`, for an event. */
export function successorPayload(on: Constitution, next: Constitution): SuccessorPayload {
  const constitution = plainConstitution(next);
  if (next.former.length <= MAX_LISTED_FORMER && encode(constitution).length <= MAX_BYTES)
    return { constitution };
  const former = next.former.filter(({ id }) => on.members.some((member) => member.id === id));
  return { constitution: { ...constitution, former }, inherits: true };
}

/**
 * Rebuilds the full constitution from a payload, adding any inherited former members.
 * @param find looks up the predecessor. If it finds none, a payload that inherits yields no valid
 * successor
 */
export function successorIn(
  payload: SuccessorPayload,
  find: (hash: string) => Constitution | undefined,
): Constitution {
  const { constitution, inherits } = payload;
  const known = successors.get(payload);
  const on = inherits && find(constitution.previous ?? "");
  if (known !== undefined || on === undefined || on.hash !== constitution.previous)
    return known ?? constitutionOf(constitution);
  const former = [...on.former, ...constitution.former].sort((a, b) => (a.id < b.id ? -1 : 1));
  const next = constitutionOf({ ...constitution, former });
  successors.set(payload, next);
  return next;
}
