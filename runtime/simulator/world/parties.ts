/**
 * The keys and roster for a simulated session whose participants, called parties, share no account.
 * Such a session has its own private ledger.
 */
import type { AccountRoster } from "../../account/authority.ts";
import { seededEntropy } from "../../crypto/entropy.ts";
import { sealingKeyOf } from "../../crypto/hpke.ts";
import type { Device } from "../../event/device.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";
import { rosterOf } from "../../session/parties/roster.ts";
import type { Party } from "../../session/parties/roster.ts";
import { isSealed } from "../../session/sealing/offers.ts";

export interface PrivateRoster {
  readonly roster: AccountRoster;
  readonly parties: readonly Party[];
}

/**
 * Returns the secret key with which a simulated party decrypts sealed messages. It depends only on
 * the party's id.
 */
export function sealingSecretOf(id: string): Uint8Array {
  return seededEntropy("simulated party", id)(32);
}

/**
 * Builds the member list of a session's private ledger. The parties get encryption keys only if the
 * scripts have sealed steps.
 */
export async function privateRoster(
  players: readonly Device[],
  scripts: ScriptsByRole,
): Promise<PrivateRoster> {
  const hasSealing = isSealed(Object.values(scripts));
  const parties = await Promise.all(
    players.map(async ({ id, signing }) => ({
      id,
      key: signing.publicKey,
      sealingKey: hasSealing ? await sealingKeyOf(sealingSecretOf(id)) : undefined,
    })),
  );
  return { parties, roster: rosterOf(parties) };
}
