/** Deletes old history once every voting device has chosen a retention. See `runtime/ledger/archive/expiry.ts`. */
import type { Ledger } from "../../../../runtime/ledger/ledger.ts";
import { MemoryLedger } from "../../../../runtime/ledger/memory.ts";
import { MANIFEST } from "../../../../runtime/ledger/archive/expiry.ts";
import { noteType } from "../../../../runtime/ledger/notes.ts";
import { integer, record } from "../../../../runtime/schema.ts";
import { epochsOf } from "../../../../runtime/time/durations.ts";
import { voterIds } from "../calls.ts";
import { type AccountContext, onClose } from "../context.ts";
import type * as expire from "./expire.ts";
import type { DueWork } from "../reconcile.ts";

const DAY = 86_400;

/** 0 keeps everything. */
const choices = noteType(
  "retention",
  "ChooseRetention",
  record<{ readonly epochs: number }>({ epochs: integer({ min: 0 }) }),
);

/**
 * The retention in epochs, or 0 to keep everything.
 *
 * @throws ProtocolError `InvalidInput`
 */
export function retentionOf({
  retention = Infinity,
  time,
}: Pick<AccountContext, "retention" | "time">): number {
  return retention === Infinity ? 0 : epochsOf("retention", retention, time, { min: DAY });
}

/** The retention that a device has published. */
export function choiceOf(ledger: Ledger, id: string): number {
  const own = choices.read(ledger).filter(({ author }) => author === id);
  return own.toSorted((a, b) => b.nonce - a.nonce)[0]?.payload.epochs ?? 0;
}

export function startRetention(context: AccountContext, load: () => Promise<typeof expire>): void {
  const { ledger, device, reconciler, signal } = context;
  if (!(ledger instanceof MemoryLedger)) return;
  const epochs = retentionOf(context);
  let expiry: expire.Expiry | undefined;
  const choose = async (): Promise<unknown> => choices.write(context, { epochs });
  // As work of its own, a failed download shows in `pending` and is retried.
  const prepare = async (): Promise<void> => {
    expiry = new (await load()).Expiry(context, ledger.history);
  };
  const due = (): readonly DueWork[] => {
    if (!voterIds(context).includes(device.id)) return [];
    if (choiceOf(ledger, device.id) !== epochs)
      return [{ subject: "choice", waitingFor: [], run: choose }];
    if (epochs === 0) return [];
    return expiry?.due() ?? [{ subject: "setup", waitingFor: [], run: prepare }];
  };
  reconciler.add({ kind: "retention", due });
  onClose(
    signal,
    ledger.subscribe(
      ({ type, session }) =>
        (type === MANIFEST || session === choices.session) && reconciler.wake(),
    ),
  );
}
