/** The entry point for connecting a device to its account's relay. */
import { RelayConnection } from "./account-relay.ts";
import type { RelayOptions } from "./account-relay.ts";
import { connectClient } from "./connect.ts";
import type { AccountPlace } from "../transport/place.ts";

export type { AccountPlace, RelayConnection };

/** Connects to the relay and joins the account's channel there. */
export async function connectRelay(
  place: AccountPlace,
  options: RelayOptions,
): Promise<RelayConnection> {
  const client = await connectClient(place.url, options);
  try {
    return new RelayConnection(client, place, options);
  } catch (error) {
    await client.close();
    throw error;
  }
}
