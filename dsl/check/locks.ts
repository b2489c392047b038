/**
 * The rules of locks (C15): each lock is acquired and released once on every path, and locks are
 * always acquired in the same order, which prevents deadlock.
 */
import { allSteps } from "../model/global.ts";
import type {
  Acquire,
  Call,
  Choice,
  GlobalStep,
  Parallel,
  Rec,
  Release,
  Steps,
} from "../model/global.ts";
import { mayBeOptional } from "./commits.ts";
import { problemAt } from "./problem.ts";
import type { Fault, Part, Problem } from "./problem.ts";

export const lockRules = Object.freeze({
  AURA1506: {
    rule: "C15",
    title: "A held lock is not acquired again.",
    explanation:
      "Locks are not reentrant, so the second acquire would deadlock. Acquire it once, or release " +
      "it first, which lets another session take it in between.",
  },
  AURA1507: {
    rule: "C15",
    title: "Only a held lock is released.",
    explanation:
      "The lock was not acquired on this path, or is already released. Acquire it on every " +
      "path, and release it once.",
  },
  AURA1508: {
    rule: "C15",
    title: "A lock is released before the end.",
    explanation: "A lock that is still held blocks later sessions. Release it on every path.",
  },
  AURA1509: {
    rule: "C15",
    title: "All branches of a choice end holding the same locks.",
    explanation:
      "Later steps could not know whether to release the lock. Release it in every branch, or " +
      "once after the choice.",
  },
  AURA1510: {
    rule: "C15",
    title: "Repeating or aborting leaks no lock.",
    explanation:
      "Every iteration must start with the same locks, and nothing can release a lock after " +
      "an abort, including a callee's. Release it first. The lease covers devices that go " +
      "silent.",
  },
  AURA1511: {
    rule: "C15",
    title: "Parallel blocks do not share a lock.",
    explanation:
      "They could deadlock, or one could release a lock that the other needs. Acquire it " +
      "around the parallel, or in one block only.",
  },
  AURA1512: {
    rule: "C15",
    title: "Locks are acquired in one order.",
    explanation:
      "If one path acquires a then b and another b then a, two sessions can deadlock. Use one " +
      "order everywhere, including in callees.",
  },
  AURA1513: {
    rule: "C15",
    title: "A lock is released by the roles that acquired it.",
    explanation:
      "A role omitted from the release would keep the lock, and an added role would release a " +
      "lock that it never held. Pass the same roles to both.",
  },
  AURA1514: {
    rule: "C15",
    title: "A lock is released by its holder.",
    explanation:
      "The account ignores a release by any other device, so the lock would stay held until its " +
      "lease ends. The holder is the callee's role named holder, or else its only single-device " +
      "role. Pass the same role for it in the acquire and the release.",
  },
  AURA1515: {
    rule: "C15",
    title: "A role acts under a lock only once it knows that the lock is held.",
    explanation:
      "A role that takes no part in the acquire does not wait for it. Its next step would run " +
      "at once, even while another session holds the lock. Let it first receive a message, " +
      "without onTimeout, from a role that knows.",
  },
  AURA1516: {
    rule: "C15",
    title: "A release names the operation that was acquired.",
    explanation:
      "Releasing another operation leaves the acquired one locked until its lease ends. The " +
      "generator compares literals and constants; a computed operation is checked at run time.",
  },
} as const);

/**
 * The locks that are held, in the order of acquisition, each with its `acquire` step. `undefined`
 * on a path that has jumped or aborted.
 */
type Held<Code> = ReadonlyMap<string, Acquire<Code>> | undefined;

type Nested<Code> = Call<Code> | Acquire<Code> | Release<Code>;

export function checkLocks<Code>(steps: Steps<Code>): readonly Problem<Code>[] {
  const walk = new LockWalk<Code>();
  const held = walk.sequence(steps, new Map());
  for (const [lock, acquireStep] of held ?? []) {
    walk.refuse(acquireStep, {
      code: "AURA1508",
      what: `the lock '${lock}' is still held at the end`,
      todo: "Release it on every path",
    });
  }
  return walk.problems;
}

/**
 * Follows every path through the steps with the set of held locks, and collects the violations in
 * `problems`.
 */
class LockWalk<Code> {
  readonly problems: Problem<Code>[] = [];
  /**
   * The lock-order graph. For each lock, the locks that are acquired while it is held, each with
   * the step that does so.
   */
  readonly #order = new Map<string, Map<string, GlobalStep<Code>>>();
  /** The locks held at the start of each enclosing loop, by the loop's label. */
  readonly #heldAtLoopStart = new Map<string, Held<Code>>();
  /**
   * Maps an `acquire` in one branch to the steps that acquire the same lock in the other branches.
   * A release after the choice must have the same holder as each of them.
   */
  readonly #alternatives = new Map<Acquire<Code>, readonly Acquire<Code>[]>();

  /** Records a violation. The walk continues. */
  refuse(at: Part<Code>, fault: Fault<Code>): void {
    this.problems.push(problemAt(at, fault));
  }

  /** Returns the locks held after `steps`, or `undefined` if no path reaches their end. */
  sequence(steps: Steps<Code>, held: Held<Code>): Held<Code> {
    let now = held;
    for (const step of steps) now = now === undefined ? undefined : this.#after(step, now);
    return now;
  }

  #after(step: GlobalStep<Code>, held: NonNullable<Held<Code>>): Held<Code> {
    switch (step.verb) {
      case "choice":
        return this.#choice(step, held);
      case "rec":
        return this.#rec(step, held);
      case "again":
        return this.#checkJump(step, held, this.#heldAtLoopStart.get(step.label));
      case "parallel":
        return this.#parallel(step, held);
      case "call":
        this.#checkCallee(step, held);
        if ((step.onAbort ?? step.each) === undefined && mayAbort(step.callee.steps))
          this.#reportLeaks(step, held);
        return held;
      case "acquire":
        this.#checkCallee(step, held);
        return this.#acquire(step, held);
      case "release":
        this.#checkCallee(step, held);
        return this.#release(step, held);
      case "abort":
        return this.#checkJump(step, held, new Map());
      default:
        return held;
    }
  }

  /**
   * Reports each lock that is held across a call whose callee can abort, since nothing could
   * release it afterwards.
   */
  #reportLeaks(step: Call<Code>, held: NonNullable<Held<Code>>): void {
    for (const [lock, acquireStep] of held) {
      this.refuse(step, {
        code: "AURA1510",
        what: `${step.callee.name} can abort while the lock '${lock}' is held`,
        todo: `Call it before the lock is taken, if it does not need the lock${mayBeOptional(step) ? '; or write onAbort: "absent", and release the lock after it' : ""}`,
        also: [acquireStep],
      });
    }
  }

  /** Checks that all branches that reach the end of a choice hold the same locks there. */
  #choice(step: Choice<Code>, held: NonNullable<Held<Code>>): Held<Code> {
    const ends = step.branches
      .map((branch) => ({ branch, held: this.sequence(branch.steps, held) }))
      .flatMap((end) => (end.held === undefined ? [] : [{ branch: end.branch, held: end.held }]));
    const [first, ...others] = ends;
    if (first === undefined) return undefined;
    for (const other of others) {
      for (const lock of symmetricDifference(first.held, other.held)) {
        const [holds, not] = first.held.has(lock) ? [first, other] : [other, first];
        this.refuse(step, {
          code: "AURA1509",
          what: `the lock '${lock}' is held after '${holds.branch.label}' and not after '${not.branch.label}'`,
          todo: "Release it in every branch, or once after the choice",
          also: [holds.branch, not.branch],
        });
      }
    }
    // Continue with the locks that every branch holds, so that one mistake gives one problem.
    const common = [...first.held].filter(([lock]) => others.every((end) => end.held.has(lock)));
    for (const [lock, acquireStep] of common) {
      const all = ends.flatMap((end) => end.held.get(lock) ?? []);
      const nested = all.flatMap((each) => this.#alternatives.get(each) ?? []);
      this.#alternatives.set(acquireStep, [...new Set([...all, ...nested])]);
    }
    return new Map(common);
  }

  #rec(step: Rec<Code>, held: NonNullable<Held<Code>>): Held<Code> {
    this.#heldAtLoopStart.set(step.label, held);
    const after = this.sequence(step.steps, held);
    this.#heldAtLoopStart.delete(step.label);
    return after;
  }

  /**
   * Checks that an `again` or `abort` is reached with exactly the locks in `wanted`. It returns
   * `undefined`, since the path ends there.
   */
  #checkJump(step: GlobalStep<Code>, held: NonNullable<Held<Code>>, wanted: Held<Code>): undefined {
    const event = step.verb === "again" ? "the loop repeats" : "the session aborts";
    for (const lock of symmetricDifference(held, wanted ?? held)) {
      const acquireStep = held.get(lock);
      this.refuse(step, {
        code: "AURA1510",
        what:
          acquireStep === undefined
            ? `${event} without the lock '${lock}', which was held when the iteration began`
            : `${event} while the lock '${lock}' is held`,
        todo: `${acquireStep === undefined ? "Acquire" : "Release"} it before ${step.verb}`,
        also: acquireStep === undefined ? [] : [acquireStep],
      });
    }
    return undefined;
  }

  /** Checks that no two blocks use the same lock, and returns the locks held after all of them. */
  #parallel(step: Parallel<Code>, held: NonNullable<Held<Code>>): Held<Code> {
    const users = new Map<string, GlobalStep<Code>>();
    for (const block of step.blocks) {
      const uses = allSteps(block.steps).flatMap((use) =>
        locksOf(use).map((lock) => ({ use, lock })),
      );
      for (const { use, lock } of uses) {
        const other = users.get(lock);
        if (other === undefined) continue;
        this.refuse(use, {
          code: "AURA1511",
          what: `two blocks of '${step.label}' use the lock '${lock}' concurrently`,
          todo: "Take the lock around the parallel, or in one block only",
          also: [other],
        });
        return held;
      }
      for (const { use, lock } of uses) users.set(lock, use);
    }
    const after = new Map(held);
    for (const block of step.blocks) {
      const end = this.sequence(block.steps, held);
      if (end === undefined) continue;
      for (const lock of held.keys()) if (!end.has(lock)) after.delete(lock);
      // A block that left a lock alone must not restore it after another block has released it.
      for (const [lock, acquireStep] of end)
        if (held.get(lock) !== acquireStep) after.set(lock, acquireStep);
    }
    return after;
  }

  #acquire(step: Acquire<Code>, held: NonNullable<Held<Code>>): Held<Code> {
    const acquireStep = held.get(step.lock);
    if (acquireStep !== undefined) {
      this.refuse(step, {
        code: "AURA1506",
        what: `the lock '${step.lock}' is held already`,
        todo: "Take it once, or release it first, which lets another session take it in between",
        also: [acquireStep],
      });
      return held;
    }
    for (const lower of held.keys()) this.#recordOrder(lower, step.lock, step);
    return new Map(held).set(step.lock, step);
  }

  /**
   * Checks the locks that the callee of `step` acquires against those in `held`, and adds their
   * order to the graph.
   */
  #checkCallee(step: Nested<Code>, held: NonNullable<Held<Code>>): void {
    const inner = new LockWalk<unknown>();
    inner.sequence(step.callee.steps, new Map());
    for (const [lower, locks] of inner.#order) {
      for (const lock of locks.keys()) this.#recordOrder(lower, lock, step);
    }
    for (const lock of locksIn(step.callee.steps)) {
      const acquireStep = held.get(lock);
      if (acquireStep === undefined) {
        for (const lower of held.keys()) this.#recordOrder(lower, lock, step);
        continue;
      }
      this.refuse(step, {
        code: "AURA1506",
        what: `${step.callee.name} takes the lock '${lock}', which is held here`,
        todo: "Take it once, or release it before the call, which lets another session take it in between",
        also: [acquireStep],
      });
    }
  }

  /**
   * Records that `step` acquires `lock` while `lower` is held, or reports it if that would close a
   * cycle in the lock order.
   */
  #recordOrder(lower: string, lock: string, step: GlobalStep<Code>): void {
    const opposite = this.#findPath(lock, lower, new Set());
    if (opposite !== undefined) {
      this.refuse(step, {
        code: "AURA1512",
        what: `the lock '${lock}' is taken while '${lower}' is held, but in the opposite order elsewhere`,
        todo: "Take the locks in one order everywhere, so that two sessions cannot deadlock",
        also: [opposite],
      });
      return;
    }
    const above = this.#order.get(lower) ?? new Map<string, GlobalStep<Code>>();
    if (!above.has(lock)) above.set(lock, step);
    this.#order.set(lower, above);
  }

  /**
   * Searches the lock-order graph for a path from `from` to `to`, and returns the step of its first
   * edge.
   */
  #findPath(from: string, to: string, seen: Set<string>): GlobalStep<Code> | undefined {
    if (seen.has(from)) return undefined;
    seen.add(from);
    for (const [lock, step] of this.#order.get(from) ?? []) {
      if (lock === to || this.#findPath(lock, to, seen) !== undefined) return step;
    }
    return undefined;
  }

  #release(step: Release<Code>, held: NonNullable<Held<Code>>): Held<Code> {
    const acquireStep = held.get(step.lock);
    if (acquireStep === undefined) {
      this.refuse(step, {
        code: "AURA1507",
        what: `the lock '${step.lock}' is not held here`,
        todo: "Acquire it first on every path, and release it once",
      });
      return held;
    }
    this.#checkReleasers(step, acquireStep);
    return new Map([...held].filter(([lock]) => lock !== step.lock));
  }

  /**
   * Checks that the same roles take part in the release as in the acquire, and that the holder is
   * the same.
   */
  #checkReleasers(step: Release<Code>, acquireStep: Acquire<Code>): void {
    const acquirers = new Set(Object.values(acquireStep.roles));
    const releasers = new Set(Object.values(step.roles));
    const omittedRole = [...acquirers].find((role) => !releasers.has(role));
    const mismatchedRole = omittedRole ?? [...releasers].find((role) => !acquirers.has(role));
    if (mismatchedRole === undefined) return this.#checkSameHolder(step, acquireStep);
    this.refuse(step, {
      code: "AURA1513",
      what:
        omittedRole === undefined
          ? `'${mismatchedRole}' releases the lock '${step.lock}', and took no part in taking it`
          : `'${mismatchedRole}' takes the lock '${step.lock}', and takes no part in releasing it`,
      todo: "Pass the same roles to the acquire and the release",
      also: [acquireStep],
    });
  }

  #checkSameHolder(step: Release<Code>, acquireStep: Acquire<Code>): void {
    const releaser = holderOf(step);
    const holders = [acquireStep, ...(this.#alternatives.get(acquireStep) ?? [])].map(holderOf);
    const holder = holders.find((each) => each !== undefined && each !== releaser);
    if (releaser === undefined || holder === undefined) return;
    this.refuse(step, {
      code: "AURA1514",
      what: `'${holder}' holds the lock '${step.lock}', and '${releaser}' releases it`,
      todo: "Pass the same holder to the acquire and the release",
      also: [acquireStep],
    });
  }
}

/** The role that plays the callee's `holder`, or else its only single-device role. */
function holderOf<Code>({ callee, roles }: Nested<Code>): string | undefined {
  const ones = Object.keys(callee.roles).filter((role) => callee.roles[role] === "one");
  const holder = ones.find((role) => role === "holder" || ones.length === 1);
  return holder === undefined ? undefined : roles[holder];
}

/**
 * Returns whether `steps` contain an `abort`, directly or in a callee whose abort ends the caller
 * too.
 */
function mayAbort(steps: Steps<unknown>): boolean {
  return allSteps(steps).some((step) => {
    if (step.verb === "abort") return true;
    return (
      step.verb === "call" &&
      (step.onAbort ?? step.each) === undefined &&
      mayAbort(step.callee.steps)
    );
  });
}

/** Returns the locks that `step` uses, including those of its callee. */
function locksOf<Code>(step: GlobalStep<Code>): readonly string[] {
  const own = "lock" in step ? [step.lock] : [];
  return "callee" in step ? [...own, ...locksIn(step.callee.steps)] : own;
}

/** Returns the locks that `steps` use, including those of their callees. */
function locksIn(steps: Steps<unknown>): ReadonlySet<string> {
  return new Set(allSteps(steps).flatMap(locksOf));
}

function symmetricDifference<Code>(
  a: NonNullable<Held<Code>>,
  b: NonNullable<Held<Code>>,
): readonly string[] {
  return [
    ...[...a.keys()].filter((lock) => !b.has(lock)),
    ...[...b.keys()].filter((lock) => !a.has(lock)),
  ];
}
