/**
 * The rules and verdicts of the monitor, which checks that each event of a session follows the
 * protocol. Anyone with the protocol's scripts can check each rule.
 */

import type { SignedEvent } from "../event/envelope.ts";

/**
 * Every rule's description, by name. A family is a role that several devices play. A slot is one
 * author's place in one iteration of a step. An end record says that a role completed or aborted. A
 * collect gathers a family's messages, and a pin is the broadcast that fixes which of them count.
 */
export const rules = Object.freeze({
  NotItsStep: "a device writes only the steps of its own roles",
  WrongEvent: "an event has the type that its step declares",
  MalformedPayload: "a payload matches its event's schema",
  NotSigned: "a group event is signed with its session's group key",
  WrongReceiver: "an event for one device is addressed to a member of the receiving family",
  OutOfOrder: "each event of a device follows that device's previous event",
  Forked: "a device never reuses a sequence number",
  Twice: "a device writes at most one event in a slot",
  AfterEnd: "a role writes no event after its end record",
  Skipped: "a role writes its steps in order, and skips none",
  TooSoon: "a step follows the events that its role must receive first",
  BeforeDeadline: "a role continues without an event only after the deadline",
  WrongBranch: "a step belongs to the branch that was taken",
  NotToPin: "a pin names a quorum of its collect's events, all of which its author had seen",
  TooManyTurns: "a loop does not exceed its iteration limit",
} as const);

export type Rule = keyof typeof rules;

interface Violation {
  readonly code: Rule;
  /** The rule that the event breaks, in plain words. */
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
 */
export type Conformance =
  | {
      readonly status: "conforms";
      /**
       * @internal The name of a date that the event precedes on this device, and that its author may
       * have computed differently. Such an event proves no fault, but must not count.
       */
      readonly disputedDate?: string;
    }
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
