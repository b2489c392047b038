/**
 * Describes a session's state in English, for the terminal and the explorer. `now` is always in
 * milliseconds.
 */
import { printable } from "../../runtime/event/show.ts";
import { durationText } from "../output/duration.ts";
import type { Entry, Player, Waiting } from "./entry.ts";

const MAX_LISTED_NAMES = 3;
const MAX_NAME_LENGTH = 40;

/** Returns one clause for each thing that the session is doing or waiting for. */
export function statusOf(entry: Entry, now: number): readonly string[] {
  const { state, stalled, blocked, waiting, running = [], endedAt } = entry;
  const retry = (at: Date | undefined): string =>
    at === undefined ? "" : ` (next attempt ${dueText(at, now)})`;
  if (state === "ended") return [endText(entry, now), ...orphanText(entry)];
  // A session that has ended can still be blocked. If an action has `retryAt`, its `attempt` is the
  // number of the attempt to come.
  const clauses = [
    ...(stalled === undefined ? [] : [stallText(stalled)]),
    ...(blocked === undefined ? [] : [`cannot run: ${blocked.cause}${retry(blocked.retryAt)}`]),
    ...(endedAt === undefined ? [] : [endText(entry, now)]),
    ...running.map(({ step, attempt, retryAt, cause }) =>
      retryAt === undefined
        ? `runs ${step}, attempt ${attempt}${cause === undefined ? "" : `, after: ${cause}`}`
        : `attempt ${attempt - 1} at ${step} failed${cause === undefined ? "" : `: ${cause}`}${retry(retryAt)}`,
    ),
    ...waiting.map(
      (wait) => waitText(wait) + (wait.deadline ? ` (${dueText(wait.deadline, now)})` : ""),
    ),
  ];
  const status = clauses.length === 0 ? ["waits for the server"] : clauses.map(printable);
  return [...status, ...orphanText(entry)];
}

function orphanText({ orphans = [] }: Entry): readonly string[] {
  const names = orphans.map(({ step, idempotencyKey }) => `${step} (key ${idempotencyKey})`);
  return names.length === 0 ? [] : [printable(`keeps for onOrphan: ${abbreviatedList(names)}`)];
}

/** Formats the time between `then` and `now`, in either direction. */
export function ageText(then: Date, now: number): string {
  return durationText(Math.round(Math.abs(now - then.getTime()) / 1000), 2);
}

export function userText({ user, name = user }: Player): string | undefined {
  return name === undefined ? undefined : shortened(name, MAX_NAME_LENGTH);
}

export function shortened(text: string, most: number): string {
  return printable(text.length > most ? `${text.slice(0, most - 1)}…` : text);
}

export function abbreviatedList(names: readonly string[]): string {
  const more = names.length - MAX_LISTED_NAMES;
  return names.slice(0, MAX_LISTED_NAMES).join(", ") + (more > 0 ? ` and ${more} more` : "");
}

function stallText({ step, attempts, cause }: NonNullable<Entry["stalled"]>): string {
  return `${step} failed after ${attempts} ${attempts === 1 ? "attempt" : "attempts"}: ${cause}`;
}

function endText({ error, cause, endedAt }: Entry, now: number): string {
  const when = endedAt === undefined ? "" : ` ${ageText(endedAt, now)} ago`;
  if (error === undefined) return `completed${when}`;
  const detail = error.detail === undefined ? "" : ` (${JSON.stringify(error.detail)})`;
  return printable(
    `aborted${when}: ${error.reason ?? error.code}${error.step === undefined ? "" : ` at ${error.step}`}${detail}${cause === undefined ? "" : `: ${cause}`}`,
  );
}

function waitText({ kind, step, from }: Waiting): string {
  const who = [...new Set(from.map(({ role }) => role))]
    .map((role) => {
      const names = from.flatMap((each) => (each.role === role ? (userText(each) ?? []) : []));
      return names.length === 0 ? role : `${abbreviatedList(names)} as ${role}`;
    })
    .join(" and ");
  return {
    answer: `waits for ${who} to answer ${step}`,
    message: `waits for ${step} from ${who}`,
    connection: `waits for ${who || "its clients"} to connect`,
    timer: `pauses at ${step}`,
  }[kind];
}

function dueText(at: Date, now: number): string {
  return `${at.getTime() < now ? "overdue by" : "due in"} ${ageText(at, now)}`;
}
