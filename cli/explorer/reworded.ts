/** Payloads and errors on the page. Their wording in receipts is frozen, so it is adapted here. */
import { timeText } from "./model.ts";

const QUOTED_OR_EMPTY = /“(?:\\.|[^”\\])*”|\{ nothing more \}/g;

/** @param says as `eventInWords` */
export function payloadText(says: string): string {
  if (says === "nothing more" || says === "undefined") return "";
  return says.replaceAll(QUOTED_OR_EMPTY, (text) => (text.startsWith("{") ? "{}" : text));
}

/** An error of the runtime, with times since the epoch `start`. */
export function withDurations(text: string, start = 0, epochMs = 1000): string {
  const span = (epochs: number): string => timeText({ epochMs }, epochs);
  return text
    .replaceAll(
      /(?<=\b(?:by|at|since) )epoch (\d+)/g,
      (_, at) => `${span(Number(at) - start)} after the start`,
    )
    .replaceAll(/(?<=\bwithin )(\d+) epochs/g, (_, count) => span(Number(count)));
}
