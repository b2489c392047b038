/** What the devices of a run did, step by step: to compare two runs, and to show one. */
import { labelled, toHex } from "../../crypto/hash.ts";
import { completedStep } from "../../event/record.ts";
import type { Notice } from "../../session/observe/notices.ts";

export interface TraceStep {
  readonly epoch: number;
  readonly device: string;
  readonly text: string;
  /** Hash of the event that the device wrote in this step. */
  readonly event?: string;
}

/** A step's label, or words for the record that ends a role without a result. */
export function stepInWords(step: string): string {
  const prefix = completedStep("");
  return step.startsWith(prefix) ? `the end of role ${step.slice(prefix.length)}` : step;
}

/** A step of a trace for a reader, without the name of the record that ends a role. */
export function displayed({ text }: TraceStep): string {
  const end = completedStep("");
  if (text.startsWith(`returns ${end}`)) return "returns";
  return text.startsWith(`aborts at ${end}`) ? "aborts at its end" : text;
}

/** What a device does, in a few words; nothing for what nobody else could see. */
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

/** One short text for equal traces, and another for others. */
export function fingerprintOf(trace: readonly TraceStep[]): string {
  const bytes = new TextEncoder().encode(trace.map(lineOf).join("\n"));
  return toHex(labelled("aura/simulator/trace/v1", bytes)).slice(0, 16);
}

/** The first step in which two runs of one scenario differ; nothing where they are the same. */
export function firstDifference(
  one: readonly TraceStep[],
  other: readonly TraceStep[],
): string | undefined {
  const index = Array.from({ length: Math.max(one.length, other.length) }).findIndex(
    (_, at) => said(one[at]) !== said(other[at]),
  );
  if (index < 0) return undefined;
  return `step ${index + 1} was "${said(one[index])}", and then "${said(other[index])}"`;
}

function said(step: TraceStep | undefined): string {
  return step === undefined ? "nothing" : lineOf(step);
}
