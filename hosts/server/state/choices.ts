/**
 * Lets an answer to a branch's first message also answer the choice that leads to it. A choice's
 * step is labelled with its branches, as in `Approve | Reject`, and its prompt stores a *route* to
 * each open branch's first message.
 */
import { isInTime } from "../../../runtime/interpreter/dates.ts";
import { snapshotOf } from "../../../runtime/value/snapshot.ts";
import type { Route, Slot, StoredAnswer, StoredPrompt } from "./manifest.ts";

type Choice = Slot & Pick<StoredPrompt, "routes">;

const BRANCH_SEPARATOR = " | ";

/**
 * Returns the first steps of a choice's branches, each prefixed with the choice's enclosing calls,
 * as in `Pay.Approve`. Empty for a step that is not a choice.
 */
export function branchSteps(step: string): readonly string[] {
  return branchNames(step).map((name) => callPath(step) + name);
}

/**
 * Returns the branches that a choice's prompt still offers, or `undefined` for another prompt. A
 * prompt stored by version 0.3 shows all branches until its role runs again.
 */
export function branchesOf({ step, routes }: StoredPrompt): readonly string[] | undefined {
  const names =
    routes?.flatMap(({ decisions: [first] }) => first?.branch ?? []) ?? branchNames(step);
  return names.length === 0 ? undefined : [...new Set(names)];
}

/** Returns a choice's prompt without the branches whose first message is past its `until` date. */
export function withoutExpiredRoutes<Target extends Choice>(prompt: Target, now: number): Target {
  const routes = prompt.routes?.filter(({ until }) => isInTime(now, until));
  return routes?.length === prompt.routes?.length ? prompt : { ...prompt, routes };
}

/** Returns true for a choice's prompt that version 0.3 stored, which has no routes. */
export function lacksRoutes({ step, routes }: StoredPrompt): boolean {
  return routes === undefined && step.includes(BRANCH_SEPARATOR);
}

/**
 * Returns true if the given step of a party's role begins a branch of the prompt's choice, even one
 * that can no longer be chosen.
 */
export function leadsTo(prompt: Choice, { party, role, step }: Slot): boolean {
  if (prompt.party !== party || prompt.role !== role) return false;
  return branchSteps(prompt.step).includes(step) || routeTo(prompt, step) !== undefined;
}

/** Returns the shortest route from a choice to a step. Nested choices can give several. */
export function routeTo(choice: Choice, step: string): Route | undefined {
  return (choice.routes ?? [])
    .filter((route) => stepOfRoute(choice, route) === step)
    .toSorted((one, other) => one.decisions.length - other.decisions.length)[0];
}

/** Returns the step at which a route ends. */
export function stepOfRoute(choice: Choice, { decisions }: Route): string {
  return callPath(choice.step) + (decisions.at(-1)?.branch ?? "");
}

/** Returns the first date after `now` at which one of the routes closes. */
export function firstDateAfter(routes: Choice["routes"], now: number): number | undefined {
  const dates = (routes ?? []).flatMap(({ until = 0 }) => (until > now ? until : []));
  return dates.length === 0 ? undefined : Math.min(...dates);
}

/**
 * Expands an answer to a branch's first message into one answer per prompt on the way: each choice,
 * and then the message itself if it is prompted. The first answers the open prompt, and each later
 * one `follows` its predecessor. The last keeps the `ticket` (id) and idempotency `key` of
 * `message`.
 */
export function answersAlong(
  prompt: StoredPrompt,
  route: Route,
  message: Pick<StoredAnswer, "step" | "ticket" | "key" | "value" | "reading" | "at">,
): readonly StoredAnswer[] {
  const { party, role, call } = prompt;
  const { ticket, key, at } = message;
  const decided = route.decisions.map(({ choice, branch }) => ({
    step: callPath(prompt.step) + choice,
    value: String(snapshotOf(branch)),
  }));
  const all = route.payload === "asked" ? [...decided, message] : decided;
  return all.map((answer, index) => ({
    ...answer,
    party,
    role,
    at,
    ...(index === 0 ? { call } : { follows: `${ticket}-${index - 1}` }),
    ...(index === all.length - 1 ? { ticket, key } : { ticket: `${ticket}-${index}` }),
  }));
}

function branchNames(step: string): readonly string[] {
  return step.includes(BRANCH_SEPARATOR)
    ? step.slice(callPath(step).length).split(BRANCH_SEPARATOR)
    : [];
}

/** Returns the prefix of a step that names its enclosing calls: `Pay.` for `Pay.Bill`. */
function callPath(step: string): string {
  return step.slice(0, step.lastIndexOf(".") + 1);
}
