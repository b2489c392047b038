/** A small world: who plays what, and what is assumed of the values that no action computes here. */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { allNodes, changedBody } from "../../dsl/projection/script.ts";
import type { Recursion, Script, ScriptBody, ScriptNode } from "../../dsl/projection/script.ts";
import type { Participants } from "../../dsl/model/role.ts";
import { membersOf } from "../event/session.ts";

/** When a wait may reach its deadline: never, at any moment, or when nothing else can happen. */
export type Timeouts = "none" | "any" | "late";

/** What a choreography says of a step and its scripts do not. */
export interface StepMeaning {
  /** Every device computes or decides this alike, from these facts; where absent, each for itself. */
  readonly from?: readonly string[];
  /** Names the function of `only`. Steps with the same one select the same member from the same values. */
  readonly selector?: string;
  /** The branch of the one who is picked out of the collect that is `from`; the others take another. */
  readonly picks?: string;
  /** Whoever does this step holds the lock from then on; a call waits until nobody else does. */
  readonly takes?: string;
  /** Whoever has done this step no longer holds the lock. */
  readonly gives?: string;
}

export interface SmallWorld {
  /** How many devices play each family. Any other role is played by one. */
  readonly devices: Readonly<Record<string, number>>;
  /** Numeric parameters by name; a quorum without one is more than half of its family. */
  readonly params?: Readonly<Record<string, number>>;
  readonly timeouts: Timeouts;
  /** Most turns of a loop, where it may take more. */
  readonly turns?: number;
  /** The roles that a server plays, as with `serve`. Their end then decides what is undone. Empty for a server without a role. */
  readonly server?: readonly string[] | undefined;
  readonly meaning?: (protocol: string, label: string) => StepMeaning | undefined;
}

/** One device of a world, in its one role. */
export interface Player {
  readonly name: string;
  readonly script: Script;
}

export class WorldSetting {
  readonly participants: Participants;
  readonly players: readonly Player[];
  /** Names of the devices of each family: they are alike. */
  readonly families: readonly (readonly string[])[];
  readonly timeouts: Timeouts;
  readonly server: SmallWorld["server"];
  /** Facts that the result, or what all decide alike, is made from. Of others no value is kept. */
  readonly #tracked: ReadonlySet<string>;
  readonly #pinned: ReadonlySet<string | undefined>;
  readonly #undoable: ReadonlySet<string>;
  readonly #options: SmallWorld;
  readonly #cut = new Map<Script, Script>();

  constructor(scripts: Readonly<Record<string, Script>>, options: SmallWorld) {
    const { devices, timeouts } = options;
    const unknown = Object.keys(devices).find((role) => !Object.hasOwn(scripts, role));
    if (unknown !== undefined) throw badWorld(`there is no role '${unknown}'`, "Name a family");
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
        return [role, count === undefined ? role : namesOf(role, count)] as const;
      }),
    );
    this.players = Object.entries(scripts).flatMap(([role, script]) =>
      membersOf(this.participants, role).map((name) => ({ name, script: this.bounded(script) })),
    );
    this.families = Object.keys(devices).map((role) => membersOf(this.participants, role));
    this.#tracked = trackedIn(Object.values(scripts), (...step) => this.meaning(...step));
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

  /** Whether a role of the protocol, or of one that it calls, takes part in the step. */
  performs(protocol: string, role: string, label: string): boolean {
    return withCalled(this.players.map(({ script }) => script))
      .filter((script) => script.protocol === protocol && script.role === role)
      .some(({ steps }) => allNodes(steps).some((node) => node.label === label));
  }

  hasUndo(protocol: string, label: string): boolean {
    return this.#undoable.has(`${protocol}: ${label}`);
  }

  isTracked(label: string): boolean {
    return this.#tracked.has(label);
  }

  /** Whether a pin names this collect, and so depends on whether it reached its quorum. */
  isPinned(label: string): boolean {
    return this.#pinned.has(label);
  }

  /** The script with its loops cut down, and without what only a session can say. */
  bounded(script: Script): Script {
    const known = this.#cut.get(script);
    if (known !== undefined) return known;
    const recursions = script.recursions?.map((each) => shortened(each, this.#turns));
    const steps = simplified(script.steps, this.#turns);
    const cut = Object.freeze({ ...script, steps, ...(recursions && { recursions }) });
    this.#cut.set(script, cut);
    return cut;
  }

  /** The numbers that the steps of `script` name. */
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
      throw badWorld(what, "Raise --devices, or lower the quorum with --param");
    }
    return params;
  }

  get #turns(): number {
    return this.#options.turns ?? 2;
  }
}

export function badWorld(what: string, todo: string): ProtocolError {
  return new ProtocolError({ code: "InvalidInput", what, todo });
}

/** @param singles the roles that one device plays */
export function requireServable(server: readonly string[], singles: readonly string[]): void {
  const wrong = server.find((role) => !singles.includes(role));
  if (wrong === undefined) return;
  throw badWorld(
    `a server cannot play '${wrong}'`,
    `Name roles of one device: ${singles.join(", ") || "there are none"}`,
  );
}

function namesOf(role: string, count: number): readonly string[] {
  if (!Number.isSafeInteger(count) || count < 1 || count > 9) {
    throw badWorld(
      `${count} devices for '${role}' is outside the model checker's range`,
      "Name 1 to 9",
    );
  }
  return Array.from({ length: count }, (_, index) => `${role} ${index + 1}`);
}

/**
 * A body in which no amount is a function: time has no length, a loop takes a few turns, and a quorum
 * is a parameter that is named like its step.
 */
function simplified(steps: ScriptBody, turns: number): ScriptBody {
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
          return shortened(node, turns);
        default:
          return node;
      }
    }),
  );
}

/** A loop or a recursion that takes a few turns. */
function shortened<Loop extends Pick<Recursion, "atMost">>(loop: Loop, turns: number): Loop {
  const { atMost } = loop;
  if (atMost === undefined || typeof atMost === "string") return loop;
  return { ...loop, atMost: typeof atMost === "number" ? Math.min(atMost, turns) : turns };
}

/** All scripts that `scripts` run, themselves among them. */
export function withCalled(scripts: readonly Script[]): readonly Script[] {
  const all = new Set(scripts);
  // A set is walked with what is added on the way.
  for (const { steps } of all) {
    for (const node of allNodes(steps)) {
      if (node.instruction === "RunSubProtocol") all.add(node.script);
    }
  }
  return [...all];
}

function trackedIn(
  scripts: readonly Script[],
  meaning: WorldSetting["meaning"],
): ReadonlySet<string> {
  const tracked = new Set<string>();
  const nodes = withCalled(scripts).flatMap((script) =>
    allNodes(script.steps).map((node) => ({ node, protocol: script.protocol })),
  );
  const results = (steps: ScriptBody) =>
    allNodes(steps).flatMap((node) =>
      node.instruction === "Return" && node.label !== undefined ? [node.label] : [],
    );
  for (const { steps } of scripts) results(steps).forEach((label) => tracked.add(label));
  for (const { node, protocol } of nodes) {
    // Who of a family writes is worked out alike, as a choice by everyone is.
    if ("agreed" in node) node.agreed.forEach((label) => tracked.add(label));
    if (node.instruction !== "Branch") continue;
    for (const label of meaning(protocol, node.label).from ?? []) tracked.add(label);
  }
  // A selection or a shared decision in a loop also reads the agreed values in `last`.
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
