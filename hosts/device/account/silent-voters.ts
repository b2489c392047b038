/** Finding the voters that did not vote on a lock or counter. Only code that is loaded on demand needs it. */
import { onlineMembers } from "./context.ts";
import type { AccountContext } from "./context.ts";

/**
 * The voters of a session that wrote no event of this type in its last round. One that is online and answered an earlier
 * round may only have been late, and is named only if no other is silent.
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
