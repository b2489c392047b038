/**
 * The entry point of the well-formedness checks on a global type. They repeat the compile-time
 * rules, for the generator and for programs that were not type-checked, and add the rules that
 * types cannot express.
 */
import { delaysIn } from "../delay/delays.ts";
import type { GlobalType } from "../model/global.ts";
import { projection } from "../projection/project.ts";
import { checkBranches, checkMerges } from "./branches.ts";
import type { ProjectRole } from "./branches.ts";
import { checkCheckpointLengths, checkSegments } from "./checkpoints.ts";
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
import { headerFaults, roleFaults } from "./roles.ts";
import { countFaults, timeFaults } from "./time.ts";

/**
 * Returns the rule violations in `global`, in source order, or an empty list if it is well formed.
 * After a step that is out of order, the rest of its block is skipped, so that one mistake gives
 * one problem.
 * @param projectRole projects `global` onto a role; a caller that also needs the projections can
 * cache them here
 */
export function checkGlobal<Code>(
  global: GlobalType<Code>,
  projectRole: ProjectRole<Code> = (role) => projection(global, role),
): readonly Problem<Code>[] {
  const headerProblems = headerFaults<Code>(global).map((fault) => problemAt<Code>("head", fault));
  const read = readSession(global);
  if ("problem" in read) return Object.freeze([...headerProblems, read.problem]);
  // Without any roles, every step would report an unknown role, so report only the header's
  // problem.
  if (Object.keys(global.roles).length === 0) return Object.freeze(headerProblems);
  const order = checkOrder(global.steps, read.session);
  const stepProblems = [...order.judged].flatMap((step) =>
    [
      ...roleFaults(step, global),
      ...countFaults(step),
      ...timeFaults(step),
      ...commitFaults(step, global),
    ].map((fault) => problemAt(step, fault)),
  );
  const dataFlowProblems = checkKnowledge(global, order.judged, order.complete);
  const found = [...headerProblems, ...order.problems, ...stepProblems, ...dataFlowProblems];
  const all =
    order.problems.length > 0 ? found : [...found, ...checkWhole(global, found, projectRole)];
  const sourcePositions = textOrder(global.steps);
  const positionOf = ({ at }: Problem<Code>) => sourcePositions.get(at) ?? 0;
  return Object.freeze(all.toSorted((a, b) => positionOf(a) - positionOf(b)));
}

/**
 * Runs the checks that span several steps. They assume that the steps match the session type.
 * Timing and projection are checked only if no problem so far, including those in `found`, makes
 * projection meaningless.
 */
function checkWhole<Code>(
  global: GlobalType<Code>,
  found: readonly Problem<Code>[],
  projectRole: ProjectRole<Code>,
): readonly Problem<Code>[] {
  const { steps } = global;
  const branches = [...checkBranches(steps), ...checkRaces(global)];
  const whole = [
    ...branches,
    ...checkRecursion(steps),
    ...checkCheckpointLengths(steps),
    ...checkLocks(steps),
  ];
  const isProjectable = [...found, ...branches].every(({ code }) => !unprojectable.test(code));
  if (!isProjectable) return whole;
  const outsiders = whole.length === 0 ? checkLockOutsiders(global) : [];
  const delays = delaysIn(global);
  const timingProblems = [...checkLateness(global, delays), ...checkDelays(steps, delays)];
  const all = [...whole, ...outsiders, ...timingProblems, ...checkMerges(global, projectRole)];
  return found.length + all.length === 0 ? checkSegments(global) : all;
}

/**
 * Matches the codes of errors in roles, `check` steps, branches, calls and quorums, after which
 * projection is meaningless.
 */
const unprojectable = /^AURA(?:11|120[45]|13|150|17)/;
