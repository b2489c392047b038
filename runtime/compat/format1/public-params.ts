/**
 * Lets a sub-protocol call whose params derive from an encrypted message work with format 1
 * devices. Those publish every call's params and hash them into the nested session's id. Later
 * formats withhold such params, and so compute a different id.
 */
import { openedStep } from "../../event/record.ts";
import type { Session } from "../../event/session.ts";
import { FORMAT_SESSION, supportsFormat } from "../../ledger/format-support.ts";
import type { Task } from "../../task.ts";
import { abortWatch } from "../../wait/aborts.ts";
import type { SessionWait } from "../../wait/aborts.ts";
import { waitFor } from "../../wait/watch.ts";
import type { CalleeForms } from "../format-rules.ts";

/**
 * Picks which of a call's two possible nested sessions to join, the one that publishes its params
 * or the one that withholds them: whichever a participant has opened. If none has, it picks
 * `withheld` once all peers are known to support format 2, the caller has aborted, or the wait
 * times out. So this device never publishes the params itself.
 * @param patience epochs to wait for a participant whose format is unknown
 */
export function* pickCalleeSession(
  { withheld, published }: CalleeForms,
  self: string,
  wait: SessionWait,
  patience: number,
): Task<Session> {
  const { ledger, time } = wait;
  const players = Object.values(withheld.participants).flat();
  const peers = players.filter((id) => id !== self);
  const isOpened = ({ id }: Session): boolean =>
    ledger.events({ session: id, step: openedStep, authors: players }).length > 0;
  const needNotWait = (): boolean => supportsFormat(ledger, peers, 2) || wait.aborts().decided;
  return yield* waitFor({
    ...abortWatch(wait),
    sessions: [...wait.sessions, withheld.id, published.id, FORMAT_SESSION],
    check: () => [withheld, published].find(isOpened) ?? (needNotWait() ? withheld : undefined),
    deadline: time.epoch() + patience,
    atDeadline: () => withheld,
    missing: () => peers,
  });
}
