/** Formats the output of `aura sessions` as a table or as JSON. */
import { aligned } from "../terminal/table.ts";
import type { Entry } from "./entry.ts";
import type { Listing } from "./listing.ts";
import { ageText, abbreviatedList, shortened, statusOf, userText } from "./words.ts";

const COLUMNS = ["STATE", "PROTOCOL", "ID", "AGE", "USERS", "STATUS"];
const MAX_CELL = 64;
const STALL_ADVICE =
  "To continue a stalled or blocked session, correct the cause and call service.retry(id). To end and undo it, call service.cancel(id). --json shows each id in full.";

export function tableOf({ sessions, counts }: Listing, now: number): readonly string[] {
  if (sessions.length === 0) return ["No sessions found."];
  const rows = sessions.map((entry) => [
    entry.state,
    shortened(entry.protocol ?? "?", MAX_CELL),
    idText(entry),
    ageText(entry.since, now),
    abbreviatedList([...new Set(entry.users.flatMap((user) => userText(user) ?? []))]) || "-",
    statusOf(entry, now).join("; "),
  ]);
  const totals = Object.entries(counts).map(([state, count]) => `${count} ${state}`);
  const hidden = Object.values(counts).reduce((sum, count) => sum + count, -sessions.length);
  const more = hidden > 0 ? ` ${hidden} not shown: raise --limit, or filter.` : "";
  const advice = sessions.some(({ stalled, blocked }) => stalled ?? blocked) ? [STALL_ADVICE] : [];
  return [...aligned([COLUMNS, ...rows]), ...advice, `${totals.join(", ")}.${more}`];
}

/**
 * Formats a session's id so that it can be passed back to the command. Uses the application's own
 * `id` if it prints unchanged. Otherwise uses a prefix of the store's row id (`key`), with the
 * shortened id or the room's name in parentheses.
 */
export function idText({ id, key, room }: Entry): string {
  if (id !== key && shortened(id, MAX_CELL) === id) return id;
  const name = id === key ? room : id;
  return key.slice(0, 12) + (name === undefined ? "" : ` (${shortened(name, MAX_CELL / 2)})`);
}

/**
 * Formats JSON for a terminal, also escaping the C1 controls and direction marks that
 * `JSON.stringify` leaves as they are.
 */
export function jsonOf(value: unknown): string {
  return JSON.stringify(value, undefined, 2).replaceAll(/[^\P{C}\n]/gu, (sign) =>
    sign.replaceAll(/./g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`),
  );
}
