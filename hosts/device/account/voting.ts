/**
 * Helpers for the operations that need votes from the account's devices (its *voters*): taking a
 * lock, taking a counter's next value, and revoking presence tickets. Before the vote, they choose
 * the voters to ask. After a failed vote, they find the voters that did not
 * answer, for the error to name.
 */
import { isOutdated } from "../../../runtime/ledger/format-support.ts";
import type { Call } from "./calls.ts";
import { onlineMembers } from "./context.ts";
import type { AccountContext } from "./context.ts";
import { findOnline } from "./helpers.ts";

/**
 * Waits until `needed` of the voters are online, and returns all that are not outdated.
 * @throws ProtocolError `Aborted` if too few are online; `Outdated` if the vote needs an outdated one
 */
export async function votersToAsk(
  context: AccountContext,
  call: Call,
  voters: readonly string[],
  needed: number,
): Promise<readonly string[]> {
  await findOnline(context, call, voters, needed, "Aborted");
  return voters.filter((id) => !isOutdated(context.ledger, id));
}

/**
 * Returns the voters that wrote no event of this type in a session's last round, the highest
 * `iteration` of those events. A voter that is online and answered an earlier round may only have
 * been late, so it is listed only if no other is silent.
 */
export function silentVoters(
  context: AccountContext,
  session: string,
  type: string,
): readonly string[] {
  const { ledger } = context;
  const voters = [ledger.state.session(session)?.participants["voter"] ?? []].flat();
  const events = ledger.events({ session, type });
  const last = Math.max(...events.map(({ iteration }) => iteration));
  const silent = voters.filter(
    (id) => !events.some(({ author, iteration }) => author === id && iteration === last),
  );
  const absent = silent.filter(
    (id) => !onlineMembers(context).includes(id) || events.every(({ author }) => author !== id),
  );
  return absent.length > 0 ? absent : silent;
}
