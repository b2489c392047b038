/** How the answer to a branch's first message also answers the choice. */
import { isInTime } from "../../../runtime/interpreter/dates.ts";
import { snapshotOf } from "../../../runtime/value/snapshot.ts";
import type { Route, Slot, StoredAnswer, StoredPrompt } from "./manifest.ts";

type Choice = Slot & Pick<StoredPrompt, "routes">;

const BAR = " | ";

/** The steps of a choice's branches, with the labels of the calls around it. Empty for any other step. */
export function branchSteps(step: string): readonly string[] {
  return namesIn(step).map((name) => callsOf(step) + name);
}

/** `undefined` unless the prompt is a choice's. Until its role has run, a prompt of version 0.3 shows all branches. */
export function branchesOf({ step, routes }: StoredPrompt): readonly string[] | undefined {
  const names = routes?.flatMap(({ decisions: [first] }) => first?.branch ?? []) ?? namesIn(step);
  return names.length === 0 ? undefined : [...new Set(names)];
}

/** The prompt without the routes whose dates have passed. */
export function openAt<Target extends Choice>(prompt: Target, now: number): Target {
  const routes = prompt.routes?.filter(({ until }) => isInTime(now, until));
  return routes?.length === prompt.routes?.length ? prompt : { ...prompt, routes };
}

/** Whether this is the prompt of a choice of which version 0.3 stored no routes. */
export function lacksRoutes({ step, routes }: StoredPrompt): boolean {
  return routes === undefined && step.includes(BAR);
}

/** Whether the slot's step begins a branch of the prompt's choice, be that branch open or not. */
export function leadsTo(prompt: Choice, { party, role, step }: Slot): boolean {
  if (prompt.party !== party || prompt.role !== role) return false;
  return branchSteps(prompt.step).includes(step) || routeTo(prompt, step) !== undefined;
}

/** The shortest one, if inner choices lead to the step too. */
export function routeTo({ step: choice, routes = [] }: Choice, step: string): Route | undefined {
  return routes
    .filter(({ decisions }) => callsOf(choice) + (decisions.at(-1)?.branch ?? "") === step)
    .toSorted((one, other) => one.decisions.length - other.decisions.length)[0];
}

/** The answers to the route's prompts, in order. The last one has the ticket and the key of `message`. */
export function answersAlong(
  prompt: StoredPrompt,
  route: Route,
  message: Pick<StoredAnswer, "step" | "ticket" | "key" | "value" | "reading" | "at">,
): readonly StoredAnswer[] {
  const { party, role, call } = prompt;
  const { ticket, key, at } = message;
  const decided = route.decisions.map(({ choice, branch }) => ({
    step: callsOf(prompt.step) + choice,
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

function namesIn(step: string): readonly string[] {
  return step.includes(BAR) ? step.slice(callsOf(step).length).split(BAR) : [];
}

/** With the dot after each label. */
function callsOf(step: string): string {
  return step.slice(0, step.lastIndexOf(".") + 1);
}
