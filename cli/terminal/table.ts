/** Formats tables for a terminal. */
import type { Report } from "../../runtime/simulator/index.ts";
import { displayed } from "../../runtime/simulator/runs/trace.ts";

/** Formats rows as lines, padding each column to its widest cell. */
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

/** Formats a simulated run's trace as a table, with a row per step and a column per device. */
export function lanesOf({ scenario: { devices }, trace }: Report): readonly string[] {
  const steps = trace.map((step, index) => {
    const { epoch, device } = step;
    const isNew = trace[index - 1]?.epoch !== epoch;
    const time = isNew ? String(epoch).padStart("epoch".length) : "";
    return [time, ...devices.map((each) => (each === device ? displayed(step) : ""))];
  });
  return aligned([["epoch", ...devices], ...steps]);
}
