/** The spans and counts of a script as numbers: the one place that works them out. */
import type { AnyAmount, Delay } from "../../dsl/model/amount.ts";
import type { ProtocolErrorInit } from "../../dsl/errors/errors.ts";
import { allNodes } from "../../dsl/projection/script.ts";
import type { Script, ScriptNode } from "../../dsl/projection/script.ts";
import { membersOf } from "../event/session.ts";
import { epochsOfDelay } from "./delay.ts";
import { callAuthor } from "./instruction.ts";
import type { ScriptSession } from "./instruction.ts";
import { secondsOf } from "../../dsl/model/duration.ts";

/** What the amounts of a node come to; 0 where it has none. */
export interface Amounts {
  readonly within: number;
  readonly epochs: number;
  readonly atLeast: number;
  readonly atMost: number;
}

/** Why an amount is none. */
export type AmountFault = Omit<ProtocolErrorInit, "where">;

/** The least that each may be. */
const least: Amounts = Object.freeze({ within: 0, epochs: 0, atLeast: 1, atMost: 1 });

const names = ["within", "epochs", "atLeast", "atMost"] as const;

/** A node with the amounts that it has, as they are written. */
type Written = Pick<ScriptNode, "instruction"> &
  Partial<Record<keyof Amounts, AnyAmount>> & { readonly delay?: Delay<AnyAmount> };

/** The amounts of `node` in this turn of the recursion around it; or why one of them is none. */
export function amountsOf(
  node: ScriptNode,
  session: ScriptSession,
  turn: number,
): Amounts | AmountFault {
  const found = { within: 0, epochs: 0, atLeast: 0, atMost: 0 };
  const written: Written = node;
  const { within = 0, epochs, atLeast, atMost, delay } = written;
  // Most steps have no other amount than a plain `within`.
  const isPlain = (epochs ?? atLeast ?? atMost ?? delay) === undefined;
  if (isPlain && typeof within === "number" && isWhole(within, 0)) {
    found.within = within * (session.pace ?? 1);
    return found;
  }
  for (const name of names) {
    const amount = written[name];
    if (amount === undefined) continue;
    const family = name === "atLeast" ? familyOf(node) : undefined;
    const most = family === undefined ? undefined : membersOf(session.participants, family).length;
    const { value, cause } = resolved(amount === "all" ? (most ?? amount) : amount, session, turn);
    if (value === undefined || !isWhole(value, least[name], most)) {
      const from = least[name];
      const range =
        most === undefined
          ? `, ${from} or more`
          : ` from ${from} to ${most}, or name more ${family} devices than ${most}`;
      return {
        code: "Infeasible",
        what: `${name} is ${value ?? "not a number"}${reasonFor(amount, turn)}`,
        todo: `Give a whole number${range}`,
        cause,
      };
    }
    const isSpan = name === "within" || name === "epochs";
    found[name] = isSpan ? value * (session.pace ?? 1) : value;
  }
  if (written.delay !== undefined) found.within += delayOf(written.delay, session, turn);
  return found;
}

/** The delays of a call, in epochs. */
export function delaysOf(
  delays: Readonly<Record<string, Delay<AnyAmount>>>,
  session: ScriptSession,
  turn: number,
): ReadonlyMap<string, number> {
  return new Map(
    Object.entries(delays).map(([path, each]) => [path, delayOf(each, session, turn)]),
  );
}

export function delayOf(delay: Delay<AnyAmount>, session: ScriptSession, turn: number): number {
  const valueOf = (amount: AnyAmount, at: number) => resolved(amount, session, at).value;
  return epochsOfDelay(delay, turn, valueOf) * (session.pace ?? 1);
}

/** The amounts in a delay. */
function amountsIn(delay: unknown): readonly unknown[] {
  return typeof delay === "object" ? Object.values({ ...delay }).flatMap(amountsIn) : [delay];
}

/** The family whose members `atLeast` counts. */
function familyOf(node: ScriptNode): string | undefined {
  if ("each" in node) return node.each;
  return node.instruction === "WaitEpochs" ? node.vetoedBy : "from" in node ? node.from : undefined;
}

function isWhole(value: number, from: number, to = Number.MAX_SAFE_INTEGER): boolean {
  return Number.isSafeInteger(value) && value >= from && value <= to;
}

/** The number that `amount` stands for, if it is one; and what its function threw, if it did. */
function resolved(
  amount: AnyAmount,
  { params, participants, epochMs = 1000 }: ScriptSession,
  turn: number,
): { readonly value: number | undefined; readonly cause?: unknown } {
  const seconds = secondsOf(amount);
  if (seconds !== undefined) return { value: Math.ceil((seconds * 1000) / epochMs) };
  if (typeof amount === "string") return { value: parameter(amount, params) };
  if (typeof amount === "number") return { value: amount };
  try {
    return { value: numberIn(callAuthor(amount, Object.freeze({ params, participants, turn }))) };
  } catch (cause) {
    return { value: undefined, cause };
  }
}

/** Whoever starts a session from plain JavaScript can give anything. */
function parameter(name: string, params: unknown): number | undefined {
  if (typeof params !== "object" || params === null) return undefined;
  return numberIn(Object.entries<unknown>({ ...params }).find(([key]) => key === name)?.[1]);
}

function numberIn(value: unknown): number | undefined {
  return typeof value === "number" ? value : undefined;
}

function reasonFor(amount: AnyAmount, turn: number): string {
  if (typeof amount === "number" || amount === "all" || secondsOf(amount) !== undefined) return "";
  if (typeof amount === "string") return ` (from the parameter '${amount}')`;
  return turn === 0 ? " (from its function)" : ` (from its function, in iteration ${turn})`;
}

/** Whether a span, a date or a count of the script can depend on the session's params. */
export function usesParams({ steps, recursions = [], dates }: Script): boolean {
  if (dates !== undefined) return true;
  const amounts = allNodes(steps).flatMap((node: Written) => [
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

/** Whether the amounts of `node` can be others in each turn. */
export function hasTurns(node: Written): boolean {
  return names.some((name) => typeof node[name] === "function");
}
