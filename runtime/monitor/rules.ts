/** The monitor's rules and verdicts. Anyone with the protocol's scripts can check each rule. */

import type { SignedEvent } from "../event/envelope.ts";

/** Every rule's description, by name. */
export const rules = Object.freeze({
  NotItsStep: "a device writes the steps of the roles that it plays",
  WrongEvent: "a step is an event of the step's own type",
  MalformedPayload: "the payload fits the schema of its event",
  NotSigned: "an event of the group has the signature of the key that its session names",
  WrongReceiver: "an event for one device is for a member of the family that it is sent to",
  OutOfOrder: "each event of a device follows the one before it",
  Forked: "a device counts its events, and uses no number twice",
  Twice: "a device fills a slot once",
  AfterEnd: "nothing follows the record that a role has ended",
  Skipped: "a role writes its steps in their order, and leaves none out",
  TooSoon: "a step follows what its role waits for before it",
  BeforeDeadline: "a role that goes on without an event has waited for it until the deadline",
  WrongBranch: "a step belongs to the branch that was taken",
  NotToPin:
    "a pin names a quorum of its collect: as many events as that needs, which its author had seen",
  TooManyTurns: "a loop takes no more turns than it may",
} as const);

/** @tier advanced */
export type Rule = keyof typeof rules;

/** @tier advanced */
export interface Violation {
  readonly code: Rule;
  /** The rule, in plain words. */
  readonly rule: string;
  /** Device id of the event's author. */
  readonly device: string;
  readonly step: string;
  readonly iteration: number;
  /** A description of the violation, as a sentence without its full stop. */
  readonly what: string;
  /**
   * Hex hashes of the offending event, followed by the events in its causal past that it
   * contradicts.
   */
  readonly evidence: readonly string[];
}

/**
 * The monitor's verdict on an event. Apart from `waiting`, a verdict changes only if an event is
 * retracted.
 * @tier advanced
 */
export type Conformance =
  | { readonly status: "conforms" }
  /** Part of the event's causal past has not arrived yet. */
  | { readonly status: "waiting" }
  | { readonly status: "violates"; readonly violation: Violation };

/** A broken rule, before it is attached to an event as a `Violation`. */
export interface Breach {
  readonly code: Rule;
  readonly what: string;
  readonly contradicts?: readonly string[];
}

/** Builds the verdict that an event breaks a rule. */
export function violation(
  event: SignedEvent,
  { code, what, contradicts = [] }: Breach,
): Conformance {
  const { author: device, step, iteration, hash } = event;
  const evidence = [hash, ...contradicts];
  const said = { code, rule: rules[code], device, step, iteration, what, evidence };
  return Object.freeze({ status: "violates", violation: Object.freeze(said) });
}
