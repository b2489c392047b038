/** Waits for the compensation of a run that has ended, whose journal is in its folder. */
import type { Effects } from "../../../runtime/session/journal/effects.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { secondAfter } from "../../wire/seconds.ts";

/** An action that has not answered by then no longer holds the folder. Compensation waits as long for it. */
const ACTION_SECONDS = 30;

export function hasUndo({ roles }: Effects): boolean {
  return [...roles].some((role) => role.hasUndo);
}

/** Returns false if steps are left for the next run, because the journal could not be written. */
export async function undone(effects: Effects, time: TimeSource): Promise<boolean> {
  const [{ watch }, epoch] = [effects.changes, secondAfter(time, ACTION_SECONDS)];
  const undoers = () => [...effects.roles].flatMap(({ undoer }) => undoer ?? []);
  await waitUntil(() => [...effects.roles].every((role) => role.isDone || !role.hasUndo), {
    watch,
    deadline: { time, epoch },
  });
  await waitUntil(() => undoers().every(({ isPending }) => !isPending), { watch });
  return undoers().every(({ isUnfinished }) => !isUnfinished);
}
