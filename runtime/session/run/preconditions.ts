/** Checks that scripts can run in a session, before any event is written. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { bodiesIn } from "../../../dsl/projection/script.ts";
import type { Script, ScriptBody, ScriptNode } from "../../../dsl/projection/script.ts";
import { membersOf } from "../../event/session.ts";
import type { Session } from "../../event/session.ts";
import { amountsOf, variesByIteration } from "../../interpreter/amount.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";

type Planned = Omit<Session, "id" | "account" | "origin">;

/**
 * Checks that scripts match a session, and that its params and participants make them feasible.
 * @throws ProtocolError `InvalidInput` for a script of another choreography, or a role without a
 * device; `Infeasible` for a duration or a count that the params or participants make impossible
 */
export function requireRunnable(scripts: readonly Script[], session: Planned): void {
  requireSameChoreography(scripts, session);
  requirePlayers(scripts, session);
  for (const script of scripts) requireAmounts(script, script.steps, session, 1);
}

/**
 * Checks that all scripts have the session's protocol and digest. Devices with different versions
 * would wait for different events.
 */
function requireSameChoreography(scripts: readonly Script[], session: Planned): void {
  const other = scripts.find(
    ({ protocol, digest }) => protocol !== session.protocol || digest !== session.digest,
  );
  if (other === undefined) return;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `the session belongs to another choreography, or another version of it: ${session.protocol}`,
    todo: "Pass openSession a script of the same generated protocol",
    where: { protocol: other.protocol, role: other.role },
  });
}

/**
 * Checks that every role has a device. A misspelt role in the participants would otherwise show
 * only as a timeout.
 */
function requirePlayers(scripts: readonly Script[], { participants, protocol }: Planned): void {
  const roles = scripts.flatMap(({ role, steps }) => [
    role,
    ...scriptFacts({ steps }).nodes.flatMap(awaitedBy),
  ]);
  const role = roles.find((each) => membersOf(participants, each).length === 0);
  if (role === undefined) return;
  const named = Object.keys(participants).join(", ");
  throw new ProtocolError({
    code: "InvalidInput",
    what: `nobody plays '${role}'`,
    todo: `Give it devices in the session's participants, which name ${named}`,
    where: { protocol, role },
  });
}

/** Returns the role whose event `node` waits for, if it waits. */
function awaitedBy(node: ScriptNode): readonly string[] {
  return "from" in node ? [node.from] : [];
}

/**
 * The number of a loop's iterations that are checked in advance. Later ones are checked when the
 * role reaches them.
 */
const MAX_CHECKED_ITERATIONS = 1000;

/** Checks durations and counts that depend on the params, such as a quorum larger than its family. */
function requireAmounts(
  script: Script,
  body: ScriptBody,
  session: Planned,
  iterations: number,
): void {
  for (const node of body) {
    const count = variesByIteration(node) ? Math.min(iterations, MAX_CHECKED_ITERATIONS) : 1;
    let limit = 0;
    for (let iteration = 0; iteration < count; iteration += 1)
      limit = Math.max(limit, checkedIterationLimit(script, node, session, iteration));
    const inside = node.instruction === "Loop" ? limit : iterations;
    for (const inner of bodiesIn<ScriptNode>(node)) requireAmounts(script, inner, session, inside);
  }
}

/**
 * Evaluates a node's amounts, and throws if they are impossible. Returns its iteration limit, if it
 * is a loop.
 */
function checkedIterationLimit(
  { protocol, role }: Script,
  node: ScriptNode,
  session: Planned,
  iteration: number,
) {
  const amounts = amountsOf(node, session, iteration);
  if (!("what" in amounts)) return amounts.atMost;
  const step = node.label ?? "";
  throw new ProtocolError({ ...amounts, where: { protocol, role, step } });
}
