/**
 * Identifies users. The server compares them by their *owner*, which is a hash of the user's id.
 *
 * A user is any value that the application passes or that its `authenticate` returns, such as a
 * string, a database row or a token's claims. The same person must get the same owner each time,
 * and two people never may, since the owner decides who can resume a session or answer a prompt.
 * So `{ id: 7, name: "Ann" }` and `{ id: 7 }` have the same owner, but `{ id: 7, tenant: "a" }` and
 * `{ id: 7, tenant: "b" }` do not. A value that identifies nobody, such as `true`, has no owner.
 */
import { isBytes, isDate, isObject } from "../../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { labelled, toHex } from "../../../runtime/crypto/hash.ts";
import { canonicalText } from "../../../runtime/value/canonical.ts";
import { isPlainObject } from "../../../runtime/value/plain.ts";
import { fieldOf } from "../../../runtime/value/schema-node.ts";
import { restore, snapshotOf } from "../../../runtime/value/snapshot.ts";
import { jsonFieldsOf, textFormOf } from "./text-form.ts";

export interface Ownership {
  /** The hash of the user's id. Absent if the value identifies nobody in particular. */
  readonly owner: string | undefined;
  /**
   * True if the owner comes from an id. Otherwise it comes from the whole value, which may change
   * or be shared with another user.
   */
  readonly hasId: boolean;
}

const ID_FIELDS = ["id", "sub", "_id", "userId", "user_id", "uid"];
/**
 * The fields that scope an id, which may be unique only within them. For `iss`, see OpenID Connect
 * Core 1.0, section 5.7.
 */
const SCOPE_FIELDS = ["iss", "tenant", "tenantId", "tenant_id"];
/** The nesting depth up to which class instances are read in a compound id or a tenant. */
const MAX_ID_DEPTH = 4;
const MAX_USER_LENGTH = 32 * 1024;
const ANONYMOUS: Ownership = { owner: undefined, hasId: false };

/** The advice in errors about a user who cannot be identified. */
export const COMPARABLE_USER =
  "a string, or an object whose id is a string, a number or a Buffer that is unique and never changes";

/**
 * Converts an id that is a class instance, such as a driver's UUID, to text. Returns `undefined` if
 * it cannot.
 */
type TextOf = (instance: object) => string | undefined;

/**
 * Computes the owner of a user, which is any value that the application passes. It hashes the first
 * usable field of `ID_FIELDS`, together with any `SCOPE_FIELDS`, or else the whole value. Never
 * throws.
 */
export function ownershipOf(user: unknown): Ownership {
  try {
    const ownership = plainOwnership(withTextIds(user, textUnlessDate));
    // Use Dates only as a last resort, because version 0.3 skipped them and its stored owners must
    // still match.
    return ownership.owner === undefined
      ? plainOwnership(withTextIds(user, (instance) => textFormOf(instance).text))
      : ownership;
  } catch {
    return ANONYMOUS;
  }
}

/** Explains why a user has no owner, if the cause is a class instance in its id. */
export function idFault(user: unknown): string | undefined {
  if (ownershipOf(user).owner !== undefined) return undefined;
  let fault: string | undefined;
  try {
    withTextIds(user, (instance) => {
      const form = textFormOf(instance);
      fault ??= form.fault;
      return form.text;
    });
  } catch {
    return undefined;
  }
  return fault === undefined ? undefined : `is identified by an instance whose ${fault}`;
}

function textUnlessDate(instance: object): string | undefined {
  return isDate(instance) ? undefined : textFormOf(instance).text;
}

/**
 * Extracts the fields that identify a user or a tenant, replacing class instances with their text.
 */
function withTextIds(user: unknown, textOf: TextOf, depth = 0): unknown {
  if (!isRecord(user) || depth > MAX_ID_DEPTH) return textId(user, textOf);
  const record = hasIdField(user) ? user : jsonFieldsOf(user);
  if (!hasIdField(record))
    return isPlainObject(user) || Array.isArray(user) ? user : textId(user, textOf);
  const fields = [...ID_FIELDS, ...SCOPE_FIELDS].filter((name) => name in record || name in user);
  return Object.fromEntries(
    fields.map((name) => {
      const value = fieldOf(name in record ? record : user, name);
      return [
        name,
        ID_FIELDS.includes(name) ? textId(value, textOf) : withTextIds(value, textOf, depth + 1),
      ];
    }),
  );
}

/** Replaces the class instances in an id, which may be compound, with their text. */
function textId(id: unknown, textOf: TextOf, depth = 0): unknown {
  if (!isObject(id) || isBytes(id) || depth > MAX_ID_DEPTH) return id;
  const inner = (part: unknown): unknown => textId(part, textOf, depth + 1);
  if (Array.isArray(id)) return id.map(inner);
  if (!isPlainObject(id) || !isRecord(id)) return textOf(id) ?? id;
  return Object.fromEntries(Object.entries(id).map(([key, part]) => [key, inner(part)]));
}

/**
 * Returns true if the record has an id field. Methods do not count, because a Long or a Decimal has
 * a `sub` that subtracts.
 */
export function hasIdField(record: object): boolean {
  return ID_FIELDS.some((field) => field in record && typeof fieldOf(record, field) !== "function");
}

/** Hashes the id and scopes of a user whose ids are plain data. */
export function plainOwnership(user: unknown): Ownership {
  try {
    const { name, isId } = identifierOf(user);
    const given = isId ? SCOPE_FIELDS.map((scope) => fieldOf(user, scope)) : [];
    const scopes = given.map(identifierOf);
    const isUnreadable = (value: unknown, at: number): boolean =>
      isRecord(value) && !canIdentify(scopes[at]?.name);
    // A scope that cannot be read leaves the user anonymous, since ignoring it could merge users of
    // different tenants.
    if (!canIdentify(name) || given.some(isUnreadable)) return ANONYMOUS;
    const names = scopes.map((scope) => scope.name);
    const text = canonicalText(names.some(canIdentify) ? [name, ...names] : name);
    const hasId = isId && scopes.every((scope) => scope.isId);
    return { owner: toHex(labelled("aura/web/user/v1", text)), hasId };
  } catch {
    return ANONYMOUS;
  }
}

/**
 * Converts a user for storage by replacing ids that are class instances with their text. The owner
 * stays the same.
 */
export function storableUser(user: unknown): unknown {
  if (!isObject(user) || isPlainData(user) || ownershipOf(user).owner === undefined) return user;
  return withStorableIds(user, withTextIds(user, textUnlessDate));
}

/** Copies a user, with its id fields replaced by their text forms from `ids`. */
function withStorableIds(value: unknown, ids: unknown): unknown {
  if (!isObject(value) || !isPlainObject(ids) || value === ids) return ids;
  // Leave other class instances unconverted, since a copy would silently lose their getters and
  // methods.
  if (!isPlainObject(value) && textFormOf(value).text === undefined) return value;
  const fields = Object.keys(ids).map((key) => [
    key,
    withStorableIds(fieldOf(value, key), ids[key]),
  ]);
  return { ...value, ...Object.fromEntries(fields) };
}

function isPlainData(user: unknown): boolean {
  return typeof snapshotOf(user) === "string";
}

/**
 * Serializes a user for storage.
 * @param name describes the user in the error message
 * @throws ProtocolError `InvalidInput` unless the user is a small amount of plain data, apart from
 * its ids
 */
export function storedUser(user: unknown, name: string): string {
  const snapshot = snapshotOf(storableUser(user));
  if (typeof snapshot === "string" && snapshot.length <= MAX_USER_LENGTH) return snapshot;
  const why = typeof snapshot === "string" ? "it is too large" : snapshot.message;
  const fault = idFault(user);
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${name} cannot be stored: ${why}${fault === undefined ? "" : `. It ${fault}`}`,
    todo: "Use a little plain data, such as { id } with a string, a number or a Buffer, and look the rest up in actions",
  });
}

/**
 * Returns the id of a user or a tenant. A record without an id field is identified by its whole
 * value.
 */
function identifierOf(value: unknown): { readonly name: unknown; readonly isId: boolean } {
  if (!isRecord(value)) return { name: plainId(value), isId: true };
  const ids = ID_FIELDS.filter((field) => field in value).map((field) =>
    plainId(fieldOf(value, field)),
  );
  return ids.length === 0
    ? { name: plainCopy(value), isId: false }
    : { name: ids.find(canIdentify), isId: true };
}

/**
 * Returns true for an object that may have id fields, as opposed to a value that is itself an id,
 * such as a Buffer or an ObjectId.
 */
function isRecord(value: unknown): value is object {
  const isId = isBytes(value) || typeof fieldOf(value, "toHexString") === "function";
  return typeof value === "object" && value !== null && !isId;
}

/**
 * Returns a hash of a client's resumption token and its owner, which the client stores. With it, a
 * server can check that the same user has returned, even after it has forgotten the session.
 */
export function ownerTag(token: string, owner = ""): string {
  return toHex(labelled("aura/web/owner/v1", token, owner));
}

/** Returns a copy of plain data with its getters evaluated, or `undefined` for anything else. */
function plainCopy(value: unknown): unknown {
  const snapshot = snapshotOf(value);
  return typeof snapshot === "string" ? restore(snapshot) : undefined;
}

/** Returns an id as plain data, converting BSON's ObjectId and UUID to hex. */
function plainId(value: unknown): unknown {
  const toHexString = fieldOf(value, "toHexString");
  return plainCopy(
    typeof toHexString === "function" ? Reflect.apply(toHexString, value, []) : value,
  );
}

/**
 * Returns true if the value can identify a user. Values such as `true`, `NaN`, `{}` and
 * `{ ok: true }` cannot.
 */
function canIdentify(value: unknown): boolean {
  if (typeof value === "number") return Math.abs(value) <= Number.MAX_SAFE_INTEGER;
  if (typeof value === "string") return value !== "";
  if (typeof value !== "object" || value === null) return typeof value === "bigint";
  return Object.values(value).some(canIdentify);
}
