/**
 * Writes and reads the reason of an abort record. The record holds one English sentence, from which
 * a reader infers the machine-readable reason. No field can be added for it, because earlier
 * releases refuse unknown fields, and they also match how the sentence starts and ends.
 *
 * If the sentence does not imply the reason, a tag is inserted after its fixed opening, where no
 * user's text can appear. An example is `Aborted: this device cancelled its part [reason=Declined]:
 * not today`.
 *
 * The tag `[undo]` may follow. It asks every role to record its end, because its author has steps
 * to undo.
 */
import type { Blame, ProtocolError } from "../../../dsl/errors/errors.ts";
import type { AbortPayload } from "../../../dsl/model/event.ts";
import { reasonNamed } from "../../../dsl/errors/reasons.ts";
import { openingOf, quotedRecord, translateRecord } from "./abort-reasons.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { peerText } from "../../event/peer-text.ts";
import { plainBlames, readRecord, truncateReason } from "../../event/record.ts";
import type { AbortCause } from "../../wait/aborts.ts";

type ParsedAbort = Omit<AbortCause, "author"> & {
  /** The code of the error with which the record's author aborted. */
  readonly code: string;
  /**
   * True if the abort record has the tag `[undo]`, which asks every role to record its end because
   * the author has steps to undo.
   */
  readonly hasUndo: boolean;
};

/**
 * Builds the payload of an abort record, which reports a failure to the other devices. The error
 * must hold no secrets.
 */
export function abortRecord(
  error: ProtocolError,
  blamed: readonly Blame[],
  hasUndo = false,
): AbortPayload {
  const { code, what, reason = "Failed" } = error;
  const sentence = truncateReason(`${code}: ${what}`);
  const opening = openingOf(sentence);
  const tag = readAbort(sentence).reason === reason ? "" : ` [reason=${reason}]`;
  return {
    reason: truncateReason(
      opening + tag + (hasUndo ? " [undo]" : "") + sentence.slice(opening.length),
    ),
    blamed: plainBlames([...error.blamed, ...blamed]),
  };
}

/**
 * Parsed abort records are cached, because every wait reads all of its session's aborts after each
 * event.
 */
const causes = new WeakMap<SignedEvent, (AbortCause & ParsedAbort) | undefined>();

/** Returns the cause of an abort record, or `undefined` for any other event. */
export function abortCauseOf(event: SignedEvent): (AbortCause & ParsedAbort) | undefined {
  if (!causes.has(event)) {
    const record = readRecord(event);
    causes.set(event, record.kind === "aborted" ? causeIn(record, event.author) : undefined);
  }
  return causes.get(event);
}

/**
 * Parses an abort's payload. The detail of a rejection is the reason that `accept` gave, so that
 * the sender can show it to its user.
 */
function causeIn(
  { reason, blamed: [blame] }: AbortPayload,
  author: string,
): AbortCause & ParsedAbort {
  const reading = readAbort(reason);
  const isRejection = reading.reason === "Rejected" && blame !== undefined;
  return { ...reading, ...(isRejection && { detail: peerText(blame.reason) }), author };
}

/**
 * Parses the text of an abort record from any release. The returned `sentence` has no tag, and it
 * and `detail` are safe to print.
 * @param outerName the reason in the tag of a record that quotes this one
 */
export function readAbort(recorded: string, outerName?: string): ParsedAbort {
  const text = peerText(recorded);
  const opening = openingOf(text);
  const [tag = "", ownName, undo] =
    /^(?: \[reason=(\w+)\])?( \[undo\])?/.exec(text.slice(opening.length)) ?? [];
  const hasUndo = undo !== undefined;
  const name = outerName ?? ownName;
  const sentence = opening + text.slice(opening.length + tag.length);
  const [code = ""] = text.split(":", 1);
  const quoted = quotedRecord(sentence);
  if (quoted !== undefined)
    return { ...readAbort(quoted, name), code, sentence, hasUndo, isPassedOn: true };
  const translation = translateRecord(sentence);
  const named = reasonNamed(name ?? translation.reason ?? code);
  // Do not trust the reason `Paused`, because an aborted session never resumes.
  const reason = named === undefined || named === "Paused" ? "Failed" : named;
  const detail = reason === "AbortStep" ? sentence.slice(code.length + 2) : translation.detail;
  return { code, reason, detail, sentence, hasUndo };
}
