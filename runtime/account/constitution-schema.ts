/**
 * The schema of a constitution (an account's membership configuration) as ledger events carry it,
 * and the limits on its size.
 */
import * as v from "valibot";
import { KEY_NAME } from "../../dsl/model/keys.ts";
import { isBytes } from "../../dsl/support/built-ins.ts";
import { DEVICE_ID, EVENT_HASH, MAX_COUNT } from "../event/envelope.ts";
import type { ConstitutionDocument } from "./constitution.ts";

export const MAX_MEMBERS = 64;
export const MAX_FORMER = 1024;
/**
 * The maximum number of last events recorded for a removed member. An honest device has one, or
 * several if it ran from restored copies.
 */
export const MAX_ENDS = 8;

export const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0), v.maxValue(MAX_COUNT));
export const memberId = v.pipe(v.string(), v.regex(DEVICE_ID));
export const hexHash = v.pipe(v.string(), v.regex(EVENT_HASH));
export const bytes32 = v.custom<Uint8Array>(
  (value) => isBytes(value) && value.length === 32,
  "not 32 bytes",
);
const votingKey = v.strictObject({ root: bytes32, from: count });

/**
 * The schema of {@link ConstitutionDocument}. `constitutionFault` checks the order of the lists.
 */
export const constitutionDocument: v.GenericSchema<unknown, ConstitutionDocument> = v.strictObject({
  height: count,
  previous: v.exactOptional(hexHash),
  members: v.pipe(
    v.array(
      v.variant("kind", [
        v.strictObject({
          kind: v.literal("device"),
          id: memberId,
          signingKey: bytes32,
          votingKey: v.exactOptional(votingKey),
        }),
        v.strictObject({ kind: v.literal("guardian"), id: memberId, signingKey: bytes32 }),
      ]),
    ),
    v.minLength(1),
    v.maxLength(MAX_MEMBERS, `an account has at most ${MAX_MEMBERS} members`),
  ),
  former: v.pipe(
    v.array(
      v.strictObject({
        id: memberId,
        kind: v.picklist(["device", "guardian"]),
        signingKey: bytes32,
        last: v.pipe(v.array(hexHash), v.maxLength(MAX_ENDS)),
      }),
    ),
    v.maxLength(MAX_FORMER),
  ),
  keys: v.pipe(
    v.array(
      v.strictObject({
        keyset: v.pipe(v.string(), v.regex(KEY_NAME)),
        groupKey: bytes32,
        packageHash: bytes32,
        threshold: v.pipe(count, v.minValue(1), v.maxValue(MAX_MEMBERS)),
        token: count,
      }),
    ),
    v.maxLength(16, "an account has at most 16 keys"),
  ),
  guardians: v.exactOptional(
    v.strictObject({
      members: v.pipe(v.array(memberId), v.maxLength(MAX_MEMBERS)),
      threshold: v.pipe(count, v.minValue(1), v.maxValue(MAX_MEMBERS)),
    }),
  ),
});

/**
 * Returns the first schema violation of a constitution document, or `undefined` if there is none.
 */
export function schemaIssueOf(document: unknown): string | undefined {
  const parsed = v.safeParse(constitutionDocument, document, { abortEarly: true });
  if (parsed.success) return undefined;
  const [issue] = parsed.issues;
  return `${v.getDotPath(issue) ?? "it"}: ${issue.message}`;
}
