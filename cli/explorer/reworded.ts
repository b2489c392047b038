/** Adapts the text of payloads and errors to the explorer's page. */
import { currentWording } from "../../runtime/receipt/wording.ts";
import { timeText } from "./model.ts";

/** Returns a payload's summary from `eventInWords`, or "" if the payload has no data. */
export function payloadText(says: string): string {
  return says === currentWording.empty || says === "undefined" ? "" : says;
}

/** Rewrites the epochs in a runtime error message as durations, measured from the epoch `start`. */
export function withDurations(text: string, start = 0, epochMs = 1000): string {
  const span = (epochs: number): string => timeText({ epochMs }, epochs);
  return text
    .replaceAll(
      /(?<=\b(?:by|at|since) )epoch (\d+)/g,
      (_, at) => `${span(Number(at) - start)} after the start`,
    )
    .replaceAll(/(?<=\bwithin )(\d+) epochs/g, (_, count) => span(Number(count)));
}
