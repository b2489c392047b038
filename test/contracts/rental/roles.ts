/** Actions for the contracts of this folder, and a history as text. */
import type { HistoryEntry } from "../../../dsl/index.ts";

export const DAY_OF_STAY = new Date("2030-05-01");

export const guest = { Ask: () => "2030-05-01", Pay: () => 90, Stay: { Dispute: () => "noisy" } };
export const host = { Note: () => "a regular", Code: () => "4711" };

/** A short answer has one token. A long one hangs after two. */
export const model = {
  "Token | Done": ({ Prompt, turn }: { Prompt: string; turn: number }) => {
    if (Prompt === "short") return turn < 1 ? "Token" : "Done";
    return turn < 2 ? "Token" : new Promise<never>(() => undefined);
  },
  Token: ({ turn }: { turn: number }) => `w${turn}`,
};

export function lines(entries: readonly HistoryEntry[]): readonly string[] {
  return entries.map(
    ({ step, value, status }) =>
      `${step} ${typeof value === "string" ? value : JSON.stringify(value)} ${status}`,
  );
}
