/** Adapts the text of payloads and errors to the explorer's page. */
import { currentWording } from "../../runtime/receipt/wording.ts";
import { timeText } from "./model.ts";

/**
 * Returns the text to show for a payload, or "" if the payload has no data.
 * @param summary the payload in words, as a receipt describes it
 */
export function payloadText(summary: string): string {
  return summary === currentWording.empty || summary === "undefined" ? "" : summary;
}

/**
 * Rewrites the epochs in a runtime error message as durations. "within 60 epochs" becomes "within
 * 1m", and "by epoch 60" becomes "by 1m after the start".
 * @param start the epoch at which the run started
 */
export function withDurations(text: string, start = 0, epochMs = 1000): string {
  const span = (epochs: number): string => timeText({ epochMs }, epochs);
  return text
    .replaceAll(
      /(?<=\b(?:by|at|since) )epoch (\d+)/g,
      (_, at) => `${span(Number(at) - start)} after the start`,
    )
    .replaceAll(/(?<=\bwithin )(\d+) epochs/g, (_, count) => span(Number(count)));
}
