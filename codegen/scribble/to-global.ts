/**
 * From the unfolded protocol to a global type. A label stands for one step on any one path; the
 * same message (same name, sender and receivers) in different branches of a choice is one step,
 * which is what merging relies on.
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
  /** Where each step and each branch stands in the source. */
  readonly places: ReadonlyMap<object, SourceLocation>;
  readonly events: readonly DeclaredEvent[];
  readonly choices: readonly DeclaredChoice[];
}

/** What is the same all over one protocol. */
interface Reading {
  readonly labels: LabelGiver;
  readonly names: AuthorNames;
  readonly places: Map<object, SourceLocation>;
}

/** What is known on the way to a step. */
interface Scope {
  readonly path: Path;
  readonly loops: ReadonlyMap<LoopTarget, string>;
}

/** Most turns of a recursion, for the author to change. */
const atMost = 100;

export function stepsOf(nodes: readonly FlowNode[]): ScribbleSteps {
  const labels = labelGiver(messageNamesIn(nodes).map(labelFrom));
  const reading = { labels, names: authorNames(), places: new Map<object, SourceLocation>() };
  const steps = readNodes(nodes, { path: new Set(), loops: new Map() }, reading);
  const { events, choices } = reading.names;
  return { steps, places: reading.places, events, choices };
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
  reading: Reading,
): readonly GlobalStep<SourceCode>[] {
  return nodes.flatMap((node) => {
    const steps = readNode(node, scope, reading);
    for (const step of steps) reading.places.set(step, node.place);
    return steps;
  });
}

function readNode(
  node: FlowNode,
  scope: Scope,
  reading: Reading,
): readonly GlobalStep<SourceCode>[] {
  switch (node.kind) {
    case "message":
      return readMessage(node, scope, reading);
    case "choice": {
      const read = readBranches(node.branches, scope, reading);
      const { decide, labels } = reading.names.decide(node.at, read, node.place);
      const branches = read.toSorted((a, b) => labels.indexOf(a.label) - labels.indexOf(b.label));
      const label = branches.map((branch) => branch.label).join(" | ");
      return [{ verb: "choice", label, by: node.at, decide, branches }];
    }
    case "rec": {
      const label = reading.labels.loop(node.target.name, scope.path);
      const loops = new Map([...scope.loops, [node.target, label]]);
      const steps = readNodes(node.nodes, { ...scope, loops }, reading);
      const rec = { verb: "rec", label, atMost, steps } as const;
      return [isEndless(rec) ? { ...rec, atMost: UNTIL_CANCELLED } : rec];
    }
    case "again": {
      const bound = node.target === undefined ? undefined : scope.loops.get(node.target);
      const label = bound ?? reading.labels.unbound(node.name);
      return [{ verb: "again", label }];
    }
    case "parallel": {
      const blocks = node.blocks.map((block) => readBlock(block, scope, reading));
      const label = blocks.map((block) => block.label).join(" || ");
      return [{ verb: "parallel", label, blocks }];
    }
  }
}

/** A send for each receiver, in order; what is sent is made once. */
function readMessage(
  { name, payload, from: by, to: all, place }: MessageNode,
  scope: Scope,
  reading: Reading,
): readonly Send<SourceCode>[] {
  let first: EventCode | undefined;
  return all.map((to) => {
    const label = reading.labels.message({ name, by, to, all }, scope.path);
    const codes = reading.names.event(label, { payload, by, place, first });
    first ??= codes;
    return { verb: "send", label, by, to, event: codes.event, payload: codes.payload, within: 100 };
  });
}

/** Each branch goes on from what was there before the choice; after it, all labels are used. */
function readBranches(
  blocks: readonly NodeBlock[],
  scope: Scope,
  reading: Reading,
): readonly Branch<SourceCode>[] {
  const before = [...scope.path];
  return blocks.map((block) => {
    const path = new Set(before);
    const branch = readBlock(block, { ...scope, path }, reading);
    for (const label of path) scope.path.add(label);
    return branch;
  });
}

function readBlock(block: NodeBlock, scope: Scope, reading: Reading): Branch<SourceCode> {
  const steps = readNodes(block.nodes, scope, reading);
  const branch = branchOf(steps);
  reading.places.set(branch, block.place);
  return branch;
}

export interface DeclaredEvent {
  /** The constant, which is the event's name on the ledger too. */
  readonly name: string;
  readonly payload: Payload;
  /** Who makes the payload. */
  readonly by: string;
  /** The function of the device that makes it; a payload without values needs none. */
  readonly answer?: string;
}

export interface DeclaredChoice {
  /** The function of the device that decides. */
  readonly answer: string;
  readonly by: string;
  readonly labels: readonly string[];
}

interface AuthorNames {
  readonly events: readonly DeclaredEvent[];
  readonly choices: readonly DeclaredChoice[];
  /** The event of the step `label`; one label with two payloads has two events. */
  event(label: string, message: EventOf): EventCode;
  /** Choices of one role between the same labels are one decision, so that a role which is not told of the branch around them can make it. */
  decide(
    by: string,
    branches: readonly Branch<SourceCode>[],
    place: SourceLocation,
  ): { readonly decide: SourceCode; readonly labels: readonly string[] };
}

interface EventOf {
  readonly payload: Payload;
  readonly by: string;
  readonly place: SourceLocation;
  /** What the same message is to its first receiver, if this is another one. */
  readonly first: EventCode | undefined;
}

interface EventCode {
  readonly event: SourceCode;
  readonly payload: SourceCode;
  readonly answer: string | undefined;
}

/** Longest name of a function that decides made of its branches. */
const maxAnswerLength = 40;

function authorNames(): AuthorNames {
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

/** `acceptOrReject`, or `decide` where that would be long. */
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
