/**
 * Encodes and decodes an account's roster, the membership from which a new replica starts, for
 * transfer to another device. A roster holds *constitutions* (membership configurations): the one
 * to start from, and the earlier ones that were adopted without a vote. The account's id is the
 * hash of the first, whose `height` is 0, so the id itself is not encoded.
 */
import * as v from "valibot";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { encode, readCbor } from "../value/cbor.ts";
import { refuseNewerMessage } from "../value/newer-message.ts";
import type { AccountRoster } from "./authority.ts";
import { constitutionDocument } from "./constitution-schema.ts";
import { constitutionOf, constitutionFault, plainConstitution } from "./constitution.ts";

const plain = v.strictObject({
  constitution: constitutionDocument,
  earlier: v.array(constitutionDocument),
});

/**
 * Encodes a roster for a file, a QR code or a message. It contains no secret.
 * @tier advanced
 */
export function encodeRoster({ constitution, earlier }: AccountRoster): Uint8Array {
  return encode({
    constitution: plainConstitution(constitution),
    earlier: earlier.map(plainConstitution),
  });
}

/**
 * Decodes the result of {@link encodeRoster}. A roster is trusted as it is, so have the users
 * compare its `codeOf`.
 * @throws ProtocolError `NotAdmitted` if the bytes are not a valid roster
 * @tier advanced
 */
export function readRoster(bytes: Uint8Array): AccountRoster {
  const reading = readCbor(bytes, { maxBytes: 1 << 28, maxDepth: 8 });
  const parsed = v.safeParse(plain, reading.ok ? reading.value : undefined);
  if (parsed.success) {
    const constitution = constitutionOf(parsed.output.constitution);
    const earlier = parsed.output.earlier.map(constitutionOf);
    const all = [...earlier, constitution];
    const first = all.find(({ height }) => height === 0);
    if (first !== undefined && all.every((one) => constitutionFault(one) === undefined)) {
      return Object.freeze({ account: first.hash, constitution, earlier });
    }
  }
  refuseNewerMessage("the roster", bytes);
  throw new ProtocolError({
    code: "NotAdmitted",
    what: "the data is not a valid account roster",
    todo: "scan the code again, or export it again on the other device",
  });
}
