/** Builds the `Device` of each server party in a session, with its keys and secrets. */
import { systemEntropy as random } from "../../../runtime/crypto/system-entropy.ts";
import type { Device } from "../../../runtime/event/device.ts";
import { withSealingSecret } from "../../../runtime/session/parties/sealing.ts";
import { SERVER } from "../../wire/roles.ts";
import { memberKey } from "../store/server-keys.ts";
import type { SessionCopy } from "./run-scope.ts";

/** The name of the server's sealing key among a session's secrets. */
export const SEALING_SECRET = "sealing";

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
  return withSealingSecret(device, secrets.load(SEALING_SECRET) ?? random(32));
}
