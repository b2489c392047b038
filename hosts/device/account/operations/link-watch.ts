/** Starts this device's part in links once the account uses them, so that the pages of other accounts never load it. */
import { openedStep } from "../../../../runtime/event/record.ts";
import { recentSessions } from "../../../../runtime/ledger/live.ts";
import { onClose } from "../context.ts";
import type { KeyContext } from "../key-change/context.ts";
import { loadInitiator } from "./load-initiator.ts";

/** The name of both the key and the protocol. */
export const LINK = "link";

export function watchForLinks(context: KeyContext): void {
  const { ledger, signal, onError } = context;
  let isStarted = false;
  const start = async (): Promise<void> => {
    const { respondToLinks } = await loadInitiator();
    if (!signal.aborted) respondToLinks(context);
  };
  const check = (sessions: readonly ({ readonly protocol: string } | undefined)[]): void => {
    const isUsed =
      ledger.state.constitution.keys.some(({ keyset }) => keyset === LINK) ||
      sessions.some((session) => session?.protocol === LINK);
    if (isStarted || !isUsed) return;
    isStarted = true;
    start().catch((error: unknown) => {
      // The next session tries again.
      isStarted = false;
      onError(error);
    });
  };
  const stop = ledger.subscribe(({ step, session }) => {
    if (!isStarted && step === openedStep) check([ledger.state.session(session)]);
  });
  onClose(signal, stop);
  check(recentSessions(ledger));
}
