/** A role that waits for a step after a prompt can time out before the prompt's receivers do, and so end the session. */
import { isRaceNode } from "../../../dsl/projection/race-node.ts";
import type { CallingNode } from "../../../dsl/projection/script.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { messageLabel } from "../../event/race.ts";
import { delaysOf } from "../../interpreter/amount.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import { nowOf } from "../../time/time-source.ts";
import { courseOf } from "../finish/course.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { pathOf, stopsWithout } from "./blocked-roles.ts";
import type { Place, Stop } from "./blocked-roles.ts";
import { endOfWait, pathsTo, spanOf } from "./peers-deadline.ts";

/**
 * The deadlines of those roles in epochs, in this session and in its callers.
 *
 * @param unsent the paths of the messages that the prompt leads to
 */
export function laterDeadlines(
  env: RoleEnv,
  turn: number,
  unsent: readonly string[],
): readonly number[] {
  const { session, scripts, call, time } = env;
  const isLater = ({ node, calls }: Stop): boolean =>
    !unsent.some((path) => path.split(" ")[0] === (calls[0] ?? node).label);
  const ends = [...stopsWithout(unsent, scripts)].flatMap(([role, stops]) => {
    // The session can continue without a member of a family.
    if (typeof session.participants[role] !== "string") return [];
    const latest = new Map<unknown, number>();
    for (const stop of stops) {
      const end = isLater(stop) ? endOfStop(env, turn, stop, role) : Infinity;
      // At a choice, a peer waits as long as the slowest branch allows.
      const wait = stop.choice ?? stop;
      latest.set(wait, Math.max(end, latest.get(wait) ?? end));
    }
    return [...latest.values()];
  });
  // A role whose estimate has passed began to wait later.
  const ahead = ends.filter((end) => end > nowOf(time));
  if (call?.from === undefined) return ahead;
  const { from } = call;
  const paths = unsent.map((path) => `${from.label} ${path}`);
  return [...ahead, ...laterDeadlines(from.env, from.turn, paths)];
}

function endOfStop(env: RoleEnv, turn: number, stop: Stop, role: string): number {
  const { node, calls, omitted } = stop;
  // The session also continues after an optional call has timed out.
  if (calls.some(({ onAbort, each }) => (onAbort ?? each) !== undefined)) return Infinity;
  const [path] = pathsTo((each) => each === (calls[0] ?? node), env.scripts[role]?.steps ?? []);
  if (path === undefined) return Infinity;
  const before = path[1].filter((each) => !omitted.some((wait) => wait.node === each));
  const span = [...omitted, stop].reduce((sum, each) => sum + lengthOf(env, turn, each, role), 0);
  const eventsIn = (passed: readonly CallingNode[]): readonly SignedEvent[] =>
    passed.flatMap((each) => messagesIn(env, each));
  return endOfWait({ env, turn, eventsIn, isAwaited: () => false }, [path[0], before], role, span);
}

/** How long the role waits at a stop, with the delays that the calls around it add. */
function lengthOf(env: RoleEnv, turn: number, { node, calls }: Place, role: string): number {
  const { session, call } = env;
  const delayOf = (...block: readonly string[]): number => {
    const pathFrom = (depth: number): string =>
      [pathOf({ node, calls: calls.slice(depth) }), ...block].join(" ");
    return calls.reduce(
      (sum, { delays = {} }, depth) =>
        sum + (delaysOf(delays, session, turn).get(pathFrom(depth + 1)) ?? 0),
      call?.delayAt?.(pathFrom(0), role) ?? 0,
    );
  };
  if (!isRaceNode(node)) return spanOf([node], env, turn) + delayOf();
  const spans = delaysOf(node.delays ?? {}, session, turn);
  return spans.size === 0
    ? Infinity
    : Math.max(...Array.from(spans, ([block, span]) => span + delayOf(block)));
}

/** The messages that a role has sent or received in a call. */
function messagesIn(env: RoleEnv, { label, script }: CallingNode): readonly SignedEvent[] {
  const labels = new Set(scriptFacts(script).nodes.map((node) => node.label));
  return [...(courseOf(env).callees(label)?.values() ?? [])]
    .flat()
    .flatMap((callee) => env.ledger.events({ session: callee.env.session.id }))
    .filter(({ step }) => labels.has(messageLabel(step)));
}
