/**
 * The rules of deadlines and counts: every wait has a valid, positive deadline (C10), and every
 * quorum can be met.
 */
import { canBeAmount } from "../model/amount.ts";
import { amountText, numberOf } from "../model/code.ts";
import { isEventStep } from "../model/global.ts";
import type { GlobalStep } from "../model/global.ts";
import { lacking } from "./required-options.ts";
import type { Fault } from "./problem.ts";

export const timeRules = Object.freeze({
  AURA1601: {
    rule: "C10",
    title: "Every wait has a deadline.",
    explanation:
      "Without one, a role would wait forever for an offline device. Set within on a message, " +
      "or epochs on a wait step. Both can take until instead, which computes a date.",
  },
  AURA1602: {
    rule: "C11",
    title: "A deadline allows for the sender's own delays.",
    explanation:
      "The sender may sleep or wait out a deadline first, so a shorter wait would abort " +
      "although nobody is at fault. Raise within, or shorten the sender's waits. Delays " +
      "accumulate through loops, calls and parallel blocks. Only literal durations are " +
      "counted.",
  },
  AURA1603: {
    rule: "C12",
    title: "An abort has a reason.",
    explanation:
      "The reason is written to the ledger and reported by every device. Give a sentence " +
      "without a full stop, and include no secrets. If a session both completes and aborts, " +
      "completion takes precedence.",
  },
  AURA1604: {
    rule: "C10",
    title: "A duration is a positive integer.",
    explanation:
      "Devices count whole epochs, and a wait of zero ends before anything can arrive. Use an " +
      "integer of at least 1.",
  },
  AURA1605: {
    rule: "C12",
    title: "A veto count requires vetoedBy.",
    explanation:
      "On a wait step, atLeast is the number of vetoes that abort the session. Name the " +
      "family that can veto in vetoedBy.",
  },
  AURA1606: {
    rule: "risk",
    title: "A number in within or epochs counts epochs, not milliseconds.",
    explanation:
      "An epoch is one second by default, so within: 30_000 waits for more than eight hours. " +
      'Write a duration such as "30s". If the long wait is intended, write // @allow AURA1606 in ' +
      "the step's options or the header. A constant that counts epochs can say so with /** @epochs */.",
  },
  AURA1607: {
    rule: "C11",
    title: "A receiver can compute when the header's within starts.",
    explanation:
      "The header's within counts from when the author can act, so each receiver also waits for " +
      "the steps before. It cannot compute their length if that depends on a parameter, constant " +
      "or function of a called choreography, or if optional steps in a loop lengthen each " +
      "other's waits. Give the step its own within, which counts from when the receiver begins " +
      "to wait. No within outlasts a date in a callee: there, give the receiver a role in the " +
      "callee and end that with a broadcast, or send the step only to the roles of the call.",
  },
  AURA1701: {
    rule: "C6",
    title: "A quorum can be satisfied.",
    explanation:
      'Use a positive integer, the name of a numeric parameter, or "all". The family\'s size ' +
      "is checked when a session starts. Quorum intersection is not checked: quorums that " +
      "must not conflict need more than half of the family.",
  },
} as const);

/**
 * Matches a string that was probably meant as a duration. Any other string is taken as a
 * parameter's name.
 */
const LIKE_DURATION = /^-?[\d.][\d._]* ?(?:[a-zSMHDW]\w*)?$/;

export const WRITE_DURATION = 'Write a whole number and s, m, h or d, as in "90s"';

export function isMisspeltDuration(text: string): boolean {
  return numberOf(text) === undefined && LIKE_DURATION.test(text);
}

/** Checks a step's deadline or sleep time, and the reason of an abort. */
export function timeFaults<Code>(step: GlobalStep<Code>): readonly Fault<Code>[] {
  // A program that was not type-checked can omit the duration. Steps that need none get 1, which
  // passes the checks below.
  const needsWithin = isEventStep(step) || step.verb === "abort";
  const otherSpan = step.verb === "call" ? (step.within ?? 1) : 1;
  const span = needsWithin ? step.within : step.verb === "wait" ? step.epochs : otherSpan;
  if (span === undefined) {
    return [{ code: "AURA1601", ...lacking(step.verb, "within") }, ...reasonFaults(step)];
  }
  if ("until" in step || "interrupts" in step) return [];
  const length = numberOf(span);
  if (typeof span === "string" && isMisspeltDuration(span)) {
    const what = `'${step.label}' waits "${span}", which is not a duration`;
    return [{ code: "AURA1604", what, todo: WRITE_DURATION }];
  }
  if (length === undefined || (Number.isSafeInteger(length) && length > 0))
    return reasonFaults(step);
  const what = `'${step.label}' waits ${length} epochs, which is not a positive integer`;
  return [
    { code: "AURA1604", what, todo: "Give a duration such as '30s', or at least 1 epoch" },
    ...reasonFaults(step),
  ];
}

function reasonFaults<Code>(step: GlobalStep<Code>): readonly Fault<Code>[] {
  if (step.verb !== "abort") return [];
  const { reason } = step;
  if (typeof reason === "string" && reason.trim() !== "" && !reason.trim().endsWith(".")) return [];
  const what = "the abort's reason must be a sentence without a final full stop";
  return [{ code: "AURA1603", what, todo: 'Write reason: "why the session is aborted"' }];
}

/**
 * Checks a step's `atLeast`: it must be able to denote a positive integer, and on a `wait` it needs
 * `vetoedBy`.
 */
export function countFaults<Code>(step: GlobalStep<Code>): readonly Fault<Code>[] {
  if (step.verb === "wait" && step.atLeast !== undefined && step.vetoedBy === undefined) {
    const what = "atLeast counts vetoes, but no role can veto";
    return [{ code: "AURA1605", what, todo: "Name a family in vetoedBy" }];
  }
  if (!("atLeast" in step)) return [];
  const { atLeast = 1 } = step;
  if (canBeAmount(atLeast, 1)) return [];
  const what = `atLeast is ${amountText(atLeast)}, and a wait needs at least one author`;
  const todo = 'Give a positive integer, the name of a parameter, or "all"';
  return [{ code: "AURA1701", what, todo }];
}
