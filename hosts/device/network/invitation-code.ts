/** Encodes invitation codes, and parses them from text that users paste. */
import { base64urlnopad } from "@scure/base";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { encode, readCbor } from "../../../runtime/value/cbor.ts";
import { refuseNewerMessage } from "../../../runtime/value/newer-message.ts";
import { fits, record, text } from "../../../runtime/schema.ts";
import { WRAPPING, bytesOfCode, codesIn, readWords, searchable } from "../transport/pasted.ts";
import { MAX_URL_LENGTH, encodedKeyField, fromEncoded, toEncoded } from "../transport/place.ts";
import type { Encoded, RelayPlace } from "../transport/place.ts";

const relayPlace = record<Encoded<RelayPlace>>({
  url: text({ max: MAX_URL_LENGTH }),
  ...encodedKeyField,
});

/** Encodes the relay URL and the invitation's channel key as CBOR in unpadded base64url. */
export function invitationCode(meeting: RelayPlace): string {
  return base64urlnopad.encode(encode(toEncoded(meeting)));
}

/**
 * The prefix of every invitation code, which encodes a CBOR map of two entries whose first key is
 * `url`.
 */
const CODE_PREFIX = "omN1cm";

/**
 * Parses an invitation code, also from within a message or a whole `aura device join` command line.
 * @throws ProtocolError `InvalidInput` unless there is exactly one complete code
 */
export function readInvitationCode(pasted: string): RelayPlace {
  const given = searchable(pasted);
  const wholeText = decodeInvitation(
    given
      .replace(/^.*\bdevice\s+join\s+(?:<[^>]*>|\S+)/s, "")
      .replaceAll(WRAPPING, "")
      .replaceAll(/[\s"'`<>()[\]“”„‘’«».,;!=]/gu, ""),
  );
  if (wholeText !== undefined) return wholeText;
  const found = codesIn(given, CODE_PREFIX).map((words) =>
    readWords(words, (rest) => decodeInvitation(CODE_PREFIX + rest)),
  );
  // An incomplete second code also makes the text ambiguous, since it may be the intended one.
  const isAmbiguous = new Set(found.map((place) => place && invitationCode(place))).size > 1;
  if (found[0] !== undefined && !isAmbiguous) return found[0];
  throw new ProtocolError({
    code: "InvalidInput",
    what: isAmbiguous
      ? "the text holds more than one invitation code"
      : "the invitation code is invalid or incomplete",
    todo: "Copy only the code that the inviting device shows, and all of it",
  });
}

function decodeInvitation(code: string): RelayPlace | undefined {
  const encoded = bytesOfCode(code);
  if (encoded === undefined) return undefined;
  const reading = readCbor(encoded, { maxBytes: 1024, maxDepth: 1 });
  if (reading.ok && fits(relayPlace, reading.value)) return fromEncoded(reading.value);
  refuseNewerMessage("the invitation code", encoded);
  return undefined;
}
