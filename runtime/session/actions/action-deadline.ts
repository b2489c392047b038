/**
 * Sets deadlines on a role's own actions. Usually a slow action is ended by the timeout of the role
 * that waits for its message. The author must enforce the limit itself in three cases: the message
 * has a date (`until`); the author is the arbiter, which decides the race around the step; or the
 * action can stall (wait for an operator's retry) while its receivers are offline.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ErrorPlace } from "../../../dsl/errors/errors.ts";
import { isEventWait } from "../../../dsl/projection/script.ts";
import { getOrMake } from "../../get-or-make.ts";
import { amountsOf } from "../../interpreter/amount.ts";
import { latestDate } from "../../interpreter/dates.ts";
import type { Instruction, InterpreterState } from "../../interpreter/instruction.ts";
import { turnIn } from "../../interpreter/turns.ts";
import { nowOf } from "../../time/time-source.ts";
import { checkBeforeRepeat } from "../../wait/aborts.ts";
import type { Watch } from "../../wait/watch.ts";
import { nodesOf } from "../role/computed.ts";
import { deadlineFor } from "../role/deadline.ts";
import { mayStall, requiredOnServer } from "../role/overdue.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { isAsk } from "./asking.ts";
import { nextDate, nextWrites } from "./next-writes.ts";

interface RunningAction {
  readonly step: Extract<Instruction, { readonly kind: "Compute" }>;
  readonly call: string;
  readonly state: InterpreterState | undefined;
}

/**
 * The deadline of each action call, keyed by its interpreter state, so that all attempts share it.
 */
const deadlines = new WeakMap<InterpreterState, number>();

/**
 * Adds a deadline to the wait for an action, if its author must enforce one: the date or the
 * `within` of the message that the action leads to.
 */
export function withActionDeadline(
  watch: Watch<unknown, unknown>,
  env: RoleEnv,
  { step, call, state }: RunningAction,
): Watch<unknown, unknown> {
  if (state === undefined) return watch;
  const isOwnStep = step.open === undefined && step.isCommon !== true;
  const date = isOwnStep ? nextDate(state) : undefined;
  if (date !== undefined)
    return nextWrites(state).some(({ onTimeout }) => onTimeout)
      ? watch
      : withDateDeadline(watch, env, { step, call }, date);
  const isArbiter = env.blocks.get(step.label)?.options.isArbiter === true;
  // A quorum may not need a family member, so a member's action is stalled only by a role that
  // waits for it.
  const isSingle = typeof env.session.participants[env.script.role] === "string";
  const canStall = isSingle && isOwnStep && !isAsk(step.action) && mayStall(env);
  const within = isArbiter || canStall ? nextWithin(env, state) : undefined;
  if (within === undefined) return watch;
  const proposed = Math.max(nowOf(env.time) + within, env.minDeadline ?? 0);
  const what = `its action did not answer within ${within} epochs`;
  const journalledDeadline = (): number =>
    getOrMake(deadlines, state, () => env.keepDeadline(call, proposed));
  return {
    ...watch,
    // The deadline is journalled lazily, because an action that answers at once needs no entry.
    get deadline() {
      return journalledDeadline();
    },
    get awaited() {
      return requiredOnServer(env, env.script.role, journalledDeadline() - within, [step.label]);
    },
    atDeadline: () =>
      new ProtocolError({ code: "Timeout", what, todo: checkBeforeRepeat, where: watch.place }),
  };
}

/**
 * Makes the wait for an action fail with a `Timeout` at the date of the message that the action
 * leads to.
 */
function withDateDeadline(
  watch: Watch<unknown, unknown>,
  env: RoleEnv,
  { step, call }: Omit<RunningAction, "state">,
  date: () => number,
): Watch<unknown, unknown> {
  const { deadline, awaited } = deadlineFor(
    env,
    { within: 0, date },
    {
      slot: call,
      labels: [],
      lastsUntilMinDeadline: true,
      awaitedSince: (since) => requiredOnServer(env, env.script.role, since, [step.label]),
    },
  );
  return { ...watch, deadline, awaited, atDeadline: () => datePassed(watch.place) };
}

function datePassed(where: ErrorPlace): ProtocolError {
  const what = "its date has passed without an answer";
  return new ProtocolError({ code: "Timeout", what, todo: checkBeforeRepeat, where });
}

/**
 * Returns the receivers' time limit for the role's next required message, or `undefined` unless
 * only actions precede one. At a choice, the slowest branch counts.
 */
function nextWithin({ scripts, time }: RoleEnv, state: InterpreterState): number | undefined {
  const writes = nextWrites(state);
  if (writes.some(({ interrupts }) => interrupts)) return undefined;
  const spans = writes
    .flatMap(({ label }) => Object.values(scripts).flatMap((script) => nodesOf(script, label)))
    .filter(isEventWait)
    .flatMap((wait) => {
      const amounts = amountsOf({ ...wait, delay: 0 }, state.session, turnIn(state));
      if ("what" in amounts || wait.onTimeout !== undefined) return [];
      return wait.until === undefined
        ? amounts.within
        : latestDate(wait.until, state) - time.epoch();
    });
  return spans.length === 0 ? undefined : Math.max(...spans);
}
