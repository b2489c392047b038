/**
 * Evaluates a script's "amounts": the durations `within` and `epochs`, and the counts `atLeast` and
 * `atMost`. Each may be a literal, a parameter's name or a function.
 */
import type { AnyAmount, Delay } from "../../dsl/model/amount.ts";
import type { ProtocolErrorInit } from "../../dsl/errors/errors.ts";
import { allNodes } from "../../dsl/projection/script.ts";
import type { Script, ScriptNode } from "../../dsl/projection/script.ts";
import { membersOf } from "../event/session.ts";
import { epochsOfDelay } from "./delay.ts";
import { callAuthor } from "./instruction.ts";
import type { ScriptSession } from "./instruction.ts";
import { keysField } from "./shared-keys.ts";
import { secondsOf } from "../../dsl/model/duration.ts";

/** A node's evaluated durations, in epochs, and counts. Each is 0 if the node does not have it. */
export interface Amounts {
  readonly within: number;
  readonly epochs: number;
  readonly atLeast: number;
  readonly atMost: number;
}

/** The error for a duration or count that does not evaluate to a valid number. */
export type AmountFault = Omit<ProtocolErrorInit, "where">;

/** The minimum of each duration and count. */
const MINIMUM: Amounts = Object.freeze({ within: 0, epochs: 0, atLeast: 1, atMost: 1 });

const names = ["within", "epochs", "atLeast", "atMost"] as const;

/** A node's durations and counts before evaluation. */
type Unevaluated = Pick<ScriptNode, "instruction"> &
  Partial<Record<keyof Amounts, AnyAmount>> & { readonly delay?: Delay<AnyAmount> };

/**
 * Evaluates a node's durations and counts for one loop iteration. Durations are multiplied by the
 * session's `pace`, and `within` includes the node's `delay`. Returns an error description if an
 * amount is invalid.
 */
export function amountsOf(
  node: ScriptNode,
  session: ScriptSession,
  turn: number,
): Amounts | AmountFault {
  const found = { within: 0, epochs: 0, atLeast: 0, atMost: 0 };
  const written: Unevaluated = node;
  const { within = 0, epochs, atLeast, atMost, delay } = written;
  // Fast path: most steps have only a literal `within`.
  const hasOnlyWithin = (epochs ?? atLeast ?? atMost ?? delay) === undefined;
  if (hasOnlyWithin && typeof within === "number" && isWhole(within, 0)) {
    found.within = within * (session.pace ?? 1);
    return found;
  }
  for (const name of names) {
    const amount = written[name];
    if (amount === undefined) continue;
    const family = name === "atLeast" ? countedFamily(node) : undefined;
    const most = family === undefined ? undefined : membersOf(session.participants, family).length;
    const { value, cause } = evaluateAmount(
      amount === "all" ? (most ?? amount) : amount,
      session,
      turn,
    );
    if (value === undefined || !isWhole(value, MINIMUM[name], most)) {
      const from = MINIMUM[name];
      const range =
        most === undefined
          ? `, ${from} or more`
          : ` from ${from} to ${most}, or name more ${family} devices than ${most}`;
      // With keys, a computed quorum is usually a key's threshold, which the starter cannot lower.
      const lacksHolders =
        session.keys !== undefined &&
        typeof amount === "function" &&
        isWhole(value ?? 0, (most ?? Infinity) + 1);
      return {
        code: "Infeasible",
        what: `${name} is ${value ?? "not a number"}${describeSource(amount, turn)}`,
        todo: lacksHolders
          ? `Name at least ${value} ${family} devices, instead of ${most}`
          : `Give a whole number${range}`,
        cause,
      };
    }
    const isDuration = name === "within" || name === "epochs";
    found[name] = isDuration ? value * (session.pace ?? 1) : value;
  }
  if (written.delay !== undefined) found.within += delayOf(written.delay, session, turn);
  return found;
}

/**
 * Evaluates the delays that a call adds to its callee's waits, in epochs, keyed by the path of
 * labels to each wait.
 */
export function delaysOf(
  delays: Readonly<Record<string, Delay<AnyAmount>>>,
  session: ScriptSession,
  turn: number,
): ReadonlyMap<string, number> {
  return new Map(
    Object.entries(delays).map(([path, each]) => [path, delayOf(each, session, turn)]),
  );
}

/**
 * Evaluates a delay, in epochs. A delay is the time that projection adds to a wait, because the
 * event's author must first wait for earlier steps.
 */
export function delayOf(delay: Delay<AnyAmount>, session: ScriptSession, turn: number): number {
  const valueOf = (amount: AnyAmount, at: number) => evaluateAmount(amount, session, at).value;
  return epochsOfDelay(delay, turn, valueOf) * (session.pace ?? 1);
}

/** Returns the leaves of a delay expression. */
function amountsIn(delay: unknown): readonly unknown[] {
  return typeof delay === "object" ? Object.values({ ...delay }).flatMap(amountsIn) : [delay];
}

/** Returns the family whose members the node's `atLeast` counts. */
function countedFamily(node: ScriptNode): string | undefined {
  if ("each" in node) return node.each;
  return node.instruction === "WaitEpochs" ? node.vetoedBy : "from" in node ? node.from : undefined;
}

function isWhole(value: number, from: number, to = Number.MAX_SAFE_INTEGER): boolean {
  return Number.isSafeInteger(value) && value >= from && value <= to;
}

/**
 * Evaluates one duration or count. `value` is `undefined` if it is not a number, and `cause` is the
 * error that its function threw, if any.
 */
function evaluateAmount(
  amount: AnyAmount,
  session: ScriptSession,
  turn: number,
): { readonly value: number | undefined; readonly cause?: unknown } {
  const { params, participants, epochMs = 1000 } = session;
  const seconds = secondsOf(amount);
  if (seconds !== undefined) return { value: Math.ceil((seconds * 1000) / epochMs) };
  if (typeof amount === "string") return { value: parameter(amount, params) };
  if (typeof amount === "number") return { value: amount };
  try {
    const context = Object.freeze({ params, participants, turn, ...keysField(session) });
    return { value: numberIn(callAuthor(amount, context)) };
  } catch (cause) {
    return { value: undefined, cause };
  }
}

/**
 * Reads a numeric parameter by name. A caller in plain JavaScript may pass any value as `params`.
 */
function parameter(name: string, params: unknown): number | undefined {
  if (typeof params !== "object" || params === null) return undefined;
  return numberIn(Object.entries<unknown>({ ...params }).find(([key]) => key === name)?.[1]);
}

function numberIn(value: unknown): number | undefined {
  return typeof value === "number" ? value : undefined;
}

function describeSource(amount: AnyAmount, turn: number): string {
  if (typeof amount === "number" || amount === "all" || secondsOf(amount) !== undefined) return "";
  if (typeof amount === "string") return ` (from the parameter '${amount}')`;
  return turn === 0 ? " (from its function)" : ` (from its function, in iteration ${turn})`;
}

/** Whether any duration, date or count of the script can depend on the session's params. */
export function usesParams({ steps, recursions = [], dates }: Script): boolean {
  if (dates !== undefined) return true;
  const amounts = allNodes(steps).flatMap((node: Unevaluated) => [
    ...names.map((name) => node[name]),
    ...amountsIn(node.delay),
  ]);
  return [...amounts, ...recursions.map(({ atMost }) => atMost)].some(
    (amount) =>
      amount !== undefined &&
      amount !== "all" &&
      typeof amount !== "number" &&
      secondsOf(amount) === undefined,
  );
}

/** Whether a node's durations or counts can differ between iterations. */
export function variesByIteration(node: Unevaluated): boolean {
  return names.some((name) => typeof node[name] === "function");
}
