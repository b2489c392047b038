/**
 * Decides which values are users. A failed login often yields a truthy value, such as `[]` or
 * `{ error }`, so only a value that is an id or has one counts.
 */
import { isBytes, isError, isObject } from "../../../dsl/support/built-ins.ts";
import { fieldOf } from "../../../runtime/value/schema-node.ts";
import { hasIdField, idFault, ownershipOf } from "./owner.ts";
import { jsonFieldsOf } from "./text-form.ts";

/**
 * Explains why a value identifies no user, as a clause that follows its name and quotes nothing of
 * it. Returns `undefined` for a user.
 */
export function userFault(user: unknown): string | undefined {
  if (isError(user)) return "is an error";
  if (Array.isArray(user)) return "is an array";
  const { owner, hasId } = ownershipOf(user);
  const isId = !isObject(user) || isBytes(user) || fieldOf(user, "toHexString") !== undefined;
  if (!isId && !hasIdField(user) && !hasIdField(jsonFieldsOf(user))) return "has no id";
  if (owner === undefined) return idFault(user) ?? "has no id that the server can compare";
  return hasId ? undefined : "has a tenant without an id";
}

/** Like `userFault`, for the result of `authenticate`, which may also be the anonymous `true`. */
export function loginFault(user: unknown): string | undefined {
  return user === true ? undefined : userFault(user);
}
