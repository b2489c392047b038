/**
 * Helpers for the operations that need votes from the account's devices (its *voters*): taking a
 * lock, taking a counter's next value, and revoking presence tickets. Before the vote, they choose
 * the voters whose release supports it. After a failed vote, they find the voters that did not
 * answer, for the error to name.
 */
import { formatOf, requireFormat } from "../../../runtime/ledger/format-support.ts";
import type { Call } from "./calls.ts";
import { onlineMembers } from "./context.ts";
import type { AccountContext } from "./context.ts";
import { findOnline } from "./helpers.ts";

interface QuorumRequirement {
  /** The operation's name, for the error that lists the devices to upgrade. */
  readonly feature: string;
  readonly voters: readonly string[];
  /** The number of voters that must be online and upgraded. */
  readonly needed: number;
}

/**
 * Waits until `needed` voters that run a recent enough release (format 2) are online, and returns
 * all the voters that run one.
 * @throws ProtocolError `Aborted` if too few voters are online; `Outdated` if too few of those are
 * upgraded
 */
export async function upgradedVoters(
  context: AccountContext,
  call: Call,
  { feature, voters, needed }: QuorumRequirement,
): Promise<readonly string[]> {
  const { ledger, device } = context;
  const isUpgraded = (id: string): boolean => formatOf(ledger, id) >= 2;
  const online = (): string[] => voters.filter((id) => onlineMembers(context).includes(id));
  await findOnline(context, call, voters, needed, "Aborted");
  const outdated = (): string[] => voters.filter((id) => !isUpgraded(id));
  if (!(await call.waitFor(() => online().filter(isUpgraded).length >= needed, 10, outdated)))
    requireFormat(ledger, online(), 2, feature, { device: device.id });
  return voters.filter(isUpgraded);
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
