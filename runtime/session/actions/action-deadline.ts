/**
 * Sets deadlines on a role's own actions. Usually an action has none: if it is slow, the role that
 * waits for its message times out. The action's own role must enforce the limit in three cases:
 * - The message has a date (`until`), which is an absolute deadline.
 * - The role is the arbiter, which decides the race around the step.
 * - The action can stall (wait for an operator's retry), which must also work while its receivers
 *   are offline.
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
import { stallsNow, requiredOnServer } from "../role/overdue.ts";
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
 * Adds a deadline to `watch`, the wait for an action, if the action's own role must enforce one.
 * The deadline is the date or the `within` of the message that the action leads to. Returns `watch`
 * unchanged otherwise, and for a dated message that is optional.
 */
export function withActionDeadline(
  watch: Watch<unknown, unknown>,
  env: RoleEnv,
  { step, call, state }: RunningAction,
): Watch<unknown, unknown> {
  if (state === undefined) return watch;
  const isRequiredOwnStep = step.open === undefined && step.isCommon !== true;
  const date = isRequiredOwnStep ? nextDate(state) : undefined;
  if (date !== undefined)
    return nextWrites(state).some(({ onTimeout }) => onTimeout)
      ? watch
      : withDateDeadline(watch, env, { step, call }, date);
  const isArbiter = env.blocks.get(step.label)?.options.isArbiter === true;
  // Only a single-device role stalls its own slow action. A quorum may not need a family's member,
  // so that is left to a role that waits for the member.
  const isSingleDeviceRole = typeof env.session.participants[env.script.role] === "string";
  const canStall = isSingleDeviceRole && isRequiredOwnStep && !isAsk(step.action) && stallsNow(env);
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
  return { ...watch, deadline, awaited, atDeadline: () => datePassedError(watch.place) };
}

function datePassedError(where: ErrorPlace): ProtocolError {
  const what = "its date has passed without an answer";
  return new ProtocolError({ code: "Timeout", what, todo: checkBeforeRepeat, where });
}

/**
 * Returns how many epochs the receivers wait for the role's next required message. At a choice, the
 * slowest branch counts. Returns `undefined` if anything but actions precedes that message, or if a
 * next message is an interrupt, which has no time limit.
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
