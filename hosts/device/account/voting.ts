/** Choosing the voters for a lock, counter or revocation. */
import { formatOf, requireFormat } from "../../../runtime/ledger/format-support.ts";
import type { Call } from "./calls.ts";
import { onlineMembers } from "./context.ts";
import type { AccountContext } from "./context.ts";
import { findOnline } from "./helpers.ts";

interface Election {
  /** The subject of the error that names the devices to upgrade. */
  readonly feature: string;
  readonly voters: readonly string[];
  readonly needed: number;
}

/** The voters that support format 2, once enough of them are online. */
export async function upgradedVoters(
  context: AccountContext,
  call: Call,
  { feature, voters, needed }: Election,
): Promise<readonly string[]> {
  const { ledger, device } = context;
  const isUpgraded = (id: string): boolean => formatOf(ledger, id) >= 2;
  const online = (): string[] => voters.filter((id) => onlineMembers(context).includes(id));
  await findOnline(context, call, voters, needed, "Aborted");
  if (!(await call.waitFor(() => online().filter(isUpgraded).length >= needed, 10)))
    requireFormat(ledger, online(), 2, feature, { device: device.id });
  return voters.filter(isUpgraded);
}
