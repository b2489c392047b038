/**
 * Converts an inlined Scribble protocol to a global type, and assigns labels that are unique on
 * each control-flow path. The same message (same name, sender and receivers) in different branches
 * of a choice gets the same label, so that projection can merge those branches.
 *
 * A global type is this library's list of a protocol's steps for all roles together, and projection
 * extracts one role's part from it. Scribble has no code, so each payload and decision becomes a
 * call of an *answer*, a function that the programmer implements later: a choice between `Accept`
 * and `Reject` is decided by `({ device }) => device.acceptOrReject()`.
 */
import type { SourceLocation } from "../../dsl/errors/errors.ts";
import { isEndless } from "../../dsl/check/recursion.ts";
import { branchOf } from "../../dsl/model/global.ts";
import type { Branch, GlobalStep, Send } from "../../dsl/model/global.ts";
import type { SourceCode } from "../read/source.ts";
import { payloadKey } from "./call.ts";
import type { Payload } from "./call.ts";
import { camelCaseFrom, labelFrom, labelGiver, nameGiver, takenTypes } from "./names.ts";
import type { LabelGiver, Path } from "./names.ts";
import type { FlowNode, LoopTarget, MessageNode, NodeBlock } from "./unfold.ts";
import { UNTIL_CANCELLED } from "../../dsl/model/stream.ts";

export interface ScribbleSteps {
  readonly steps: readonly GlobalStep<SourceCode>[];
  /** The source position of each step and branch. */
  readonly places: ReadonlyMap<object, SourceLocation>;
  readonly events: readonly DeclaredEvent[];
  readonly choices: readonly DeclaredChoice[];
}

/** The state shared while one protocol is converted. */
interface ConversionState {
  readonly labels: LabelGiver;
  readonly names: Declarations;
  readonly places: Map<object, SourceLocation>;
}

/** The labels used on the path to a step, and the labels of the enclosing loops. */
interface Scope {
  readonly path: Path;
  readonly loops: ReadonlyMap<LoopTarget, string>;
}

/** The default bound of an imported loop, which the author is expected to adjust. */
const defaultLoopBound = 100;

/** Converts `nodes` to steps, and collects the events and decision functions that those need. */
export function stepsOf(nodes: readonly FlowNode[]): ScribbleSteps {
  const labels = labelGiver(messageNamesIn(nodes).map(labelFrom));
  const state = {
    labels,
    names: createDeclarations(),
    places: new Map<object, SourceLocation>(),
  };
  const steps = readNodes(nodes, { path: new Set(), loops: new Map() }, state);
  const { events, choices } = state.names;
  return { steps, places: state.places, events, choices };
}

function messageNamesIn(nodes: readonly FlowNode[]): readonly string[] {
  return nodes.flatMap((node) => {
    switch (node.kind) {
      case "message":
        return [node.name];
      case "choice":
        return node.branches.flatMap((branch) => messageNamesIn(branch.nodes));
      case "rec":
        return messageNamesIn(node.nodes);
      case "again":
        return [];
      case "parallel":
        return node.blocks.flatMap((block) => messageNamesIn(block.nodes));
    }
  });
}

function readNodes(
  nodes: readonly FlowNode[],
  scope: Scope,
  state: ConversionState,
): readonly GlobalStep<SourceCode>[] {
  return nodes.flatMap((node) => {
    const steps = readNode(node, scope, state);
    for (const step of steps) state.places.set(step, node.place);
    return steps;
  });
}

function readNode(
  node: FlowNode,
  scope: Scope,
  state: ConversionState,
): readonly GlobalStep<SourceCode>[] {
  switch (node.kind) {
    case "message":
      return readMessage(node, scope, state);
    case "choice": {
      const read = readBranches(node.branches, scope, state);
      const { decide, labels } = state.names.decide(node.at, read, node.place);
      // Choices that share a decision function list their branches in the same order.
      const branches = read.toSorted((a, b) => labels.indexOf(a.label) - labels.indexOf(b.label));
      const label = branches.map((branch) => branch.label).join(" | ");
      return [{ verb: "choice", label, by: node.at, decide, branches }];
    }
    case "rec": {
      const label = state.labels.loop(node.target.name, scope.path);
      const loops = new Map([...scope.loops, [node.target, label]]);
      const steps = readNodes(node.nodes, { ...scope, loops }, state);
      const rec = { verb: "rec", label, atMost: defaultLoopBound, steps } as const;
      return [isEndless(rec) ? { ...rec, atMost: UNTIL_CANCELLED } : rec];
    }
    case "again": {
      const bound = node.target === undefined ? undefined : scope.loops.get(node.target);
      const label = bound ?? state.labels.unbound(node.name);
      return [{ verb: "again", label }];
    }
    case "parallel": {
      const blocks = node.blocks.map((block) => readBlock(block, scope, state));
      const label = blocks.map((block) => block.label).join(" || ");
      return [{ verb: "parallel", label, blocks }];
    }
  }
}

/**
 * Converts a Scribble message to one `send` per receiver, in order. They share one payload
 * function. Scribble has no deadlines, so each gets a fixed `within`.
 */
function readMessage(
  { name, payload, from: by, to: all, place }: MessageNode,
  scope: Scope,
  state: ConversionState,
): readonly Send<SourceCode>[] {
  let first: EventCode | undefined;
  return all.map((to) => {
    const label = state.labels.message({ name, by, to, all }, scope.path);
    const codes = state.names.event(label, { payload, by, place, first });
    first ??= codes;
    return { verb: "send", label, by, to, event: codes.event, payload: codes.payload, within: 100 };
  });
}

/**
 * Converts the branches of a choice. Each starts from the labels used before the choice, and
 * afterwards the labels of all branches count as used.
 */
function readBranches(
  blocks: readonly NodeBlock[],
  scope: Scope,
  state: ConversionState,
): readonly Branch<SourceCode>[] {
  const before = [...scope.path];
  return blocks.map((block) => {
    const path = new Set(before);
    const branch = readBlock(block, { ...scope, path }, state);
    for (const label of path) scope.path.add(label);
    return branch;
  });
}

function readBlock(block: NodeBlock, scope: Scope, state: ConversionState): Branch<SourceCode> {
  const steps = readNodes(block.nodes, scope, state);
  const branch = branchOf(steps);
  state.places.set(branch, block.place);
  return branch;
}

export interface DeclaredEvent {
  /** The name of the event's constant, which is also its name on the ledger. */
  readonly name: string;
  readonly payload: Payload;
  /** The role that computes the payload. */
  readonly by: string;
  /**
   * The name of the function on `device` that computes the payload. Absent if the payload is empty.
   */
  readonly answer?: string;
}

export interface DeclaredChoice {
  /** The name of the function on `device` that decides the choice. */
  readonly answer: string;
  readonly by: string;
  readonly labels: readonly string[];
}

/**
 * Collects the declarations of the TypeScript file that will be written: its events, and its
 * answers. An answer is a function on `device`, left for the programmer to implement, that computes
 * a payload or decides a choice.
 */
interface Declarations {
  readonly events: readonly DeclaredEvent[];
  readonly choices: readonly DeclaredChoice[];
  /**
   * Returns the code for the event of the step `label`. A label that is used with two payload types
   * gets two events.
   */
  event(label: string, message: EventRequest): EventCode;
  /**
   * Returns the code that decides a choice. Choices by one role between the same labels share one
   * function, so that the role can decide without knowing the enclosing branch.
   */
  decide(
    by: string,
    branches: readonly Branch<SourceCode>[],
    place: SourceLocation,
  ): { readonly decide: SourceCode; readonly labels: readonly string[] };
}

interface EventRequest {
  readonly payload: Payload;
  readonly by: string;
  readonly place: SourceLocation;
  /**
   * For a message with several receivers, the code of the send to the first one. `undefined` for
   * that first send itself.
   */
  readonly first: EventCode | undefined;
}

interface EventCode {
  readonly event: SourceCode;
  readonly payload: SourceCode;
  readonly answer: string | undefined;
}

/** The maximum length of a decision function's name that is built from its branches' labels. */
const maxAnswerLength = 40;

function createDeclarations(): Declarations {
  const constants = nameGiver(takenTypes);
  const answers = nameGiver(["constructor", "toString", "valueOf"]);
  const events: DeclaredEvent[] = [];
  const choices: DeclaredChoice[] = [];
  const known = new Map<string, EventCode>();
  return {
    events,
    choices,
    event: (label, { payload, by, place, first }) => {
      const key = `${label} ${payloadKey(payload)}`;
      const before = known.get(key);
      if (before !== undefined) return before;
      const name = constants.give(label);
      const give = () => first?.answer ?? answers.give(camelCaseFrom(name));
      const answer = payload.length === 0 ? undefined : give();
      events.push({ name, payload, by, ...(answer === undefined ? {} : { answer }) });
      const text = answer === undefined ? "() => ({})" : askDevice(answer);
      const codes = { event: code(name, place), payload: code(text, place), answer };
      known.set(key, codes);
      return codes;
    },
    decide: (by, branches, place) => {
      const labels = branches.map((branch) => branch.label);
      const isSame = (each: DeclaredChoice): boolean =>
        each.by === by && String(each.labels.toSorted()) === String(labels.toSorted());
      const choice = choices.find(isSame) ?? {
        answer: answers.give(decisionName(labels)),
        by,
        labels,
      };
      if (!choices.includes(choice)) choices.push(choice);
      return { decide: code(askDevice(choice.answer), place), labels: choice.labels };
    },
  };
}

/** Returns a name such as `acceptOrReject`, or `decide` if that would be too long. */
function decisionName(labels: readonly string[]): string {
  const name = camelCaseFrom(labels.join("_or_"));
  return name.length > maxAnswerLength ? "decide" : name;
}

function askDevice(answer: string): string {
  return `({ device }) => device.${answer}()`;
}

function code(text: string, place: SourceLocation): SourceCode {
  return { text, names: [], place };
}
