/**
 * Encodes a successor, the constitution (membership configuration) that is proposed to replace the
 * current one, for a proposal or vote. A constitution lists every member that was ever removed. If
 * that makes it too large for an event, the payload lists only the newly removed members, and
 * inherits the other former members from its predecessor.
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
 * The largest constitution that is sent in full. It leaves space in a vote event for the longest
 * Merkle path of a voting key.
 */
const MAX_BYTES = 48 * 1024;

/** Caches the constitutions that were rebuilt from payloads with `inherits`. */
const successors = new WeakMap<SuccessorPayload, Constitution>();

/** Encodes `next`, the proposed successor of `predecessor`, for an event. */
export function successorPayload(predecessor: Constitution, next: Constitution): SuccessorPayload {
  const constitution = plainConstitution(next);
  if (next.former.length <= MAX_LISTED_FORMER && encode(constitution).length <= MAX_BYTES)
    return { constitution };
  const former = next.former.filter(({ id }) =>
    predecessor.members.some((member) => member.id === id),
  );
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
  const cached = successors.get(payload);
  const predecessor = inherits && find(constitution.previous ?? "");
  if (
    cached !== undefined ||
    predecessor === undefined ||
    predecessor.hash !== constitution.previous
  )
    return cached ?? constitutionOf(constitution);
  const former = [...predecessor.former, ...constitution.former].sort((a, b) =>
    a.id < b.id ? -1 : 1,
  );
  const next = constitutionOf({ ...constitution, former });
  successors.set(payload, next);
  return next;
}
