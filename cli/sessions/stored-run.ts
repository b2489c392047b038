/**
 * Converts a server's stored session to a run for the explorer: its signed events (the receipt),
 * plus the users and waits that only the store knows.
 */
import { NEVER } from "../../hosts/server/state/manifest.ts";
import type { ShownRun, ShownStep, ShownWait } from "../explorer/model.ts";
import { runOfReceipt, startOf } from "../explorer/signed-run.ts";
import type { FoundSession } from "./find.ts";
import { idText } from "./print.ts";
import { statusOf, userText } from "./words.ts";

/**
 * Builds the explorer's run for a stored session.
 * @param now the current time in milliseconds
 */
export function storedRun(
  session: FoundSession,
  steps: readonly ShownStep[],
  now: number,
): ShownRun {
  const { entry, receipt } = session;
  const status = `As of ${new Date(now).toISOString().slice(0, 19).replace("T", " ")} UTC: ${statusOf(entry, now).join("; ")}`;
  if (receipt === undefined) {
    const title = `session ${idText(entry)} has not begun`;
    return { title, status, lanes: [], moments: [], arrows: [], waits: [], broken: [] };
  }
  const run = runOfReceipt(receipt, steps, (party, role) => {
    const player = entry.users.find((each) => each.party === party && each.role === role);
    return player && userText(player);
  });
  const waits = currentWaits(run, session, startOf(receipt));
  return { ...run, title: `stored as ${idText(entry)}; ${run.title}`, status, waits };
}

/**
 * Returns the waits to draw. A wait without `to`, the index of the moment at which it ended, is
 * unfinished. Each unfinished wait of the receipt gets its stored deadline, and each prompt that a
 * person has yet to answer adds a wait. If the session has ended, the unfinished waits end at its
 * last moment instead.
 * @param start the time of the first event in seconds, from which deadlines are measured
 */
function currentWaits(
  { lanes, moments, waits }: ShownRun,
  { entry: { waiting, state }, manifest }: FoundSession,
  start: number,
): readonly ShownWait[] {
  const last = moments.length - 1;
  if (state === "ended") return waits.map((wait) => ({ to: last, ...wait }));
  const deadlineAfterStart = (step: string): number | undefined => {
    const deadline = waiting.find((wait) => wait.step === step)?.deadline;
    const manifestDeadline = manifest.waits?.find((wait) => wait.step === step)?.deadline ?? NEVER;
    const second = deadline === undefined ? manifestDeadline : deadline.getTime() / 1000;
    return second < NEVER ? Math.floor(second) - start : undefined;
  };
  const prompts = waiting.flatMap(({ kind, step = "", from }) =>
    lanes.flatMap(({ device, role }, lane): ShownWait[] => {
      const isAsked = from.some((each) => each.role === role && (each.party ?? device) === device);
      const wait = { lane, from: last, step, at: step, until: deadlineAfterStart(step) };
      return kind === "answer" && isAsked
        ? [{ ...wait, missing: [], have: 0, need: 1, isPrompt: true }]
        : [];
    }),
  );
  return [
    ...waits.map((wait) =>
      wait.to === undefined ? { ...wait, until: deadlineAfterStart(wait.step) } : wait,
    ),
    ...prompts,
  ];
}
