/** How the server tells users apart. A seat's *owner* is a hash of its user's id. */
import { labelled, toHex } from "../../../runtime/crypto/hash.ts";
import { canonicalText } from "../../../runtime/value/canonical.ts";
import { fieldOf } from "../../../runtime/value/schema-node.ts";
import { restore, snapshotOf } from "../../../runtime/value/snapshot.ts";

export interface Ownership {
  /** Absent if the user could be anybody. */
  readonly owner: string | undefined;
  /** Otherwise the whole value is compared, which may change, or be another user's too. */
  readonly hasId: boolean;
}

const IDS = ["id", "sub", "_id", "userId", "uid"];
/** An id may be unique only within these. For `iss`, see OpenID Connect Core 1.0, section 5.7. */
const SCOPES = ["iss", "tenant", "tenantId"];
const ANYBODY: Ownership = { owner: undefined, hasId: false };

export function ownershipOf(user: unknown): Ownership {
  try {
    const isRecord = typeof user === "object" && !(user instanceof Uint8Array);
    const fields = isRecord ? IDS.filter((name) => name in Object(user)) : [];
    const ids = fields.map((name) => fieldOf(user, name));
    const isWhole = isRecord && fields.length === 0;
    const name = isWhole ? dataOf(user) : (isRecord ? ids : [user]).map(idOf).find(isName);
    if (!isName(name)) return ANYBODY;
    const scopes = SCOPES.map((scope) => {
      const value = fieldOf(user, scope);
      return idOf(fieldOf(value, "id") ?? value);
    });
    const text = canonicalText(!isWhole && scopes.some(isName) ? [name, ...scopes] : name);
    return { owner: toHex(labelled("aura/web/user/v1", text)), hasId: !isWhole };
  } catch {
    return ANYBODY;
  }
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

/** Of instances, only BSON's ObjectId and UUID are read. Any other may print the same for every user. */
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
