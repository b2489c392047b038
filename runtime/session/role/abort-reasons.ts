/**
 * Recovers a machine-readable reason from the English sentence in an abort record. A record holds only
 * that sentence. The patterns describe data that already exists: never reword them.
 */
import type { ProtocolErrorReason } from "../../../dsl/errors/errors.ts";

type ReasonPatterns = readonly (readonly [RegExp, ProtocolErrorReason])[];

/**
 * Maps the sentence of an abort record to its reason. The first match wins, and a pattern's capture
 * group is text that a user supplied.
 */
const ABORT_PATTERNS: ReasonPatterns = [
  [/^Aborted: this device cancelled its part: it declined the invitation$/, "Declined"],
  [/^Aborted: this device cancelled its part: (its handler failed)$/, "Declined"],
  [/^Aborted: this device cancelled its part(?:: (.*))?$/s, "Cancelled"],
  [/^Outdated: it does not have this version of the protocol(?:: (.*))?$/s, "Declined"],
  [/^Rejected: this device does not approve of /, "Declined"],
  [/^Aborted: the session was vetoed by /, "Vetoed"],
  [/^Timeout: the session (?:expired|ran out of time) at /, "Expired"],
  [/^(?:Outdated|Timeout|Invalid\w+): .*sealing key/, "StaleKey"],
  [/^Aborted: (?:only \d+ of \d+ devices can|what \S+ wrote does not|a pin of ')/, "NoQuorum"],
  [
    /^Aborted: (?:this device has (?:already rec|written bef)|the (?:next attempt is made|pin names an|event of \S+ was ref|session was (?:aborted|given up) by))/,
    "Failed",
  ],
  [/^Aborted: /, "AbortStep"],
];

/** A record that passes on another device's abort quotes it as JSON, and may be cut off inside the quotation. */
const QUOTED_ABORT =
  /^Aborted: the session was (?:aborted|given up) by [^"]*"((?:[^"\\\p{Cc}]|\\["\\bfnrt]|\\u[\da-f]{4})*)/u;

/**
 * Matches the start of an abort record's sentence: its error code, and the words that peers
 * look for. They must stay at the start.
 */
const OPENING =
  /^\w+:(?: this device cancelled its part| the session was aborted by| it does not have this version of the protocol)?/;

interface Translation {
  readonly reason?: ProtocolErrorReason | undefined;
  /** The text that the matching pattern captured, such as a user's reason for cancelling. */
  readonly detail?: string | undefined;
}

/**
 * Returns the reason and detail of an abort record's sentence. Both are `undefined` if no pattern
 * matches, and the caller then falls back on the error code.
 */
export function translateRecord(sentence: string): Translation {
  const [pattern, reason] = ABORT_PATTERNS.find(([each]) => each.test(sentence)) ?? [];
  return { reason, detail: pattern?.exec(sentence)?.[1] };
}

/**
 * Returns the prefix of an abort record's sentence that peers match on, and that must
 * therefore stay first. Empty if the sentence has no error code.
 */
export function openingOf(sentence: string): string {
  return OPENING.exec(sentence)?.[0] ?? "";
}

/** Returns the sentence of another device's abort that this record quotes, if there is one. */
export function quotedRecord(sentence: string): string | undefined {
  const quoted = QUOTED_ABORT.exec(sentence)?.[1];
  return quoted === undefined ? undefined : String(JSON.parse(`"${quoted}"`));
}

/**
 * Returns true if an aborted account recovery expired or was withdrawn, and was not vetoed. Each of
 * the owner's devices that aborted must have timed out or followed another device's abort. A stolen
 * device could word its veto as a timeout, so the sponsor's abort, if any, must also be a timeout,
 * or a cancellation that is not a veto. Guardians of all releases must reach the same verdict, so
 * this rule reads the sentences as format 2 does.
 * @param owners the abort sentences of the devices of the account's owner
 * @param sponsors the abort sentences of the sponsor, the guardian that started the recovery
 */
export function abortsShowNoVeto(owners: readonly string[], sponsors: readonly string[]): boolean {
  const isReaction = /^(Timeout|Aborted: the session was aborted by)/;
  const isOwnDecision = /^(Timeout|Aborted: this device cancelled its part(?!: vetoed))/;
  return (
    owners.every((sentence) => isReaction.test(sentence)) &&
    sponsors.every((sentence) => isOwnDecision.test(sentence))
  );
}
