/**
 * The rules of the language by value: what the compiler refuses through the types, refused again
 * for a program that was not type-checked, and for the generator, which reads source text; and
 * the rules that types cannot see.
 */
import { delaysIn } from "../delay/delays.ts";
import type { GlobalType } from "../model/global.ts";
import { projection } from "../projection/project.ts";
import { checkBranches, checkMerges } from "./branches.ts";
import type { ProjectRole } from "./branches.ts";
import { commitFaults } from "./commits.ts";
import { checkDelays } from "./delays.ts";
import { checkKnowledge } from "./knowledge.ts";
import { checkLateness } from "./lateness.ts";
import { checkLockOutsiders } from "./lock-outsiders.ts";
import { checkLocks } from "./locks.ts";
import { readSession } from "./notation.ts";
import { checkOrder } from "./order.ts";
import { problemAt, textOrder } from "./problem.ts";
import type { Problem } from "./problem.ts";
import { checkRaces } from "./races.ts";
import { checkRecursion } from "./recursion.ts";
import { headFaults, roleFaults } from "./roles.ts";
import { countFaults, timeFaults } from "./time.ts";

/**
 * The rules that `global` breaks, in the order of its text; empty where it is well formed. What
 * follows a step out of order in its block is not judged: one mistake gives one problem.
 *
 * @param projectRole what a role does in `global`; a caller that needs it too can keep it here
 * @tier internal
 */
export function checkGlobal<Code>(
  global: GlobalType<Code>,
  projectRole: ProjectRole<Code> = (role) => projection(global, role),
): readonly Problem<Code>[] {
  const head = headFaults<Code>(global).map((fault) => problemAt<Code>("head", fault));
  const read = readSession(global);
  if ("problem" in read) return Object.freeze([...head, read.problem]);
  // Without roles every step names one that is not there: that is said once.
  if (Object.keys(global.roles).length === 0) return Object.freeze(head);
  const order = checkOrder(global.steps, read.session);
  const single = [...order.judged].flatMap((step) =>
    [
      ...roleFaults(step, global),
      ...countFaults(step),
      ...timeFaults(step),
      ...commitFaults(step, global),
    ].map((fault) => problemAt(step, fault)),
  );
  const known = checkKnowledge(global, order.judged, order.complete);
  const found = [...head, ...order.problems, ...single, ...known];
  const all =
    order.problems.length > 0 ? found : [...found, ...checkWhole(global, found, projectRole)];
  const text = textOrder(global.steps);
  const placeOf = ({ at }: Problem<Code>) => text.get(at) ?? 0;
  return Object.freeze(all.toSorted((a, b) => placeOf(a) - placeOf(b)));
}

/** The rules about all steps together, where each is at its place. */
function checkWhole<Code>(
  global: GlobalType<Code>,
  found: readonly Problem<Code>[],
  projectRole: ProjectRole<Code>,
): readonly Problem<Code>[] {
  const { steps } = global;
  const branches = [...checkBranches(steps), ...checkRaces(global)];
  const whole = [...branches, ...checkRecursion(steps), ...checkLocks(steps)];
  const sound = [...found, ...branches].every(({ code }) => !unprojectable.test(code));
  if (!sound) return whole;
  const outsiders = whole.length === 0 ? checkLockOutsiders(global) : [];
  const delays = delaysIn(global);
  const late = [...checkLateness(global, delays), ...checkDelays(steps, delays)];
  return [...whole, ...outsiders, ...late, ...checkMerges(global, projectRole)];
}

/** What is wrong with roles, looks, branches or calls, so that nobody can say what a role does. */
const unprojectable = /^AURA(?:11|120[45]|13|150|17)/;
