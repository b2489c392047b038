/**
 * Finds roles that can act while another role is still waiting for vetoes or for a date
 * (AURA1630, AURA1634). A `wait` step sleeps until a date (`until`), or for a period in which a
 * role may abort the session (`vetoedBy`). It delays only the roles that run it. Any other role is
 * "unaware" that it has ended until a message reaches it, and may act too early.
 *
 * For example, a chair waits for vetoes, and in the next step a clerk pays. The clerk has no part
 * in the wait, so it pays at once, while a veto is still possible.
 */
import { allSteps, isEventStep, ownerOf, receiversOf, rolesAt } from "../../dsl/model/global.ts";
import type { Callee, GlobalStep, Steps, Wait } from "../../dsl/model/global.ts";
import { isRace, rolesIn } from "../../dsl/model/races.ts";
import { dateText } from "./late-interrupts.ts";
import type { Risk } from "./risks.ts";
import { isCode } from "../read/option-text.ts";

/** A `wait` that, as far as some role knows, may still be running. */
interface OpenWait {
  /** The label of the `wait`. */
  readonly wait: string;
  /**
   * The label of a later optional message to the role. The role continues without it after a
   * timeout or a veto, so it does not signal the wait's end.
   */
  readonly optional?: string;
  /**
   * Set if the wait is in another block of a `parallel` step, so that no message can signal its
   * end.
   */
  readonly isParallel?: true;
}

/** The roles that do not yet know that a wait has ended, each with that wait. */
type Unaware = ReadonlyMap<string, OpenWait>;

type Step = GlobalStep<unknown>;

/** The option that selects which `wait` steps a walk tracks. */
type WaitOption = "vetoedBy" | "until";

export function earlyDateRisks(global: Callee): readonly Risk[] {
  const walk = new WaitAnalysis(Object.keys(global.roles), "until");
  walk.sequence(global.steps, new Map());
  return [...walk.early].map(([step, { role, ...open }]) => ({
    code: "AURA1634",
    step,
    what: `'${role}' can act before the date of '${open.wait}', since only another role waits for it`,
    todo: adviceFor(role, open),
  }));
}

export function vetoRisks(global: Callee): readonly Risk[] {
  const walk = new WaitAnalysis(Object.keys(global.roles), "vetoedBy");
  walk.sequence(global.steps, new Map());
  return [...walk.early].map(([step, { role, ...open }]) => ({
    code: "AURA1630",
    step,
    what: `'${role}' can act while ${open.isParallel ? "a parallel block" : "another role"} still waits for vetoes in '${open.wait}'`,
    todo: adviceFor(role, open),
  }));
}

function adviceFor(role: string, { optional, isParallel }: OpenWait): string {
  if (isParallel) return "Move this step after that wait, and make the wait at: everyone";
  return optional === undefined
    ? `Make that wait at: everyone, or let the role that waits send '${role}' a message after it`
    : `Make '${optional}' a required message, or let '${role}' decide by it in a choice`;
}

/**
 * A data-flow analysis that follows the steps in order, tracks the roles that are unaware that a
 * `wait` has ended, and collects in `early` the steps in which one of them acts.
 */
class WaitAnalysis {
  /**
   * The violations found: each role's first step in which it acts without knowing that another
   * role's `wait` has ended.
   */
  readonly early = new Map<Step, OpenWait & { readonly role: string }>();
  readonly #roles: readonly string[];
  readonly #option: WaitOption;
  /**
   * The roles that are unaware of a `wait`'s end at a loop's `again` steps, by the loop's label.
   * The loop is analysed again until that set stops growing.
   */
  readonly #unawareAtAgain = new Map<string, Unaware>();
  /** The waits until a date that the analysis has passed, by label. */
  readonly #dates = new Map<
    string,
    { readonly date: string; readonly sleepers: readonly string[] }
  >();

  constructor(roles: readonly string[], option: WaitOption) {
    this.#roles = roles;
    this.#option = option;
  }

  /**
   * Analyses `steps`, given the roles that are unaware of a `wait`'s end before them, and returns
   * those that are unaware afterwards.
   */
  sequence(steps: Steps<unknown>, unaware: Unaware): Unaware {
    return steps.reduce((now, step) => this.#after(step, now), unaware);
  }

  /**
   * Returns the roles that are unaware after `step`, and records the step if an unaware role
   * performs it.
   * A required message informs its receivers. An optional one does so only for a date, because its
   * deadline allows for earlier dates. After a veto, its receiver would just time out and continue.
   */
  #after(step: Step, before: Unaware): Unaware {
    if (isEventStep(step)) {
      const sent = this.#recordIfEarly(step, before);
      const receivers = receiversOf(step, this.#roles);
      // An optional message signals that a date has come, but not that nobody has vetoed.
      if (step.onTimeout === undefined || this.#option === "until") return without(sent, receivers);
      return new Map(
        [...sent].map(([role, open]) => [
          role,
          receivers.includes(role) ? { ...open, optional: step.label } : open,
        ]),
      );
    }
    if ("callee" in step) return this.#afterCall(step, before);
    switch (step.verb) {
      case "wait":
        return step[this.#option] === undefined ? before : this.#afterWait(step);
      case "local":
        return this.#recordIfEarly(step, before);
      case "choice": {
        // A decider that has waited for an optional message may base its decision on it, so it
        // counts as informed.
        const informed = rolesAt(step.by, this.#roles).filter(
          (role) => before.get(role)?.optional !== undefined,
        );
        const decided = this.#recordIfEarly(step, without(before, informed));
        return union(step.branches.map(({ steps }) => this.sequence(steps, decided)));
      }
      case "rec": {
        const end = this.sequence(step.steps, before);
        const again = union([before, this.#unawareAtAgain.get(step.label) ?? before]);
        return again.size === before.size ? end : this.#after(step, again);
      }
      case "again":
        this.#unawareAtAgain.set(
          step.label,
          union([before, this.#unawareAtAgain.get(step.label) ?? before]),
        );
        return new Map();
      case "parallel": {
        const ends = step.blocks.map(({ steps }) => this.sequence(steps, before));
        // Only one block of a race counts, so a step may deliberately cut short a wait in another
        // block.
        if (isRace(step)) {
          // The record of the race's winner tells the race's roles that a date has come.
          const arbiterKnowsDate = this.#option === "until" && !union(ends).has(step.first);
          return without(union(ends), arbiterKnowsDate ? rolesIn(step, this.#roles) : []);
        }
        // Only vetoes are checked across blocks. A step in parallel with a date is meant to run
        // before that date.
        for (const block of this.#option === "vetoedBy" ? step.blocks : []) {
          const others = step.blocks.flatMap((other) => (other === block ? [] : other.steps));
          this.#checkParallelBlock(block.steps, firstWaitLabel({ steps: others }, this.#option));
        }
        // A role knows that an earlier wait has ended if it learns so in any block.
        const informedInSomeBlock = [...before.keys()].filter((role) =>
          ends.some((end) => !end.has(role)),
        );
        return without(union(ends), informedInSomeBlock);
      }
      case "check":
        return before;
      case "abort":
        return new Map();
    }
  }

  #afterWait({ label, at, until }: Wait<unknown>): Unaware {
    const sleepers = rolesAt(at, this.#roles);
    if (this.#option === "until") this.#dates.set(label, { date: dateText(until), sleepers });
    return without(new Map(this.#roles.map((role) => [role, { wait: label }])), sleepers);
  }

  /**
   * Reports the steps of `block` that run in parallel with `wait`. A role runs its blocks
   * concurrently, so even the waiting role can act early.
   */
  #checkParallelBlock(block: Steps<unknown>, wait: string | undefined): void {
    if (wait === undefined) return;
    const walk = new WaitAnalysis(this.#roles, this.#option);
    walk.sequence(block, new Map(this.#roles.map((role) => [role, { wait, isParallel: true }])));
    for (const [step, open] of walk.early) if (open.isParallel) this.early.set(step, open);
  }

  /**
   * Records `step` as early if `role` is unaware that a `wait` has ended, unless the step's code
   * mentions the optional message that would inform the role, and so presumably checks for it.
   * Returns `unaware` without the role, so that it is reported once.
   */
  #recordIfEarly(step: Step, unaware: Unaware, role = ownerOf(step) ?? ""): Unaware {
    const open = unaware.get(role);
    if (open !== undefined && !mentions(step, open.optional) && !this.#hasSlept(role, open.wait))
      this.early.set(step, { ...open, role });
    return without(unaware, [role]);
  }

  /** Returns whether `role` has had a wait of its own until the date of `wait`. */
  #hasSlept(role: string, wait: string): boolean {
    const wanted = this.#dates.get(wait)?.date;
    return [...this.#dates.values()].some(
      ({ date, sleepers }) => date === wanted && sleepers.includes(role),
    );
  }

  /**
   * Tracks which roles are unaware of a `wait`'s end, into and out of a call. Steps that run during
   * the callee's own waits are reported where the callee is declared.
   */
  #afterCall(step: Extract<Step, { readonly callee: Callee }>, before: Unaware): Unaware {
    const { callee, roles } = step;
    const players = Object.entries(roles);
    const entering = players.flatMap(([name, role]) => {
      const open = before.get(role);
      return open === undefined ? [] : [[name, open] as const];
    });
    const inner = new WaitAnalysis(Object.keys(callee.roles), this.#option);
    const end = inner.sequence(callee.steps, new Map(entering));
    // Report the call itself if one of its steps is early for a wait that began before the call.
    const early = [...inner.early.values()].find(
      ({ role, wait }) => before.get(roles[role] ?? "")?.wait === wait,
    );
    if (early !== undefined) this.#recordIfEarly(step, before, roles[early.role]);
    // If the callee has a wait of its own, the roles outside the call are unaware of its end. The
    // roles inside it continue with their state at the callee's end.
    const own = firstWaitLabel(callee, this.#option);
    const outside =
      own === undefined ? before : new Map(this.#roles.map((role) => [role, { wait: own }]));
    const inside = new Map([...end].map(([name, open]) => [roles[name] ?? "", open]));
    return union([without(outside, Object.values(roles)), inside]);
  }
}

/** Returns whether the step's inline code mentions `label`. */
function mentions(step: Step, label: string | undefined): boolean {
  return (
    label !== undefined &&
    Object.values(step).some(
      (option) => isCode(option) && option.text.split(/[^\w$]+/).includes(label),
    )
  );
}

function firstWaitLabel({ steps }: Pick<Callee, "steps">, option: WaitOption): string | undefined {
  return allSteps(steps).flatMap((step) => {
    if ("callee" in step) return firstWaitLabel(step.callee, option) ?? [];
    return step.verb === "wait" && step[option] !== undefined ? step.label : [];
  })[0];
}

function without(unaware: Unaware, roles: readonly string[]): Unaware {
  return new Map([...unaware].filter(([role]) => !roles.includes(role)));
}

function union(all: readonly Unaware[]): Unaware {
  return new Map(all.flatMap((each) => [...each]));
}
