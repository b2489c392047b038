/** Identifies the users of the seats (clients' places in sessions) that earlier releases stored. */
import { isObject } from "../../../../dsl/support/built-ins.ts";
import { sameValue } from "../../../../runtime/value/canonical.ts";
import { fieldOf } from "../../../../runtime/value/schema-node.ts";
import { restore } from "../../../../runtime/value/snapshot.ts";
import { credentialHash } from "../../../wire/credential.ts";
import type { Frame } from "../../../wire/web-frames.ts";
import type { Seat } from "../../state/manifest.ts";
import { ownerTag, ownershipOf, plainOwnership } from "../../state/owner.ts";
import { loginFault } from "../../state/user-fault.ts";

/**
 * Recomputes the user id hash (`owner`) of a client's entry that version 0.2 stored, since that
 * version recognized fewer kinds of user ids. Such an entry is recognized by its lack of a
 * `credential`.
 */
export function withCurrentOwner(stored: Seat): Seat {
  if (stored.credential !== undefined || stored.user === undefined) return stored;
  return { ...stored, owner: ownershipOf(restore(stored.user)).owner };
}

/**
 * Returns true if a seat has no owner, and this user can be the reason: version 0.3 could not read
 * an id that is a class instance. Only the user of a new login can show that.
 */
export function isStoredWithoutOwner(
  { token, tag }: { readonly token: string; readonly tag: string },
  user: unknown,
): boolean {
  return tag === ownerTag(token) && plainOwnership(user).owner === undefined;
}

/**
 * Returns true if neither a seat nor the folder of its returning client records a login to compare
 * with, because version 0.2 stored them.
 */
export function isStoredWithoutLogin(
  { credential }: Pick<Seat, "credential">,
  frame: Frame<"hello" | "resume">,
): boolean {
  return credential === undefined && frame.type === "resume" && frame.login.user === undefined;
}

/** A seat's user that has no id. Releases up to 0.5 admitted any truthy value. */
interface UserWithoutId {
  /**
   * Returns true if a login, although it has no id either, has this user's form, and so is not the
   * application's way to refuse one.
   */
  readonly resembles: (user: unknown) => boolean;
  /** Returns true if a login is this user's, even if it has since been given an id. */
  readonly isSame: (user: unknown, frame: Frame<"hello" | "resume">) => boolean;
}

/** Returns the seat's user if it has no id, and otherwise `undefined`. */
export function userWithoutId(seat: Pick<Seat, "user" | "credential">): UserWithoutId | undefined {
  const stored = seat.user === undefined ? true : restore(seat.user);
  if (loginFault(stored) === undefined) return undefined;
  const fields = fieldsOf(stored);
  const isAnonymous = ownershipOf(stored).owner === undefined;
  const formOf = (user: unknown): unknown =>
    Object.fromEntries(
      // Such a user may be no more than `{ ok: true }`, whose opposite has the same fields.
      fieldsOf(user).map(([name, value]) => [name, isAnonymous && value === false]),
    );
  return {
    resembles: (user) => sameValue(formOf(user), formOf(stored)),
    isSame: (user, frame) =>
      frame.credential === undefined
        ? seat.credential === credentialHash(frame) && hasFields(user, fields)
        : seat.credential === credentialHash(frame) || (!isAnonymous && hasFields(user, fields)),
  };
}

function hasFields(user: unknown, fields: readonly (readonly [string, unknown])[]): boolean {
  const isKept = ([name, value]: readonly [string, unknown]): boolean =>
    sameValue(fieldOf(user, name), value);
  return fields.length > 0 && fields.every(isKept);
}

function fieldsOf(user: unknown): readonly (readonly [string, unknown])[] {
  const fields = isObject(user) ? Object.entries<unknown>({ ...user }) : [];
  return fields.filter(([, value]) => value !== undefined);
}
