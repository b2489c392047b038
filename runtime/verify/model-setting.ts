/**
 * The model checker's configuration: the devices of each role, and the assumptions about values,
 * since no action is run. A family is a role played by several devices. A fact is the value of an
 * earlier step. A shared decision is one that every device computes from the same facts, so that
 * all decide alike.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { allNodes, changedBody } from "../../dsl/projection/script.ts";
import type { Recursion, Script, ScriptBody, ScriptNode } from "../../dsl/projection/script.ts";
import type { Participants } from "../../dsl/model/role.ts";
import { membersOf } from "../event/session.ts";

/**
 * The moments at which a modelled wait may time out: never, at any moment, or only when nothing
 * else can happen.
 */
export type Timeouts = "none" | "any" | "late";

/** Information about a step that the choreography has, but its generated scripts do not. */
export interface StepMeaning {
  /**
   * The labels of the steps from whose values every device computes or decides the same value. If
   * absent, each device has its own value.
   */
  readonly from?: readonly string[];
  /**
   * Identifies the function of the step's `only` option, which selects one member of a family.
   * Steps with the same function select the same member from the same values.
   */
  readonly selector?: string;
  /**
   * Set for a choice in which all devices select the same contributor to the collect in `from`,
   * such as the winner of a lock. It names the branch that this contributor takes. All other
   * devices take the choice's other branch.
   */
  readonly picks?: string;
  /**
   * The lock that a device acquires with this step. A call waits until no other device holds it.
   */
  readonly takes?: string;
  /** The lock that a device releases with this step. */
  readonly gives?: string;
}

export interface ModelOptions {
  /** The number of devices in each family. Every other role has one device. */
  readonly devices: Readonly<Record<string, number>>;
  /** Numeric params by name. A quorum without a value here is a majority of its family. */
  readonly params?: Readonly<Record<string, number>>;
  readonly timeouts: Timeouts;
  /** The maximum number of iterations of each loop. Defaults to 2. */
  readonly turns?: number;
  /**
   * The roles that a server plays, as with `serve`. Their outcome then decides which steps are
   * undone. Empty for a server without a role.
   */
  readonly server?: readonly string[] | undefined;
  /** Returns the choreography's extra information about a step. */
  readonly meaning?: (protocol: string, label: string) => StepMeaning | undefined;
}

/** One device of the model, with the script of its only role. */
export interface Player {
  readonly name: string;
  readonly script: Script;
}

/**
 * The players of a model and its assumptions about their steps, derived from the scripts and
 * `ModelOptions`.
 */
export class ModelSetting {
  readonly participants: Participants;
  readonly players: readonly Player[];
  /** The device names of each family. The members of one family are interchangeable. */
  readonly families: readonly (readonly string[])[];
  readonly timeouts: Timeouts;
  readonly server: ModelOptions["server"];
  /**
   * The labels of the steps whose values the result or a shared decision depends on. The model
   * keeps no other values.
   */
  readonly #tracked: ReadonlySet<string>;
  readonly #pinned: ReadonlySet<string | undefined>;
  readonly #undoable: ReadonlySet<string>;
  readonly #options: ModelOptions;
  readonly #boundedScripts = new Map<Script, Script>();

  constructor(scripts: Readonly<Record<string, Script>>, options: ModelOptions) {
    const { devices, timeouts } = options;
    const unknown = Object.keys(devices).find((role) => !Object.hasOwn(scripts, role));
    if (unknown !== undefined)
      throw modelInputError(`there is no role '${unknown}'`, "Name a family");
    requireServable(
      options.server ?? [],
      Object.keys(scripts).filter((role) => !Object.hasOwn(devices, role)),
    );
    this.server = options.server;
    this.#options = options;
    this.timeouts = timeouts;
    this.participants = Object.fromEntries(
      Object.keys(scripts).map((role) => {
        const count = Object.hasOwn(devices, role) ? devices[role] : undefined;
        return [role, count === undefined ? role : memberNames(role, count)] as const;
      }),
    );
    this.players = Object.entries(scripts).flatMap(([role, script]) =>
      membersOf(this.participants, role).map((name) => ({ name, script: this.bounded(script) })),
    );
    this.families = Object.keys(devices).map((role) => membersOf(this.participants, role));
    this.#tracked = trackedLabelsIn(Object.values(scripts), (...step) => this.meaning(...step));
    const nodes = withCalled(Object.values(scripts)).flatMap(({ steps }) => allNodes(steps));
    this.#pinned = new Set(nodes.flatMap((node) => ("pins" in node ? [node.pins] : [])));
    this.#undoable = new Set(
      withCalled(Object.values(scripts)).flatMap(({ protocol, steps }) =>
        allNodes(steps).flatMap((node) => ("undo" in node ? `${protocol}: ${node.label}` : [])),
      ),
    );
  }

  meaning(protocol: string, label: string): StepMeaning {
    return this.#options.meaning?.(protocol, label) ?? {};
  }

  /** Checks whether a role takes part in a step of `protocol`, which may be a called protocol. */
  performs(protocol: string, role: string, label: string): boolean {
    return this.#scriptsOf(protocol)
      .filter((script) => script.role === role)
      .some(({ steps }) => allNodes(steps).some((node) => node.label === label));
  }

  /**
   * Checks whether every role that takes part in a step has the loop around it. A role that acts
   * only after the last iteration does not, and so no role may read the iteration there (AURA1808).
   */
  sharesLoop(protocol: string, label: string, loop: string): boolean {
    return this.#scriptsOf(protocol)
      .map(({ steps }) => allNodes(steps).map((node) => node.label))
      .every((labels) => labels.includes(loop) || !labels.includes(label));
  }

  hasUndo(protocol: string, label: string): boolean {
    return this.#undoable.has(`${protocol}: ${label}`);
  }

  /**
   * Checks whether the model keeps this step's value, because the result or a shared decision
   * depends on it.
   */
  isTracked(label: string): boolean {
    return this.#tracked.has(label);
  }

  /**
   * Checks whether a later step pins this collect, that is, broadcasts which contributions count.
   * That step depends on whether the collect reached its quorum.
   */
  isPinned(label: string): boolean {
    return this.#pinned.has(label);
  }

  /**
   * Returns the script with bounded loops, and without the durations and quorums that only a real
   * session can compute.
   */
  bounded(script: Script): Script {
    const known = this.#boundedScripts.get(script);
    if (known !== undefined) return known;
    const recursions = script.recursions?.map((each) => limitIterations(each, this.#turns));
    const steps = withoutComputedAmounts(script.steps, this.#turns);
    const cut = Object.freeze({ ...script, steps, ...(recursions && { recursions }) });
    this.#boundedScripts.set(script, cut);
    return cut;
  }

  /**
   * Returns the numeric params that the script's quorums and loop bounds refer to. Unless the
   * options give a value, a quorum is a majority, a veto needs one member, and a loop runs `turns`
   * times.
   * @throws ProtocolError `InvalidInput` if a quorum is below 1 or exceeds its family
   */
  paramsOf(
    { steps, recursions = [] }: Script,
    participants: Participants,
  ): Readonly<Record<string, number>> {
    const named = allNodes(steps).flatMap((node): readonly (readonly [string, number])[] => {
      switch (node.instruction) {
        case "AwaitThreshold": {
          const half = Math.floor(membersOf(participants, node.from).length / 2);
          return typeof node.atLeast === "string" ? [[node.atLeast, half + 1]] : [];
        }
        case "RunSubProtocol": {
          const half = Math.floor(membersOf(participants, node.each ?? "").length / 2);
          return typeof node.atLeast === "string" ? [[node.atLeast, half + 1]] : [];
        }
        case "WaitEpochs":
          return typeof node.atLeast === "string" ? [[node.atLeast, 1]] : [];
        default:
          return [];
      }
    });
    const turns = recursions.flatMap(({ atMost }) =>
      typeof atMost === "string" ? [[atMost, this.#turns] as const] : [],
    );
    const params = { ...Object.fromEntries([...named, ...turns]), ...this.#options.params };
    for (const node of allNodes(steps)) {
      if (node.instruction !== "AwaitThreshold" && node.instruction !== "RunSubProtocol") continue;
      if (node.atLeast === undefined || node.atLeast === "all") continue;
      const count =
        typeof node.atLeast === "string" ? (params[node.atLeast] ?? 0) : Number(node.atLeast);
      const { length } = membersOf(participants, "from" in node ? node.from : (node.each ?? ""));
      if (count >= 1 && count <= length) continue;
      const what = `'${node.label}' waits for ${count} of ${length} devices`;
      throw modelInputError(what, "Raise --devices, or lower the quorum with --param");
    }
    return params;
  }

  /** Returns the scripts of `protocol`, which may be a called protocol. */
  #scriptsOf(protocol: string): readonly Script[] {
    const all = withCalled(this.players.map(({ script }) => script));
    return all.filter((script) => script.protocol === protocol);
  }

  get #turns(): number {
    return this.#options.turns ?? 2;
  }
}

export function modelInputError(what: string, todo: string): ProtocolError {
  return new ProtocolError({ code: "InvalidInput", what, todo });
}

/**
 * Throws unless every role of the server is a single-device role.
 * @param singles the roles that one device plays
 */
export function requireServable(server: readonly string[], singles: readonly string[]): void {
  const wrong = server.find((role) => !singles.includes(role));
  if (wrong === undefined) return;
  throw modelInputError(
    `a server cannot play '${wrong}'`,
    `Name roles of one device: ${singles.join(", ") || "there are none"}`,
  );
}

function memberNames(role: string, count: number): readonly string[] {
  if (!Number.isSafeInteger(count) || count < 1 || count > 9) {
    throw modelInputError(
      `${count} devices for '${role}' is outside the model checker's range`,
      "Name 1 to 9",
    );
  }
  return Array.from({ length: count }, (_, index) => `${role} ${index + 1}`);
}

/**
 * Removes computed amounts from a list of steps. Durations become 0, loops are bounded, and a
 * computed quorum becomes a param named after its step.
 */
function withoutComputedAmounts(steps: ScriptBody, turns: number): ScriptBody {
  return changedBody(steps, (body) =>
    body.map((timed) => {
      const node = "delay" in timed ? { ...timed, delay: 0 } : timed;
      switch (node.instruction) {
        case "AwaitThreshold": {
          const { atLeast, label } = node;
          return { ...node, within: 0, atLeast: typeof atLeast === "function" ? label : atLeast };
        }
        case "RunSubProtocol":
          if (node.atLeast === undefined) return node;
          return {
            ...node,
            within: 0,
            atLeast: typeof node.atLeast === "function" ? node.label : node.atLeast,
          };
        case "WriteToLedger":
          return node.within === undefined ? node : { ...node, within: 0 };
        case "AwaitEvent":
        case "AwaitAbort":
          return { ...node, within: 0 };
        case "WaitEpochs":
          if (node.vetoedBy === undefined) return { ...node, epochs: 0 };
          return {
            ...node,
            epochs: 0,
            atLeast: typeof node.atLeast === "function" ? node.label : node.atLeast,
          };
        case "Loop":
          return limitIterations(node, turns);
        default:
          return node;
      }
    }),
  );
}

/** Limits a loop or recursion to `turns` iterations. */
function limitIterations<Loop extends Pick<Recursion, "atMost">>(loop: Loop, turns: number): Loop {
  const { atMost } = loop;
  if (atMost === undefined || typeof atMost === "string") return loop;
  return { ...loop, atMost: typeof atMost === "number" ? Math.min(atMost, turns) : turns };
}

/** Returns the scripts, and all scripts that they call directly or indirectly. */
export function withCalled(scripts: readonly Script[]): readonly Script[] {
  const all = new Set(scripts);
  // Iterating a Set also visits the items that are added meanwhile.
  for (const { steps } of all) {
    for (const node of allNodes(steps)) {
      if (node.instruction === "RunSubProtocol") all.add(node.script);
    }
  }
  return [...all];
}

/**
 * Returns the labels of the values that the result, a shared decision or the selection of a member
 * depends on, directly or not.
 */
function trackedLabelsIn(
  scripts: readonly Script[],
  meaning: ModelSetting["meaning"],
): ReadonlySet<string> {
  const tracked = new Set<string>();
  const nodes = withCalled(scripts).flatMap((script) =>
    allNodes(script.steps).map((node) => ({ node, protocol: script.protocol })),
  );
  const results = (steps: ScriptBody) =>
    allNodes(steps).flatMap((node) =>
      node.instruction === "Return" && node.owners === undefined ? (node.label ?? []) : [],
    );
  for (const { steps } of scripts) results(steps).forEach((label) => tracked.add(label));
  for (const { node, protocol } of nodes) {
    // Selecting a family's writer is a shared decision, so its inputs are tracked too.
    if ("agreed" in node) node.agreed.forEach((label) => tracked.add(label));
    if (node.instruction !== "Branch") continue;
    for (const label of meaning(protocol, node.label).from ?? []) tracked.add(label);
  }
  // A shared decision in a loop can also read the previous iteration's agreed values, through
  // `last`, so track those too.
  const isShared = (node: ScriptNode): boolean =>
    "agreed" in node || (node.instruction === "Branch" && "given" in node);
  const shared = new Set(nodes.flatMap(({ node }) => (isShared(node) ? [node.label] : [])));
  for (const { steps, agreed = [] } of withCalled(scripts).flatMap(
    ({ recursions = [] }) => recursions,
  ))
    if (steps.some((label) => shared.has(label))) agreed.forEach((label) => tracked.add(label));
  for (const label of tracked) {
    for (const { node, protocol } of nodes) {
      if (node.label !== label) continue;
      if (node.instruction === "RunSubProtocol") {
        results(node.script.steps).forEach((each) => tracked.add(each));
      }
      if (node.instruction === "Compute") {
        for (const each of meaning(protocol, label).from ?? []) tracked.add(each);
      }
    }
  }
  return tracked;
}
