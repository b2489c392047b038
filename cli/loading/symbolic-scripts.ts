/**
 * Builds *symbolic* scripts for the model checker, directly from a choreography's source. They have
 * the instructions of real scripts, but every user function is a placeholder that must not be
 * called, and delays are dropped, because the model has no durations.
 */
import { posix } from "node:path";
import type { Project } from "ts-morph";
import { compile } from "../../codegen/compile.ts";
import type { SourceChoreography } from "../../codegen/read/choreography.ts";
import type { ProjectedRole, SourceCode } from "../../codegen/read/source.ts";
import type { AnyAmount } from "../../dsl/model/amount.ts";
import { eventName } from "../../dsl/model/code.ts";
import { allSteps, ownerOf } from "../../dsl/model/global.ts";
import type { AmountCode, GlobalStep, GlobalType } from "../../dsl/model/global.ts";
import { ProtocolError, event, everyone } from "../../dsl/index.ts";
import { agreedBy, knowledgeIn } from "../../dsl/model/knowledge.ts";
import type { ProjectedBody, ProjectedCall, ProjectedNode } from "../../dsl/projection/local.ts";
import { recursionsOf } from "../../dsl/projection/iterations.ts";
import type { Script, ScriptBody, ScriptNode } from "../../dsl/projection/script.ts";
import { abortPayload, anything } from "../../runtime/schema.ts";
import type { StepMeaning } from "../../runtime/verify/model-setting.ts";

/** A choreography in the form that the model checker takes. */
export interface SymbolicProtocol {
  readonly name: string;
  /** The roles that several devices play. */
  readonly families: readonly string[];
  readonly scripts: Readonly<Record<string, Script>>;
}

export class SymbolicScripts {
  readonly #project: Project;
  /** The facts that `meaning` returns, by protocol name and step label. */
  readonly #meanings = new Map<string, ReadonlyMap<string, StepMeaning>>();

  constructor(project: Project) {
    this.#project = project;
  }

  /**
   * Builds the symbolic scripts of all roles of `choreography`, whose projections are among
   * `locals`.
   */
  protocolOf(
    choreography: SourceChoreography,
    locals: readonly ProjectedRole<SourceChoreography>[],
  ): SymbolicProtocol {
    const { global } = choreography;
    const own = locals.filter((local) => local.choreography === choreography);
    this.#meanings.set(global.name, meaningsIn(global));
    const roles = Object.keys(global.roles);
    return {
      name: global.name,
      families: roles.filter((role) => global.roles[role] === "many"),
      scripts: Object.fromEntries(own.map((local) => [local.role, this.#script(local)])),
    };
  }

  /**
   * Returns the facts about a step that the choreography states but its projected scripts omit,
   * such as the lock that it takes. It knows the choreographies that `protocolOf` has built.
   */
  readonly meaning = (protocol: string, label: string): StepMeaning | undefined =>
    this.#meanings.get(protocol)?.get(label);

  #script({ choreography, role, body }: ProjectedRole<SourceChoreography>): Script {
    const { global, file } = choreography;
    const name = eventName(global.abort) ?? "Abort";
    return {
      protocol: global.name,
      role,
      digest: "",
      abort: event(name, abortPayload, "device"),
      steps: this.#body(body, posix.dirname(file)),
      recursions: recursionsOf(global, body).map(({ atMost, ...recursion }) => ({
        ...recursion,
        ...(atMost === undefined ? {} : { atMost: symbolicAmount(atMost) }),
      })),
    };
  }

  #body(body: ProjectedBody<SourceCode>, folder: string): ScriptBody {
    return body.map((node) => this.#node(node, folder));
  }

  /** Converts one projected instruction, replacing each piece of source code with a placeholder. */
  #node(node: ProjectedNode<SourceCode>, folder: string): ScriptNode {
    const each = (parts: Readonly<Record<string, ProjectedBody<SourceCode>>>) =>
      Object.fromEntries(
        Object.entries(parts).map(([name, part]) => [name, this.#body(part, folder)]),
      );
    switch (node.instruction) {
      case "WriteToLedger":
        return symbolicWrite(node);
      case "AwaitEvent":
      case "AwaitThreshold": {
        const { accept: _, only, toOnly, delay: _delay, ...more } = node;
        const within = symbolicAmount(node.within);
        const wait = {
          ...more,
          ...withPlaceholderSelectors(only, toOnly),
          event: symbolicEvent(node.event),
          within,
        };
        return wait.instruction === "AwaitEvent"
          ? wait
          : { ...wait, atLeast: symbolicAmount(wait.atLeast) };
      }
      case "Compute": {
        const { schema: _schema, undo, retry: _, ...compute } = node;
        return { ...compute, ...(undo && { undo: notRun }), action: notRun };
      }
      case "WaitEpochs":
        return symbolicWait(node);
      case "CheckForEvent":
        return { ...node, event: symbolicEvent(node.event) };
      case "Branch": {
        const { only, retry: _, ...choice } = { retry: undefined, ...node };
        const parts = { ...withPlaceholderSelectors(only), branches: each(node.branches) };
        return "from" in choice ? { ...choice, ...parts } : { ...choice, ...parts, decide: notRun };
      }
      case "Loop":
        return {
          ...node,
          atMost: symbolicAmount(node.atMost),
          steps: this.#body(node.steps, folder),
        };
      case "Fork":
        return { ...node, delays: {}, blocks: each(node.blocks) };
      case "RunSubProtocol": {
        const { choreography, as, delays: _, inputs: _inputs, atLeast, within, ...call } = node;
        const quorum =
          atLeast === undefined
            ? {}
            : { atLeast: symbolicAmount(atLeast), within: symbolicAmount(within ?? 0) };
        const script = this.#calleeScript(choreography, as, folder);
        return { ...call, ...quorum, script, params: notRun };
      }
      case "AwaitAbort": {
        const { delay: _, ...wait } = node;
        return { ...wait, within: symbolicAmount(node.within) };
      }
      case "Return": {
        const { label, ...end } = node;
        return label === undefined ? end : { ...end, label };
      }
      default:
        return node;
    }
  }

  /**
   * Builds the script of a role in a nested choreography, by compiling that choreography's source.
   */
  #calleeScript(
    { scripts, text, place }: ProjectedCall<SourceCode>["choreography"],
    role: string,
    folder: string,
  ): Script {
    const calleeFolder =
      scripts === undefined ? folder : posix.dirname(posix.join(folder, scripts.folder));
    const files = this.#project
      .getSourceFiles()
      .filter((file) => file.getDirectoryPath() === calleeFolder);
    for (const file of files) {
      const { choreographies, locals } = compile(file);
      const callee = choreographies.find(({ global }) => global.name === scripts?.name);
      const script = callee && this.protocolOf(callee, locals).scripts[role];
      if (script !== undefined) return script;
    }
    throw new ProtocolError({
      code: "InvalidInput",
      what: `the nested choreography ${text} has no role '${role}' that can be read`,
      todo: "Run aura check on its file",
      where: { source: place },
    });
  }
}

/**
 * A placeholder for every user function. The model checker never calls one, and identifies a value
 * by the step that produced it.
 */
function notRun(): never {
  throw new TypeError("an action ran in a script that was loaded only for analysis");
}

/**
 * Replaces `only` and `toOnly`, the functions that select one sending or receiving member of a
 * role, with placeholders. The model checker lets any member be selected.
 */
function withPlaceholderSelectors(only: SourceCode | undefined, toOnly?: SourceCode) {
  return { ...(only && { only: notRun }), ...(toOnly && { toOnly: notRun }) };
}

function symbolicEvent(code: SourceCode) {
  return event(eventName(code) ?? code.text, anything(), "device");
}

function symbolicWrite(
  node: Extract<ProjectedNode<SourceCode>, { readonly instruction: "WriteToLedger" }>,
): ScriptNode {
  const { accept: _, retry: _retry, undo, only, toOnly, within, delay: _delay, ...write } = node;
  const wait = within === undefined ? {} : { within: symbolicAmount(within) };
  return {
    ...write,
    ...withPlaceholderSelectors(only, toOnly),
    ...wait,
    ...(undo && { undo: notRun }),
    event: symbolicEvent(node.event),
    payload: notRun,
  };
}

function symbolicWait({
  vetoedBy,
  atLeast = 1,
  ...wait
}: Extract<ProjectedNode<SourceCode>, { readonly instruction: "WaitEpochs" }>): ScriptNode {
  const sleep = { ...wait, epochs: symbolicAmount(wait.epochs) };
  return vetoedBy === undefined ? sleep : { ...sleep, vetoedBy, atLeast: symbolicAmount(atLeast) };
}

/**
 * Returns a literal amount unchanged. A computed one becomes a placeholder, for which the model
 * supplies a value.
 */
function symbolicAmount(amount: AmountCode<SourceCode>): AnyAmount {
  return typeof amount === "object" ? notRun : amount;
}

/**
 * Collects the facts that projection drops, by step label: selectors, the inputs of shared
 * computations, and the locks taken or released.
 */
function meaningsIn(global: GlobalType<SourceCode>): ReadonlyMap<string, StepMeaning> {
  const { before } = knowledgeIn(global);
  const agreed = (step: GlobalStep<SourceCode>) =>
    agreedBy(Object.keys(global.roles), before.get(step) ?? new Map());
  const meanings = allSteps(global.steps).flatMap(
    (step): readonly (readonly [string, StepMeaning])[] => {
      if ("only" in step) return [[step.label, { selector: `${step.by} ${step.only.text}` }]];
      switch (step.verb) {
        case "local":
        case "choice":
          return ownerOf(step) === everyone ? [[step.label, { from: agreed(step) }]] : [];
        case "acquire":
          return [[step.label, { takes: step.lock }]];
        case "release":
          return [[step.label, { gives: step.lock }]];
        default:
          return [];
      }
    },
  );
  return new Map(meanings);
}
