/**
 * Renders one role's local type (the choreography projected onto that role) as a Mermaid state
 * diagram, with a state for each instruction.
 */
import type { ProjectedBody, ProjectedNode } from "../../dsl/projection/local.ts";
import { describeNode, stepsByLabel } from "../write/describe.ts";
import type { StepsByLabel } from "../write/describe.ts";
import type { ProjectedRole, SourceCode } from "../read/source.ts";
import { escaped, nested } from "./sequence.ts";

/** A pending transition: its source state, and the label on its arrow. */
interface Exit {
  readonly state: string;
  readonly label?: string;
}

/** Returns the Mermaid source of the role's state diagram. */
export function drawStates({ choreography: { global }, role, body }: ProjectedRole): string {
  const drawing = new Drawing(stepsByLabel(global.steps));
  const exits = drawing.body(body, [{ state: "[*]" }], new Map());
  drawing.connect(exits, "[*]");
  const title = ["---", `title: "${global.name}, ${role}"`, "---"];
  return `${[...title, "stateDiagram-v2", ...nested(drawing.lines)].join("\n")}\n`;
}

class Drawing {
  readonly lines: string[] = [];
  private count = 0;
  private readonly steps: StepsByLabel;

  constructor(steps: StepsByLabel) {
    this.steps = steps;
  }

  /**
   * Draws `body`, connecting `entries` to its first state, and returns its exits. `loops` maps each
   * enclosing loop to its state.
   */
  body(
    body: ProjectedBody<SourceCode>,
    entries: readonly Exit[],
    loops: ReadonlyMap<string, string>,
  ): readonly Exit[] {
    return body.reduce((exits, node) => this.node(node, exits, loops), entries);
  }

  connect(exits: readonly Exit[], state: string): void {
    for (const { state: from, label } of exits) {
      this.lines.push(`${from} --> ${state}${label === undefined ? "" : ` : ${escaped(label)}`}`);
    }
  }

  private node(
    node: ProjectedNode<SourceCode>,
    entries: readonly Exit[],
    loops: ReadonlyMap<string, string>,
  ): readonly Exit[] {
    switch (node.instruction) {
      case "Branch": {
        const state = this.enter(node, entries);
        return this.parts(node.branches, state, loops);
      }
      case "Loop": {
        const state = this.enter(node, entries);
        return this.body(node.steps, [{ state }], new Map([...loops, [node.label, state]]));
      }
      case "Again":
        this.connect(entries, loops.get(node.label) ?? "[*]");
        return [];
      case "Fork": {
        const fork = this.state("<<fork>>");
        const join = this.state(node.first === undefined ? "<<join>>" : "<<choice>>");
        this.connect(entries, fork);
        this.connect(this.parts(node.blocks, fork, loops), join);
        // `first` is set only for a race, and names the role that records which block finished
        // first.
        if (node.first === undefined) return [{ state: join }];
        // A block in which the role has no step can win too. It is missing from `blocks`, but the
        // race's label lists all blocks.
        for (const label of node.label.split(" || "))
          if (!(label in node.blocks)) this.connect([{ state: fork, label }], join);
        return [{ state: join, label: `${node.first} records the first` }];
      }
      case "Abort":
      case "AwaitAbort":
      case "Return":
        this.connect([{ state: this.enter(node, entries) }], "[*]");
        return [];
      default:
        return [{ state: this.enter(node, entries) }];
    }
  }

  /**
   * Draws each branch or block from `state`, with its label on the first arrow, and returns all
   * their exits.
   */
  private parts(
    parts: Readonly<Record<string, ProjectedBody<SourceCode>>>,
    state: string,
    loops: ReadonlyMap<string, string>,
  ): readonly Exit[] {
    return Object.entries(parts).flatMap(([label, body]) =>
      this.body(body, [{ state, label }], loops),
    );
  }

  /** Adds a state for `node`, with transitions from `entries`, and returns its id. */
  private enter(node: ProjectedNode<SourceCode>, entries: readonly Exit[]): string {
    const state = this.state();
    this.lines.push(`${state} : ${escaped(describeNode(node, this.steps).replace(/\.$/, ""))}`);
    this.connect(entries, state);
    return state;
  }

  private state(kind?: string): string {
    this.count += 1;
    const state = `s${this.count}`;
    if (kind !== undefined) this.lines.push(`state ${state} ${kind}`);
    return state;
  }
}
