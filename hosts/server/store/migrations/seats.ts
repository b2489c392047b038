/** Identifies the users of the seats (clients' places in sessions) that versions 0.2 and 0.3 stored. */
import { restore } from "../../../../runtime/value/snapshot.ts";
import type { Frame } from "../../../wire/web-frames.ts";
import type { Seat } from "../../state/manifest.ts";
import { ownerTag, ownershipOf, plainOwnership } from "../../state/owner.ts";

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
