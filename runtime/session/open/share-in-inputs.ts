/** Refuses a key share among a role's private inputs, which are stored until the role ends. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { BUILT_IN_KEYS } from "../../../dsl/model/keys.ts";
import { isBytes, isObject } from "../../../dsl/support/built-ins.ts";
import { rulesFor } from "../../origin/script-rules.ts";
import { nodesWithin } from "../../monitor/local-types.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";
import { fits, publicPackage } from "../../schema.ts";
import { partsOf } from "../../value/parts.ts";
import { restore } from "../../value/snapshot.ts";
import { GIVE_LOCK, TAKE_LOCK } from "../calls/session-locks.ts";
import { storedInputs } from "../journal/inputs.ts";
import { holdsShare } from "../keys/leaks.ts";
import type { KeyHolder } from "../role/key-holder.ts";

/**
 * Checks the inputs for a session that this device has not begun.
 * @param roles the roles that this device plays
 * @throws ProtocolError `InvalidInput` if a share would be stored with them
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
  const { snapshot } = storedInputs(inputs);
  if (snapshot === undefined || snapshot.length < 32) return;
  const stored = restore(snapshot);
  const hasShare =
    [...partsOf(stored)].some(isKeyShare) || holdsShare(stored, readableShares(keyHolder));
  if (!hasShare || own.some(passesShareOn)) return;
  throw new ProtocolError({
    code: "InvalidInput",
    what: "the inputs hold a key share, which would stay on disk with the session after a resharing",
    todo: `Name the key in the header, as in keys: ["vault"], and read keys.vault.share in an action. The keys ${BUILT_IN_KEYS.join(", ")} are for the built-in protocols, so make another with makeKey`,
    where: { protocol: script.protocol },
  });
}

/** A session without `keys` must also run if the store of shares is damaged, or asynchronous. */
function readableShares(keyHolder: KeyHolder): readonly Uint8Array[] {
  try {
    return keyHolder.shares().map(({ secret }) => secret);
  } catch {
    return [];
  }
}

function isKeyShare(part: unknown): boolean {
  if (!isObject(part) || !("secret" in part) || !("publicPackage" in part)) return false;
  return isBytes(part.secret) && fits(publicPackage, part.publicPackage);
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
