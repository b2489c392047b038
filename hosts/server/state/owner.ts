/** How the server tells users apart. A seat's *owner* is a hash of its user's id. */
import { isBytes, isDate, isObject } from "../../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { labelled, toHex } from "../../../runtime/crypto/hash.ts";
import { canonicalText } from "../../../runtime/value/canonical.ts";
import { isPlainObject } from "../../../runtime/value/plain.ts";
import { fieldOf } from "../../../runtime/value/schema-node.ts";
import { restore, snapshotOf } from "../../../runtime/value/snapshot.ts";
import { jsonFieldsOf, textFormOf } from "./text-form.ts";

export interface Ownership {
  /** Absent if the user could be anybody. */
  readonly owner: string | undefined;
  /** Otherwise the whole value is compared, which may change, or be another user's too. */
  readonly hasId: boolean;
}

const IDS = ["id", "sub", "_id", "userId", "user_id", "uid"];
/** An id may be unique only within these. For `iss`, see OpenID Connect Core 1.0, section 5.7. */
const SCOPES = ["iss", "tenant", "tenantId", "tenant_id"];
/** The levels of a compound id, or of tenants, in which instances are read. */
const MAX_ID_DEPTH = 4;
const MAX_USER_LENGTH = 32 * 1024;
const ANYBODY: Ownership = { owner: undefined, hasId: false };

/** The advice for a user who has no owner. */
export const COMPARABLE_USER =
  "a string, or an object whose id is a string, a number or a Buffer that is unique and never changes";

type TextOf = (instance: object) => string | undefined;

export function ownershipOf(user: unknown): Ownership {
  try {
    const ownership = plainOwnership(withTextIds(user, textUnlessDate));
    // Dates come last, because version 0.3 stored owners for which it skipped them.
    return ownership.owner === undefined
      ? plainOwnership(withTextIds(user, (instance) => textFormOf(instance).text))
      : ownership;
  } catch {
    return ANYBODY;
  }
}

/** Why a user has no owner, if an instance in its id is the cause. */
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

/** Whether version 0.3, which read no text forms, gave this user's seats no owner. */
export function hadNoOwner(user: unknown): boolean {
  return plainOwnership(user).owner === undefined;
}

function textUnlessDate(instance: object): string | undefined {
  return isDate(instance) ? undefined : textFormOf(instance).text;
}

/** The fields that name a user or a tenant, with text in place of instances. */
function withTextIds(user: unknown, textOf: TextOf, depth = 0): unknown {
  if (!isRecord(user) || depth > MAX_ID_DEPTH) return textId(user, textOf);
  const record = hasIdField(user) ? user : jsonFieldsOf(user);
  if (!hasIdField(record))
    return isPlainObject(user) || Array.isArray(user) ? user : textId(user, textOf);
  const fields = [...IDS, ...SCOPES].filter((name) => name in record || name in user);
  return Object.fromEntries(
    fields.map((name) => {
      const value = fieldOf(name in record ? record : user, name);
      return [
        name,
        IDS.includes(name) ? textId(value, textOf) : withTextIds(value, textOf, depth + 1),
      ];
    }),
  );
}

function textId(id: unknown, textOf: TextOf, depth = 0): unknown {
  if (!isObject(id) || isBytes(id) || depth > MAX_ID_DEPTH) return id;
  const inner = (part: unknown): unknown => textId(part, textOf, depth + 1);
  if (Array.isArray(id)) return id.map(inner);
  if (!isPlainObject(id) || !isRecord(id)) return textOf(id) ?? id;
  return Object.fromEntries(Object.entries(id).map(([key, part]) => [key, inner(part)]));
}

/** The `sub` of a Long or a Decimal subtracts. */
function hasIdField(record: object): boolean {
  return IDS.some((field) => field in record && typeof fieldOf(record, field) !== "function");
}

function plainOwnership(user: unknown): Ownership {
  try {
    const { name, isId } = nameOf(user);
    const given = isId ? SCOPES.map((scope) => fieldOf(user, scope)) : [];
    const scopes = given.map(nameOf);
    const isUnreadable = (value: unknown, at: number): boolean =>
      isRecord(value) && !isName(scopes[at]?.name);
    if (!isName(name) || given.some(isUnreadable)) return ANYBODY;
    const names = scopes.map((scope) => scope.name);
    const text = canonicalText(names.some(isName) ? [name, ...names] : name);
    const hasId = isId && scopes.every((scope) => scope.isId);
    return { owner: toHex(labelled("aura/web/user/v1", text)), hasId };
  } catch {
    return ANYBODY;
  }
}

/** The user as a store keeps it, with the same owner: an id that is an instance becomes its text. */
export function storableUser(user: unknown): unknown {
  if (!isObject(user) || isPlainData(user) || ownershipOf(user).owner === undefined) return user;
  return withStorableIds(user, withTextIds(user, textUnlessDate));
}

function withStorableIds(value: unknown, ids: unknown): unknown {
  if (!isObject(value) || !isPlainObject(ids) || value === ids) return ids;
  // An instance that is more than an id would silently lose its getters and methods.
  if (!isPlainObject(value) && textFormOf(value).text === undefined) return value;
  const fields = Object.keys(ids).map((key) => [
    key,
    withStorableIds(fieldOf(value, key), ids[key]),
  ]);
  return { ...value, ...Object.fromEntries(fields) };
}

export function isPlainData(user: unknown): boolean {
  return typeof snapshotOf(user) === "string";
}

/** @throws ProtocolError `InvalidInput` unless the user is a little plain data, apart from its ids */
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

/** The id of a user or a tenant. A record without one is named by its whole value. */
function nameOf(value: unknown): { readonly name: unknown; readonly isId: boolean } {
  if (!isRecord(value)) return { name: idOf(value), isId: true };
  const ids = IDS.filter((field) => field in value).map((field) => idOf(fieldOf(value, field)));
  return ids.length === 0
    ? { name: dataOf(value), isId: false }
    : { name: ids.find(isName), isId: true };
}

function isRecord(value: unknown): value is object {
  const isId = isBytes(value) || typeof fieldOf(value, "toHexString") === "function";
  return typeof value === "object" && value !== null && !isId;
}

/** What a client keeps of its seat's owner. With it, a server that has forgotten the session still knows whom to tell so. */
export function ownerTag(token: string, owner = ""): string {
  return toHex(labelled("aura/web/owner/v1", token, owner));
}

/** A copy, in which getters have become values. Nothing unless the value is plain data. */
function dataOf(value: unknown): unknown {
  const snapshot = snapshotOf(value);
  return typeof snapshot === "string" ? restore(snapshot) : undefined;
}

/** Plain data, or the digits of BSON's ObjectId and UUID. */
function idOf(value: unknown): unknown {
  const toHexString = fieldOf(value, "toHexString");
  return dataOf(typeof toHexString === "function" ? Reflect.apply(toHexString, value, []) : value);
}

/** Values such as `true`, `NaN`, `{}` and `{ ok: true }` name nobody. */
function isName(value: unknown): boolean {
  if (typeof value === "number") return Math.abs(value) <= Number.MAX_SAFE_INTEGER;
  if (typeof value === "string") return value !== "";
  if (typeof value !== "object" || value === null) return typeof value === "bigint";
  return Object.values(value).some(isName);
}
