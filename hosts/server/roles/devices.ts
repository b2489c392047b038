/**
 * Builds the `Device` of each party that the server runs in a session: the lead party `SERVER`, and
 * one for each family member that has its own party.
 */
import { systemEntropy as random } from "../../../runtime/crypto/system-entropy.ts";
import type { Device } from "../../../runtime/event/device.ts";
import { withSealingSecret } from "../../../runtime/session/parties/sealing.ts";
import { SERVER } from "../../wire/roles.ts";
import { memberKey } from "../store/server-keys.ts";
import type { SessionCopy } from "./run-scope.ts";

/**
 * The name, among a session's secrets, of the private key with which the server decrypts sealed
 * (encrypted) messages.
 */
export const SEALING_SECRET = "sealing";

/**
 * Returns the device of the server party `id`. A family member has its own derived signing key and
 * its own secrets, but all server parties share the session's sealing key, if it has one.
 */
export function deviceOf(
  { context: { key }, replica: { secrets, draft } }: SessionCopy,
  id: string,
): Device {
  const own =
    id === SERVER
      ? { signing: key.signing, erasable: secrets.erasable }
      : { signing: memberKey(key, id), erasable: secrets.of(id) };
  const device = { id, random, ...own };
  if (draft.sealingKey === undefined) return device;
  // The secret is erased when the roles or the session end. A random one then stands in, and
  // decrypts nothing.
  return withSealingSecret(device, secrets.load(SEALING_SECRET) ?? random(32));
}
