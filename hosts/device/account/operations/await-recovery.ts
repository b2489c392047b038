/** Waits for the work that follows a recovery. */
import { ProtocolError } from "../../../../dsl/index.ts";
import { requireFormat } from "../../../../runtime/ledger/format-support.ts";
import { ROUND_TRIP, WEEK, isUpgraded } from "../key-change/context.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { PendingWork } from "../reconcile.ts";

const KINDS: ReadonlySet<string> = new Set(["restore", "reshare", "session-epoch"]);

export async function recoveryFollowedUp(
  context: KeyContext,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { reconciler, time, ledger } = context;
  const pending = async (): Promise<readonly PendingWork[]> =>
    (await reconciler.pending()).filter(({ kind }) => KINDS.has(kind));
  const waitingFor = async (): Promise<readonly string[]> => [
    ...new Set((await pending()).flatMap((work) => work.waitingFor)),
  ];
  const isDone = async (): Promise<boolean> => (await pending()).length === 0;
  if (await reconciler.until(isDone, { deadline: time.epoch() + 4 * ROUND_TRIP, signal })) return;
  for (const work of await pending()) {
    if (work.waitingFor.every((id) => !isUpgraded(context, id)))
      requireFormat(
        ledger,
        work.waitingFor,
        2,
        "the new device has the account, but completing the recovery",
      );
  }
  if (await reconciler.until(isDone, { deadline: time.epoch() + 2 * WEEK, signal })) return;
  const missing = await waitingFor();
  throw new ProtocolError({
    code: "Timeout",
    what: `the new device has the account, but the recovery still waits for ${missing.join(", ") || "the account's devices"}`,
    todo: "Bring them online and it completes by itself. If a device is lost too, recover again and name it",
    missing,
  });
}
