/**
 * What is known where: by whom, whether it is the same on all devices, and whether it is there on
 * every path. What only some branches make known may be missing after the choice.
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

/** One value that is known. */
interface KnownFact {
  readonly audience: readonly string[];
  /** Devices may hold different values. */
  readonly view: boolean;
  /** Learned in a branch of an earlier choice. */
  readonly inBranch: boolean;
  /** Some branch does not make it known. */
  readonly optional: boolean;
  /** What the members of a family wrote. */
  readonly collected: boolean;
}

/** What is known, by label. */
export type KnownFacts = ReadonlyMap<string, KnownFact>;

export interface KnownWhere<Code> {
  /** What the steps before each step made known. */
  readonly before: ReadonlyMap<GlobalStep<Code>, KnownFacts>;
  /** What is known once each step is done. */
  readonly after: ReadonlyMap<GlobalStep<Code>, KnownFacts>;
  readonly atEnd: KnownFacts;
  /** For each look: labels of the events that can be on the ledger by then. */
  readonly written: ReadonlyMap<GlobalStep<Code>, ReadonlySet<string>>;
}

export function knowledgeIn<Code>(
  global: Pick<GlobalType<Code>, "roles" | "steps">,
): KnownWhere<Code> {
  const walk = new KnowledgeWalk(global);
  const atEnd = walk.sequence(global.steps, new Map(), new Set());
  return { before: walk.before, after: walk.after, atEnd, written: walk.written };
}

/** Labels of what all of `roles` know. */
export function knownTo(roles: readonly string[], known: KnownFacts): readonly string[] {
  return [...known].flatMap(([label, { audience }]) =>
    roles.every((role) => audience.includes(role)) ? [label] : [],
  );
}

/** Labels of what all of `roles` know, and hold alike. */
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
   * @param known what the steps before made known
   * @param written labels of the events that can be on the ledger before the first of `steps`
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
        // What a later step of the body wrote is there in the next turn.
        addEvents(step.steps, written);
        return this.sequence(step.steps, facts, written);
      case "parallel": {
        if (step.first !== undefined) return this.#afterChoice(step, facts, written);
        // The blocks run side by side, so each may find what the others write.
        for (const block of step.blocks) addEvents(block.steps, written);
        const each = step.blocks.map((block) => this.sequence(block.steps, facts, written));
        return new Map(each.flatMap((block) => [...block]));
      }
      default:
        return new Map(facts).set(step.label, this.#factOf(step));
    }
  }

  #afterChoice(step: GlobalStep<Code>, facts: KnownFacts, written: Set<string>): KnownFacts {
    const before = new Set(written);
    const after = new Map(facts);
    const goingOn = partsOf(step).filter(({ steps }) => steps.every(goesOn));
    const ends: KnownFacts[] = [];
    for (const branch of partsOf(step)) {
      const own = new Set(before);
      const known = this.sequence(branch.steps, facts, own);
      for (const label of own) written.add(label);
      // What follows the choice follows a branch that goes on: that one, where there is no other.
      if (!goingOn.includes(branch)) continue;
      ends.push(known);
      for (const [label, fact] of known) {
        if (goingOn.length === 1) after.set(label, fact);
        else if (!facts.has(label)) after.set(label, inEither(after.get(label), fact));
      }
    }
    for (const [label, fact] of after) {
      if (ends.some((known) => !known.has(label))) after.set(label, { ...fact, optional: true });
    }
    return after;
  }

  #factOf(
    step: Exclude<
      GlobalStep<Code>,
      { verb: "wait" | "choice" | "rec" | "again" | "parallel" | "abort" }
    >,
  ): KnownFact {
    const view = canBeMissing(step);
    const plain = { view, inBranch: false, optional: false, collected: false };
    switch (step.verb) {
      case "local":
        // What each of a family computes for itself is its own; all else is one value.
        return {
          ...plain,
          audience: rolesAt(step.at, this.#roles),
          view: this.#kinds[step.at] === "many",
        };
      case "check":
        return { ...plain, audience: [step.at], view: true };
      case "call":
      case "acquire":
      case "release":
        if ("each" in step) return { ...plain, audience: collectorsOf(step), view: true };
        return {
          ...plain,
          audience: step.callee.result === undefined ? [] : Object.values(step.roles),
        };
      default:
        return { ...plain, ...this.#learnedFrom(step) };
    }
  }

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
        // Each member of a family is told something of its own.
        if (this.#kinds[step.to] === "many") return { audience, view: true };
        // Of a family, one member sent it, and the others know nothing of it.
        return { audience: step.only === undefined ? [step.by, step.to] : [step.to] };
      case "distribute":
        return { audience, view: true };
    }
  }
}

/** What is known of a label after branches that may each have made it known. */
function inEither(earlier: KnownFact | undefined, fact: KnownFact): KnownFact {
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
