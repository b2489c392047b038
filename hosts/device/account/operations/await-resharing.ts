/** Waits for the resharing that follows a removal. */
import { ProtocolError } from "../../../../dsl/index.ts";
import { WEEK } from "../key-change/context.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { DueWork } from "../reconcile.ts";

export async function keysReshared(
  { reconciler, time }: KeyContext,
  dueWork: () => Promise<readonly DueWork[]>,
  signal: AbortSignal | undefined,
): Promise<void> {
  const isDone = async (): Promise<boolean> => (await dueWork()).length === 0;
  if (await reconciler.until(isDone, { deadline: time.epoch() + WEEK, signal })) return;
  const due = await dueWork();
  const missing = [...new Set(due.flatMap(({ waitingFor }) => waitingFor))];
  throw new ProtocolError({
    code: "Timeout",
    what: `these keys are not reshared yet: ${due.map(({ subject }) => subject).join(", ")}`,
    todo: `Bring ${missing.join(", ") || "their holders"} online; resharing then continues by itself`,
    missing,
  });
}
