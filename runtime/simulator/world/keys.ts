/** The keys of simulated devices. */
import { accountRoster } from "../../account/authority.ts";
import type { AccountRoster } from "../../account/authority.ts";
import { boundedCache } from "../../bounded-cache.ts";
import { seededEntropy } from "../../crypto/entropy.ts";
import { concatBytes, labelled } from "../../crypto/hash.ts";
import { makeVotingSecret, votingKeyOf } from "../../crypto/voting-key.ts";
import type { VotingSecret } from "../../crypto/voting-key.ts";
import { deviceOf, drawDeviceSecrets, publicSide } from "../../event/device.ts";
import type { Device } from "../../event/device.ts";

/**
 * Keys are cached, because they are slow to derive and depend only on the device's name. Each
 * simulation replaces the device's `random`.
 */
const keysByName = boundedCache<Device>(256);
const votingSecrets = boundedCache<VotingSecret>(256);
const rosters = boundedCache<AccountRoster>(64);

/**
 * Returns the keys of the simulated device with this name. With `isTagged`, it signs with a cheap
 * keyed hash instead of Ed25519.
 */
export function keysOf(name: string, isTagged: boolean): Device {
  const keys = keysByName.getOrMake(name, () =>
    deviceOf(name, drawDeviceSecrets(seededEntropy("simulated device", name))),
  );
  if (!isTagged) return keys;
  const tag = (message: Uint8Array): Uint8Array => {
    const half = labelled("aura/simulator/tag/v1", keys.signing.secretKey, message);
    return concatBytes(half, half);
  };
  return { ...keys, signing: { tag, ...keys.signing } };
}

/**
 * Returns the secret with which a device signs its votes on membership changes. It covers only four
 * membership versions.
 */
export function votingSecretOf(name: string): VotingSecret {
  return votingSecrets.getOrMake(name, () =>
    makeVotingSecret(seededEntropy("simulated vote", name)(32), 0, 4),
  );
}

/** Returns the initial member list of an account of these devices. It is cached by their names. */
export function rosterOf(devices: readonly Device[]): AccountRoster {
  const names = devices.map(({ id }) => id).join(" ");
  return rosters.getOrMake(names, () =>
    accountRoster(
      devices.map((each) => ({
        ...publicSide(each),
        votingKey: votingKeyOf(votingSecretOf(each.id)),
      })),
    ),
  );
}
