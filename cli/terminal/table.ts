/** Columns for a terminal. */
import type { Report } from "../../runtime/simulator/index.ts";
import { displayed } from "../../runtime/simulator/runs/trace.ts";

/** One line a row; each column is as wide as it must be. */
export function aligned(rows: readonly (readonly string[])[]): readonly string[] {
  const widths = (rows[0] ?? []).map((_, column) =>
    Math.max(...rows.map((cells) => cells[column]?.length ?? 0)),
  );
  return rows.map((cells) =>
    cells
      .map((cell, column) => cell.padEnd(widths[column] ?? 0))
      .join("  ")
      .trimEnd(),
  );
}

/** A run, one line a step: the epoch, and what was done under the device that did it. */
export function lanesOf({ scenario: { devices }, trace }: Report): readonly string[] {
  const steps = trace.map((step, index) => {
    const { epoch, device } = step;
    const isNew = trace[index - 1]?.epoch !== epoch;
    const time = isNew ? String(epoch).padStart("epoch".length) : "";
    return [time, ...devices.map((each) => (each === device ? displayed(step) : ""))];
  });
  return aligned([["epoch", ...devices], ...steps]);
}
