/**
 * A data-flow analysis over a global type. For each step it computes the values that are available,
 * the roles that know each value, whether devices agree on it, and whether it is defined on every
 * path.
 */
import {
  allSteps,
  canBeMissing,
  collectorsOf,
  goesOn,
  isEventStep,
  partsOf,
  receiversOf,
  rolesAt,
} from "./global.ts";
import type { EventStep, GlobalStep, GlobalType, Steps } from "./global.ts";

/**
 * The result of the data-flow analysis for one label's value: who knows it, whether devices agree
 * on it, and whether it is always defined.
 */
interface KnownFact {
  /** The roles that know the value. */
  readonly audience: readonly string[];
  /** True if devices may hold different values. */
  readonly view: boolean;
  /** True if the value was defined in a branch of an earlier choice. */
  readonly inBranch: boolean;
  /** True if some branch does not define the value. */
  readonly optional: boolean;
  /** True if the value is a list of contributions from a family's members. */
  readonly collected: boolean;
}

/** The values available at one point in a choreography, by label. */
export type KnownFacts = ReadonlyMap<string, KnownFact>;

/** The result of the analysis of a whole choreography. */
export interface KnownWhere<Code> {
  /** The values available before each step. */
  readonly before: ReadonlyMap<GlobalStep<Code>, KnownFacts>;
  /** The values available after each step. */
  readonly after: ReadonlyMap<GlobalStep<Code>, KnownFacts>;
  /** The values available at `returns`. */
  readonly atEnd: KnownFacts;
  /** For each `check` step, the labels of the events that can be on the ledger when it runs. */
  readonly written: ReadonlyMap<GlobalStep<Code>, ReadonlySet<string>>;
}

export function knowledgeIn<Code>(
  global: Pick<GlobalType<Code>, "roles" | "steps">,
): KnownWhere<Code> {
  const walk = new KnowledgeWalk(global);
  const atEnd = walk.sequence(global.steps, new Map(), new Set());
  return { before: walk.before, after: walk.after, atEnd, written: walk.written };
}

/** Returns the labels of the values that all of `roles` know. */
export function knownTo(roles: readonly string[], known: KnownFacts): readonly string[] {
  return [...known].flatMap(([label, { audience }]) =>
    roles.every((role) => audience.includes(role)) ? [label] : [],
  );
}

/**
 * Returns the labels of the values that all of `roles` know, and that are the same on every device.
 */
export function agreedBy(roles: readonly string[], known: KnownFacts): readonly string[] {
  return knownTo(roles, known).filter((label) => known.get(label)?.view === false);
}

class KnowledgeWalk<Code> {
  readonly before = new Map<GlobalStep<Code>, KnownFacts>();
  readonly after = new Map<GlobalStep<Code>, KnownFacts>();
  readonly written = new Map<GlobalStep<Code>, ReadonlySet<string>>();
  readonly #kinds: GlobalType<Code>["roles"];
  readonly #roles: readonly string[];

  constructor({ roles }: Pick<GlobalType<Code>, "roles">) {
    this.#kinds = roles;
    this.#roles = Object.keys(roles);
  }

  /**
   * Analyses `steps` in order, and returns the values available after them.
   * @param known the values available before the first step
   * @param written the labels of the events that can be on the ledger so far; the events of `steps`
   * are added to it
   */
  sequence(steps: Steps<Code>, known: KnownFacts, written: Set<string>): KnownFacts {
    let facts = known;
    for (const step of steps) {
      this.before.set(step, facts);
      if (step.verb === "check") this.written.set(step, new Set(written));
      facts = this.#after(step, facts, written);
      this.after.set(step, facts);
      if (isEventStep(step)) written.add(step.label);
    }
    return facts;
  }

  #after(step: GlobalStep<Code>, facts: KnownFacts, written: Set<string>): KnownFacts {
    switch (step.verb) {
      case "wait":
      case "again":
      case "abort":
        return facts;
      case "choice":
        return this.#afterChoice(step, facts, written);
      case "rec":
        // From the second iteration on, events of later steps in the body are already on the
        // ledger.
        addEvents(step.steps, written);
        return this.sequence(step.steps, facts, written);
      case "parallel": {
        if (step.first !== undefined) return this.#afterChoice(step, facts, written);
        // The blocks run concurrently, so each may see the others' events.
        for (const block of step.blocks) addEvents(block.steps, written);
        const each = step.blocks.map((block) => this.sequence(block.steps, facts, written));
        return new Map(each.flatMap((block) => [...block]));
      }
      default:
        return new Map(facts).set(step.label, this.#valueDefinedBy(step));
    }
  }

  /** Returns the values available after a choice or a race, of whose parts only one counts. */
  #afterChoice(step: GlobalStep<Code>, facts: KnownFacts, written: Set<string>): KnownFacts {
    const before = new Set(written);
    const after = new Map(facts);
    const continuing = partsOf(step).filter(({ steps }) => steps.every(goesOn));
    const ends: KnownFacts[] = [];
    for (const branch of partsOf(step)) {
      const writtenInBranch = new Set(before);
      const known = this.sequence(branch.steps, facts, writtenInBranch);
      for (const label of writtenInBranch) written.add(label);
      // Only branches that continue contribute values. If there is just one, its values are certain
      // to exist.
      if (!continuing.includes(branch)) continue;
      ends.push(known);
      for (const [label, fact] of known) {
        if (continuing.length === 1) after.set(label, fact);
        else if (!facts.has(label)) after.set(label, joinFacts(after.get(label), fact));
      }
    }
    for (const [label, fact] of after) {
      if (ends.some((known) => !known.has(label))) after.set(label, { ...fact, optional: true });
    }
    return after;
  }

  /**
   * Returns what is known about the value that `step` defines, such as which roles know it and
   * whether devices agree on it.
   */
  #valueDefinedBy(
    step: Exclude<
      GlobalStep<Code>,
      { verb: "wait" | "choice" | "rec" | "again" | "parallel" | "abort" }
    >,
  ): KnownFact {
    const view = canBeMissing(step);
    const defaults = { view, inBranch: false, optional: false, collected: false };
    switch (step.verb) {
      case "local":
        // Each member of a family computes its own value, so devices may differ.
        return {
          ...defaults,
          audience: rolesAt(step.at, this.#roles),
          view: this.#kinds[step.at] === "many",
        };
      case "check":
        return { ...defaults, audience: [step.at], view: true };
      case "call":
      case "acquire":
      case "release":
        return { ...defaults, ...learnedFromCall(step) };
      default:
        return { ...defaults, ...this.#learnedFrom(step) };
    }
  }

  /**
   * Returns the roles that learn the value of a message step, and whether they can disagree on it.
   */
  #learnedFrom(step: EventStep<Code>): Pick<KnownFact, "audience"> & Partial<KnownFact> {
    const audience = receiversOf(step, this.#roles);
    switch (step.verb) {
      case "broadcast":
        return {
          audience: this.#roles,
          collected: step.pins !== undefined,
          view: canBeMissing(step) && step.failover === undefined,
        };
      case "collect": {
        const view = step.atLeast !== "all" || canBeMissing(step);
        return { audience, view, collected: true };
      }
      case "send":
        // Each member of a family receives a different event.
        if (this.#kinds[step.to] === "many") {
          // A single device that sends to one selected member knows its payload.
          const isKept = step.toOnly !== undefined && this.#kinds[step.by] === "one";
          return { audience: isKept ? [step.by, step.to] : audience, view: true };
        }
        // With `only`, one member sent the event, so the sending family as a whole does not know
        // it.
        return { audience: step.only === undefined ? [step.by, step.to] : [step.to] };
      case "distribute":
        return { audience, view: true };
    }
  }
}

/**
 * Returns the roles that learn the value of a call. A private result is known only to the role that
 * plays its owner, and is a View, since each such role has its own.
 */
function learnedFromCall<Code>(
  step: Extract<GlobalStep<Code>, { verb: "call" | "acquire" | "release" }>,
): Pick<KnownFact, "audience"> & Partial<KnownFact> {
  const { result, results } = step.callee;
  const owners = Object.keys(results ?? {}).flatMap((role) => step.roles[role] ?? []);
  if ("each" in step)
    return { audience: [...new Set([...collectorsOf(step), ...owners])], view: true };
  if (results !== undefined) return { audience: owners, view: true };
  return { audience: result === undefined ? [] : Object.values(step.roles) };
}

/** Joins the analysis results that two branches have for the same label. */
function joinFacts(earlier: KnownFact | undefined, fact: KnownFact): KnownFact {
  if (earlier === undefined) return { ...fact, inBranch: true };
  return {
    audience: earlier.audience.filter((role) => fact.audience.includes(role)),
    view: earlier.view || fact.view,
    inBranch: true,
    optional: earlier.optional || fact.optional,
    collected: earlier.collected && fact.collected,
  };
}

function addEvents<Code>(steps: Steps<Code>, written: Set<string>): void {
  for (const step of allSteps(steps)) if (isEventStep(step)) written.add(step.label);
}
