/** Finds roles that act while another role still sleeps for vetoes. A veto cannot take their step back. */
import { allSteps, isEventStep, ownerOf, receiversOf, rolesAt } from "../dsl/global.ts";
import type { Callee, GlobalStep, Steps } from "../dsl/global.ts";
import type { Risk } from "./risks.ts";

/** For each role that has not heard of its end, the label of a `wait` with vetoes. */
type Unaware = ReadonlyMap<string, string>;

type Step = GlobalStep<unknown>;

export function vetoRisks(global: Callee): readonly Risk[] {
  const walk = new VetoWalk(global);
  walk.sequence(global.steps, new Map());
  return [...walk.early].map(([step, { role, wait }]) => ({
    code: "AURA1630",
    step,
    what: `'${role}' can act while another role still waits for vetoes in '${wait}'`,
    todo: `Make that wait at: everyone, or let the role that waits send '${role}' a message after it`,
  }));
}

class VetoWalk {
  /** The first step in which each unaware role acts. */
  readonly early = new Map<Step, { readonly role: string; readonly wait: string }>();
  readonly #roles: readonly string[];
  readonly #agains = new Map<string, Unaware>();

  constructor({ roles }: Callee) {
    this.#roles = Object.keys(roles);
  }

  sequence(steps: Steps<unknown>, unaware: Unaware): Unaware {
    return steps.reduce((now, step) => this.#after(step, now), unaware);
  }

  #after(step: Step, before: Unaware): Unaware {
    if (isEventStep(step)) return without(this.#act(step, before), receiversOf(step, this.#roles));
    if ("callee" in step) return this.#call(step, before);
    switch (step.verb) {
      case "wait": {
        if (step.vetoedBy === undefined) return before;
        const all = new Map(this.#roles.map((role) => [role, step.label]));
        return without(all, rolesAt(step.at, this.#roles));
      }
      case "local":
        return this.#act(step, before);
      case "choice": {
        const decided = this.#act(step, before);
        return union(step.branches.map(({ steps }) => this.sequence(steps, decided)));
      }
      case "rec": {
        const end = this.sequence(step.steps, before);
        const again = union([before, this.#agains.get(step.label) ?? before]);
        return again.size === before.size ? end : this.#after(step, again);
      }
      case "again":
        this.#agains.set(step.label, union([before, this.#agains.get(step.label) ?? before]));
        return new Map();
      case "parallel": {
        const ends = step.blocks.map(({ steps }) => this.sequence(steps, before));
        // A role has heard of an earlier wait's end if it has in any block.
        const told = [...before.keys()].filter((role) => ends.some((end) => !end.has(role)));
        return without(union(ends), told);
      }
      case "check":
        return before;
      case "abort":
        return new Map();
    }
  }

  #act(step: Step, unaware: Unaware, role = ownerOf(step) ?? ""): Unaware {
    const wait = unaware.get(role);
    if (wait !== undefined) this.early.set(step, { role, wait });
    return without(unaware, [role]);
  }

  /** What a callee does during its own waits is reported where it is declared. */
  #call(step: Extract<Step, { readonly callee: Callee }>, before: Unaware): Unaware {
    const { callee, roles } = step;
    const players = Object.entries(roles);
    const entering = players.flatMap(([name, role]) => {
      const wait = before.get(role);
      return wait === undefined ? [] : [[name, wait] as const];
    });
    const inner = new VetoWalk(callee);
    const end = inner.sequence(callee.steps, new Map(entering));
    const early = [...inner.early.values()].find(
      ({ role, wait }) => before.get(roles[role] ?? "") === wait,
    );
    if (early !== undefined) this.#act(step, before, roles[early.role]);
    const own = vetoWaitIn(callee);
    const outside = own === undefined ? before : new Map(this.#roles.map((role) => [role, own]));
    const inside = new Map([...end].map(([name, wait]) => [roles[name] ?? "", wait]));
    return union([without(outside, Object.values(roles)), inside]);
  }
}

function vetoWaitIn({ steps }: Callee): string | undefined {
  return allSteps(steps).flatMap((step) => {
    if ("callee" in step) return vetoWaitIn(step.callee) ?? [];
    return step.verb === "wait" && step.vetoedBy !== undefined ? step.label : [];
  })[0];
}

function without(unaware: Unaware, roles: readonly string[]): Unaware {
  return new Map([...unaware].filter(([role]) => !roles.includes(role)));
}

function union(all: readonly Unaware[]): Unaware {
  return new Map(all.flatMap((each) => [...each]));
}
