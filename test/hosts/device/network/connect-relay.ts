import { RelayConnection } from "../../../../hosts/device/network/account-relay.ts";
import type { RelayOptions } from "../../../../hosts/device/network/account-relay.ts";
import { connectClient } from "../../../../hosts/device/network/connect.ts";
import type { AccountPlace } from "../../../../hosts/device/transport/place.ts";

/** Joins an account's channel without a device around it. */
export async function connectRelay(place: AccountPlace, options: RelayOptions) {
  return new RelayConnection(await connectClient(place.url, options), place, options);
}
