/** Only the arbiter can end a block of a race. So it keeps the deadlines of its own messages itself. So does an action that can stall, whose receivers may be offline, and any author whose message has a date. */
import { ProtocolError } from "../../../dsl/errors.ts";
import type { ErrorPlace } from "../../../dsl/errors.ts";
import { isEventWait, isEventWrite } from "../../../dsl/projection/script.ts";
import type { EventWrite, ScriptBody } from "../../../dsl/projection/script.ts";
import { getOrMake } from "../../get-or-make.ts";
import { amountsOf } from "../../interpreter/amount.ts";
import { dateAt, latestDate } from "../../interpreter/dates.ts";
import { leading } from "../../interpreter/frames.ts";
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

interface Acting {
  readonly step: Extract<Instruction, { readonly kind: "Compute" }>;
  readonly call: string;
  readonly state: InterpreterState | undefined;
}

/** All attempts of one call have one deadline. */
const deadlines = new WeakMap<InterpreterState, number>();

/** Limits such an action to the `within` of the message that it leads to. */
export function withBlockDeadline(
  watch: Watch<unknown, unknown>,
  env: RoleEnv,
  { step, call, state }: Acting,
): Watch<unknown, unknown> {
  const date =
    step.open === undefined && step.isCommon !== true && state ? nextDate(state) : undefined;
  if (date !== undefined) return untilDate(watch, env, { step, call, state }, date);
  const isArbiter = env.blocks.get(step.label)?.options.isArbiter === true;
  // A quorum may do without a family's member, so only a role that waits for the member stalls it.
  const isSingle = typeof env.session.participants[env.script.role] === "string";
  const canStall =
    isSingle &&
    step.open === undefined &&
    step.isCommon !== true &&
    !isAsk(step.action) &&
    mayStall(env);
  const within = (isArbiter || canStall) && state && nextWithin(env, state);
  if (typeof within !== "number" || state === undefined) return watch;
  const proposed = Math.max(nowOf(env.time) + within, env.minDeadline ?? 0);
  const what = `its action did not answer within ${within} epochs`;
  const kept = (): number => getOrMake(deadlines, state, () => env.keepDeadline(call, proposed));
  return {
    ...watch,
    // An action that answers at once needs no entry in the journal.
    get deadline() {
      return kept();
    },
    get awaited() {
      return requiredOnServer(env, env.script.role, kept() - within, [step.label]);
    },
    atDeadline: () =>
      new ProtocolError({ code: "Timeout", what, todo: checkBeforeRepeat, where: watch.place }),
  };
}

function untilDate(
  watch: Watch<unknown, unknown>,
  env: RoleEnv,
  { step, call, state }: Acting,
  date: () => number,
): Watch<unknown, unknown> {
  if (nextWrites(state).some(({ onTimeout }) => onTimeout)) return watch;
  const { deadline, awaited } = deadlineFor(
    env,
    { within: 0, date },
    {
      slot: call,
      labels: [],
      isRequired: true,
      awaitedSince: (since) => requiredOnServer(env, env.script.role, since, [step.label]),
    },
  );
  return { ...watch, deadline, awaited, atDeadline: () => datePassed(watch.place) };
}

function datePassed(where: ErrorPlace): ProtocolError {
  const what = "its date has passed without an answer";
  return new ProtocolError({ code: "Timeout", what, todo: checkBeforeRepeat, where });
}

/** The date of the message that the role's actions lead to. At a choice, the latest, if every branch has one. */
export function nextDate(state: InterpreterState): (() => number) | undefined {
  if (state.script.dates === undefined) return undefined;
  const names = nextWrites(state).map(({ until }) => until);
  const dates = names.filter((name) => name !== undefined);
  if (dates.length === 0 || dates.length < names.length) return undefined;
  // The date may read a value that everyone has yet to compute.
  const first = ahead(state).find((node) => node.instruction !== "Compute" || "given" in node);
  if (first?.instruction === "Compute") return undefined;
  return () => Math.max(...dates.map((name) => dateAt(name, state)));
}

function ahead(state: InterpreterState | undefined): ScriptBody {
  return (state?.frames ?? [])
    .toReversed()
    .flatMap(({ body, index }, depth) => body.slice(depth === 0 ? index : index + 1));
}

/** The messages that the role can send next, if only actions lie before them. */
function nextWrites(state: InterpreterState | undefined): readonly EventWrite[] {
  return leading(ahead(state).filter(({ instruction }) => instruction !== "Compute")).filter(
    isEventWrite,
  );
}

/** `undefined` unless only actions lie between here and a required message. At a choice, the slowest branch counts. */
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
