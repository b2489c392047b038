/** Presents a counterexample of the model checker as structured steps, and as a Mermaid diagram. */
import { present } from "../../dsl/support/defined-fields.ts";
import type { Act } from "./move-runner.ts";
import { hasTrait } from "./condition.ts";
import type { Found, RunStep, StateSearch } from "./search.ts";

export interface TraceStep {
  readonly device: string;
  readonly kind: Act["kind"];
  /** The step's path, as in {@link Act}; empty if the act belongs to no step. */
  readonly label: string;
  /** The devices whose events the acting device read in this step of the trace. */
  readonly from: readonly string[];
  /**
   * Describes the trace step, for display only: the rest of a sentence that starts with the
   * device's name.
   */
  readonly text: string;
  /** For a race between parallel blocks, the block that the deciding role records as the winner. */
  readonly winner?: string;
}

/** A sequence diagram: the devices, and the ledger between them. */
export function diagramOf(trace: readonly TraceStep[], names: readonly string[]): string {
  const participants = names.map((name, index) => `  participant d${index} as ${name}`);
  const lines = trace.map(({ device: name, kind, text }) => {
    const device = `d${names.indexOf(name)}`;
    switch (kind) {
      case "writes":
      case "aborts":
        return `  ${device}->>Ledger: ${text}`;
      case "reads":
        return `  Ledger-->>${device}: ${text}`;
      case "does":
      case "crashes":
      case "returns":
        return `  Note over ${device}: ${text}`;
    }
  });
  return [
    "sequenceDiagram",
    ...participants,
    "  participant Ledger",
    ...lines.map((line) => line.replaceAll(";", ",")),
    "",
  ].join("\n");
}

/** Lists the acts on the path to a violation that the search has found. */
export function traceOf({ path }: Found, search: StateSearch): readonly TraceStep[] {
  return path.flatMap((step) =>
    step.move.acts.map((act) => ({
      device: step.names[step.player] ?? "",
      kind: act.kind,
      label: act.label ?? "",
      ...present({ winner: act.winner }),
      ...describeAct(act, step, search),
    })),
  );
}

/**
 * Describes one action of a move. The search permutes interchangeable devices between moves, so
 * this restores the names that they have throughout the run. A read names those of its senders that
 * had written by then.
 */
function describeAct(
  { text, heard }: Act,
  { world, names }: RunStep,
  search: StateSearch,
): Pick<TraceStep, "from" | "text"> {
  const nameOf = (name: string) => names[search.names.indexOf(name)] ?? name;
  // The model's device names end in a space and a digit.
  const said = text.replaceAll(/[\w-]+ \d/g, nameOf);
  if (heard === undefined) return { from: [], text: said };
  const authors = heard.among.filter((name) => {
    const id = world[search.names.indexOf(name)] ?? 0;
    return hasTrait(search.automaton.stateOf(id), { slots: [heard.slot] });
  });
  const from = authors.map(nameOf).toSorted();
  return { from, text: `${said} from ${from.join(", ") || "nobody"}` };
}
