/**
 * Finds the date at which a prompt's block will lose its race, because a rival block ends with a
 * `wait` until that date. This works even before the arbiter, the role that decides the race, has
 * reached that `wait`.
 */
import { isRaceNode } from "../../../dsl/projection/race-node.ts";
import { latestDate } from "../../interpreter/dates.ts";
import type { InterpreterState } from "../../interpreter/instruction.ts";
import type { BlockId } from "../journal/lost-blocks.ts";
import { nodesOf } from "../role/computed.ts";
import { blockAt } from "../role/role-env.ts";
import type { RoleEnv } from "../role/role-env.ts";
import type { PromptRequest } from "./asking.ts";

/**
 * Returns the earliest known date at which another block wins a race around the prompt, including
 * the races around its calls.
 */
export function rivalDateOf({ env, state, step }: PromptRequest): number | undefined {
  const date = firstRivalDate(env, state, step.label);
  return date === Infinity ? undefined : date;
}

function firstRivalDate(env: RoleEnv, state: InterpreterState, label: string): number {
  const own = (blockAt(env, label)?.ids ?? [])
    .filter(({ session }) => session === env.session.id)
    .flatMap((block) => datesOfRivals(env, block))
    // The date may depend on a message that only the rival block has seen, so also use the value
    // that the rival block computed. 0 means unknown.
    .map((name) => Math.max(latestDate(name, state), env.dates.get(name) ?? 0) || Infinity);
  const from = env.call?.from;
  return Math.min(...own, from ? firstRivalDate(from.env, from.state, from.label) : Infinity);
}

/** Returns the names of the dates in the arbiter's final `wait` of each other block. */
function datesOfRivals({ scripts }: RoleEnv, { race, block }: BlockId): readonly string[] {
  return Object.values(scripts)
    .flatMap((script) =>
      nodesOf(script, race)
        .filter(isRaceNode)
        .filter(({ first }) => first === script.role),
    )
    .flatMap(({ blocks }) => Object.entries(blocks))
    .flatMap(([name, body]) => {
      const last = body.at(-1);
      return name !== block && last?.instruction === "WaitEpochs" ? (last.until ?? []) : [];
    });
}
