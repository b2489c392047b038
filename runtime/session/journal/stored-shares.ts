/** Keeps key shares out of stored inputs, where they would outlive a resharing. */
import type { Script } from "../../../dsl/projection/script.ts";
import { isBytes, isObject } from "../../../dsl/support/built-ins.ts";
import { rulesFor } from "../../origin/script-rules.ts";
import { fits, publicPackage } from "../../schema.ts";
import { partsOf } from "../../value/parts.ts";
import { isPlainObject } from "../../value/plain.ts";
import { restore } from "../../value/snapshot.ts";
import { storedInputs } from "./inputs.ts";
import type { StoredInputs } from "./inputs.ts";
import { holdsShare } from "./leaks.ts";

/** The part of a `KeyHolder` that is used. */
export interface Shares {
  shares(): readonly { readonly secret: Uint8Array }[];
}

interface Role {
  readonly script: Script;
  readonly keyHolder?: Shares | undefined;
}

/** Checks whether the stored inputs of an application's role would hold a share. */
export function storesShare({ snapshot }: StoredInputs, { script, keyHolder }: Role): boolean {
  if (keyHolder === undefined || !rulesFor(script).lendsShares) return false;
  if (snapshot === undefined || snapshot.length < 32) return false;
  const stored = restore(snapshot);
  return [...partsOf(stored)].some(isKeyShare) || holdsShare(stored, readableShares(keyHolder));
}

/**
 * Like `storedInputs`, but omits each field that holds a share. After a restart, that field comes
 * from the application again.
 */
export function storedWithoutShares(inputs: unknown, role: Role): StoredInputs {
  const all = storedInputs(inputs);
  if (!storesShare(all, role)) return all;
  if (!isPlainObject(inputs)) return { isWhole: false };
  const fields = Object.entries(inputs).filter(
    ([name, value]) => !storesShare(storedInputs({ [name]: value }), role),
  );
  const rest = storedInputs(Object.fromEntries(fields));
  // The inputs may themselves be a share.
  return storesShare(rest, role) ? { isWhole: false } : { ...rest, isWhole: false };
}

/** A session without `keys` must also run if the store of shares is damaged, or asynchronous. */
function readableShares(keyHolder: Shares): readonly Uint8Array[] {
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
