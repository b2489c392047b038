/**
 * The trace of a simulated run: each device's actions in order, used to compare and display runs.
 */
import { labelled, toHex } from "../../crypto/hash.ts";
import { completedStep } from "../../event/record.ts";
import type { Notice } from "../../session/observe/notices.ts";

export interface TraceStep {
  readonly epoch: number;
  readonly device: string;
  readonly text: string;
  /** The hash of the event that the device wrote in this step. */
  readonly event?: string;
}

/**
 * Returns a step's label for display. The step of a role's completion record becomes "the end of
 * role …".
 */
export function stepInWords(step: string): string {
  const prefix = completedStep("");
  return step.startsWith(prefix) ? `the end of role ${step.slice(prefix.length)}` : step;
}

/** Formats a trace step for display, hiding the internal name of a role's completion record. */
export function displayed({ text }: TraceStep): string {
  const end = completedStep("");
  if (text.startsWith(`returns ${end}`)) return "returns";
  return text.startsWith(`aborts at ${end}`) ? "aborts at its end" : text;
}

/**
 * Describes a notice in a few words. Returns `undefined` for local computations and waits, which
 * the trace omits.
 */
export function wordsOf(notice: Notice): string | undefined {
  const { step } = notice;
  switch (notice.kind) {
    case "wrote":
      return `writes ${step}`;
    case "received":
      if (notice.winner !== undefined)
        return `continues with ${notice.winner}, the winner of ${step}`;
      return `receives ${step} from ${notice.from.join(", ") || "nobody"}`;
    case "slept":
      return `slept for ${notice.epochs} epochs`;
    case "blamed":
      return `blames ${notice.blame.device}: ${notice.blame.reason}`;
    case "returned":
      return `returns ${step}`;
    case "aborted":
      return `aborts at ${step}`;
    case "computed":
      return notice.undone ? `undoes ${step}` : undefined;
    case "waiting":
      return undefined;
  }
}

function lineOf({ epoch, device, text, event = "" }: TraceStep): string {
  return `${epoch} ${device} ${text} ${event}`;
}

/** Returns a short hash of a trace. */
export function fingerprintOf(trace: readonly TraceStep[]): string {
  const bytes = new TextEncoder().encode(trace.map(lineOf).join("\n"));
  return toHex(labelled("aura/simulator/trace/v1", bytes)).slice(0, 16);
}

/**
 * Describes the first step in which two traces differ, or returns `undefined` if they are equal.
 */
export function firstDifference(
  one: readonly TraceStep[],
  other: readonly TraceStep[],
): string | undefined {
  const index = Array.from({ length: Math.max(one.length, other.length) }).findIndex(
    (_, at) => lineOrNothing(one[at]) !== lineOrNothing(other[at]),
  );
  if (index < 0) return undefined;
  return `step ${index + 1} was "${lineOrNothing(one[index])}", and then "${lineOrNothing(other[index])}"`;
}

function lineOrNothing(step: TraceStep | undefined): string {
  return step === undefined ? "nothing" : lineOf(step);
}
