/** Refuses a key share among a role's private inputs, where `keys` can lend it instead. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { BUILT_IN_KEYS } from "../../../dsl/model/keys.ts";
import { rulesFor } from "../../origin/script-rules.ts";
import { nodesWithin } from "../../monitor/local-types.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";
import { GIVE_LOCK, TAKE_LOCK } from "../calls/session-locks.ts";
import { storedInputs } from "../journal/inputs.ts";
import { storesShare } from "../journal/stored-shares.ts";
import type { KeyHolder } from "../role/key-holder.ts";

/**
 * Checks the inputs for a session that this device has not begun.
 * @param roles the roles that this device plays
 * @throws ProtocolError `InvalidInput` if they hold a share
 */
export function requireNoShare(
  scripts: ScriptsByRole,
  roles: readonly string[],
  inputs: unknown,
  keyHolder: KeyHolder | undefined,
): void {
  const own = roles.flatMap((role) => scripts[role] ?? []);
  const [script] = own;
  if (keyHolder === undefined || script === undefined || !rulesFor(script).lendsShares) return;
  if (!storesShare(storedInputs(inputs), { script, keyHolder }) || own.some(passesShareOn)) return;
  throw new ProtocolError({
    code: "InvalidInput",
    what: "the inputs hold a key share, which the session would go on using after a resharing",
    todo: `Name the key in the header, as in keys: ["vault"], and read keys.vault.share in an action. The keys ${BUILT_IN_KEYS.join(", ")} are for the built-in protocols, so make another with makeKey`,
    where: { protocol: script.protocol },
  });
}

/** Checks whether the script calls a built-in protocol, which can get its share in no other way. */
function passesShareOn(script: Script): boolean {
  return nodesWithin([script]).some(
    (node) =>
      node.instruction === "RunSubProtocol" &&
      !rulesFor(node.script).lendsShares &&
      ![TAKE_LOCK, GIVE_LOCK].includes(node.script.protocol),
  );
}
