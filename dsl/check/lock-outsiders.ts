/**
 * Checks that no role acts in a critical section before it knows that the lock is held (AURA1515).
 * A role outside an `acquire` skips that step, so only a later message can tell it.
 */
import { isEventStep, receiversOf } from "../model/global.ts";
import type { Acquire, Call, GlobalStep, GlobalType, Release, Steps } from "../model/global.ts";
import { everyone } from "../model/role.ts";
import { problemAt } from "./problem.ts";
import type { Problem } from "./problem.ts";

/**
 * A role that took no part in acquiring `lock`, and has not yet received a message that implies it
 * is held.
 */
interface Outsider {
  readonly role: string;
  readonly lock: string;
}

type Outsiders = readonly Outsider[];

export function checkLockOutsiders<Code>(global: GlobalType<Code>): readonly Problem<Code>[] {
  const walk = new OutsiderWalk<Code>(Object.keys(global.roles), true);
  walk.sequence(global.steps, []);
  return [...walk.early].map(([step, { role, lock }]) =>
    problemAt(step, {
      code: "AURA1515",
      what: `'${role}' takes no part in acquiring the lock '${lock}', so it can act in '${step.label}' before the lock is held`,
      todo: `Send '${role}' a message after the acquire, or move the step out of the critical section`,
      role,
    }),
  );
}

/**
 * Follows the steps in order, tracks each held lock's outsiders (the roles that do not yet know
 * that it is held), and collects in `early` the steps in which one of them acts.
 */
class OutsiderWalk<Code> {
  /**
   * The violations found: each step in which a role acts in a critical section before it knows that
   * the lock is held.
   */
  readonly early = new Map<GlobalStep<Code>, Outsider>();
  readonly #roles: readonly string[];
  /** False in a callee, whose own locks are checked where it is declared. */
  readonly #isRoot: boolean;
  /**
   * The roles that do not know that a lock is held at the `again` steps of each enclosing loop, by
   * the loop's label.
   */
  readonly #agains = new Map<string, Outsiders>();

  constructor(roles: readonly string[], isRoot: boolean) {
    this.#roles = roles;
    this.#isRoot = isRoot;
  }

  /**
   * Returns the outsiders (roles that do not know that a lock is held) that remain after `steps`,
   * given those before.
   */
  sequence(steps: Steps<Code>, outsiders: Outsiders): Outsiders {
    return steps.reduce((now, step) => this.#after(step, now), outsiders);
  }

  /**
   * Returns the outsiders, the roles that do not yet know that a lock is held, after one step. The
   * receivers of a required message stop being outsiders, since its sender either knows or has just
   * been reported.
   */
  #after(step: GlobalStep<Code>, before: Outsiders): Outsiders {
    if (isEventStep(step)) {
      const after = this.#recordIfEarly(step, step.by, before);
      // A receiver that can time out, or that is not the selected member, continues without the
      // message.
      if (step.onTimeout !== undefined || "toOnly" in step) return after;
      return after.filter(({ role }) => !receiversOf(step, this.#roles).includes(role));
    }
    switch (step.verb) {
      case "local":
        return step.at === everyone ? before : this.#recordIfEarly(step, step.at, before);
      case "choice": {
        const decided = this.#recordIfEarly(step, step.by, before);
        return distinct(step.branches.flatMap(({ steps }) => this.sequence(steps, decided)));
      }
      case "rec": {
        const end = this.sequence(step.steps, before);
        const added = this.#agains.get(step.label)?.filter((each) => !has(before, each)) ?? [];
        this.#agains.delete(step.label);
        // If an iteration leaves more roles unaware that a lock is held, walk the loop again with
        // them.
        return added.length === 0 ? end : this.#after(step, distinct([...before, ...added]));
      }
      case "again":
        this.#agains.set(step.label, [...(this.#agains.get(step.label) ?? []), ...before]);
        return [];
      case "parallel": {
        const ends = step.blocks.map(({ steps }) => this.sequence(steps, before));
        // Any one block can win a race, so a role that is unaware of the lock after any block stays
        // so.
        if (step.first !== undefined) return distinct(ends.flat());
        // All blocks run, so a role that did not know that the lock is held stays an outsider only
        // if no block informs it.
        const remains = (each: Outsider): boolean => ends.every((end) => has(end, each));
        return distinct(ends.flat().filter((each) => !before.includes(each) || remains(each)));
      }
      case "call":
        return this.#afterCall(step, before);
      case "acquire":
      case "release":
        return this.#afterLockStep(step, before);
      case "abort":
        return [];
      case "wait":
      case "check":
        return before;
    }
  }

  /**
   * Records a violation if `actor` is an outsider, a role that does not know yet that the lock is
   * held. Removes it from `outsiders`, so that it is reported once.
   */
  #recordIfEarly(step: GlobalStep<Code>, actor: string, outsiders: Outsiders): Outsiders {
    const early = outsiders.find(({ role }) => role === actor);
    if (early !== undefined) this.early.set(step, early);
    return outsiders.filter(({ role }) => role !== actor);
  }

  /**
   * Returns the outsiders, the roles that do not know that a lock is held, after a step. An
   * `acquire` adds the roles that take no part in it, and a `release` removes those of its lock.
   */
  #afterLockStep(step: Acquire<Code> | Release<Code>, before: Outsiders): Outsiders {
    const players = Object.values(step.roles);
    if (step.verb === "release") return before.filter(({ lock }) => lock !== step.lock);
    // Acquiring a second lock synchronizes the roles that take part. If one of them knows that an
    // earlier lock is held, they all know it afterwards.
    const after = before.filter(
      ({ role, lock }) =>
        !players.includes(role) || players.every((each) => has(before, { role: each, lock })),
    );
    const others = this.#isRoot ? this.#roles.filter((role) => !players.includes(role)) : [];
    return [...after, ...others.map((role) => ({ role, lock: step.lock }))];
  }

  /**
   * Follows the outsiders (roles that do not know yet that a lock is held) into a callee, and
   * reports at the call if one acts there. A call that the session can continue without (`onAbort`,
   * `each`) informs nobody.
   */
  #afterCall(step: Call<Code>, before: Outsiders): Outsiders {
    const inCallee = ({ role, lock }: Outsider): Outsiders =>
      Object.keys(step.roles).flatMap((name) =>
        step.roles[name] === role ? [{ role: name, lock }] : [],
      );
    const entering = before.flatMap(inCallee);
    if (entering.length === 0) return before;
    const inner = new OutsiderWalk<unknown>(Object.keys(step.callee.roles), false);
    const end = inner.sequence(step.callee.steps, entering);
    const [early] = inner.early.values();
    if (early !== undefined) return this.#recordIfEarly(step, step.roles[early.role] ?? "", before);
    if ((step.onAbort ?? step.each) !== undefined) return before;
    return before.filter((each) => inCallee(each).every((inside) => has(end, inside)));
  }
}

function has(outsiders: Outsiders, { role, lock }: Outsider): boolean {
  return outsiders.some((each) => each.role === role && each.lock === lock);
}

function distinct(outsiders: Outsiders): Outsiders {
  return outsiders.filter((each, index) => !has(outsiders.slice(0, index), each));
}
