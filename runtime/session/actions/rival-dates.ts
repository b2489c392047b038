/**
 * Finds the date at which a prompt, a step that a person answers, loses a race. In a race, blocks
 * of steps run concurrently, and one role, the arbiter, records which ended first. For example, one
 * block asks for an approval, and a rival block ends with a `wait` until Friday noon. The prompt
 * then loses at Friday noon. A server stores the date with the prompt, so that an answer gets no
 * extra time if the arbiter is late in reaching that `wait`.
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
 * Returns the earliest known epoch at which a rival block wins a race around the prompt, or
 * `undefined` if there is none. The races of calling sessions count too.
 */
export function rivalDateOf({ env, state, step }: PromptRequest): number | undefined {
  const date = firstRivalDate(env, state, step.label);
  return date === Infinity ? undefined : date;
}

/** Like `rivalDateOf`, for the step `label`, with `Infinity` for no date. */
function firstRivalDate(env: RoleEnv, state: InterpreterState, label: string): number {
  const own = (blockAt(env, label)?.ids ?? [])
    .filter(({ session }) => session === env.session.id)
    .flatMap((block) => rivalDateKeys(env, block))
    // The date may depend on a message that only the rival block has seen, so also use the value
    // that the rival block computed. 0 means unknown.
    .map((name) => Math.max(latestDate(name, state), env.dates.get(name) ?? 0) || Infinity);
  const from = env.call?.from;
  return Math.min(...own, from ? firstRivalDate(from.env, from.state, from.label) : Infinity);
}

/**
 * Returns the `until` dates of the `wait` with which the arbiter ends each other block of the race.
 * They are keys of `script.dates`, and still have to be evaluated.
 */
function rivalDateKeys({ scripts }: RoleEnv, { race, block }: BlockId): readonly string[] {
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
