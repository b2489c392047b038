/**
 * Compares, adjusts and validates sharings. A sharing is a key's list of holders and its threshold.
 */
import { ProtocolError } from "../../../dsl/index.ts";
import type { ProtocolErrorReason } from "../../../dsl/errors/errors.ts";
import { quotedInput } from "../../../dsl/errors/quoted-input.ts";
import type { Constitution, Ledger, Member } from "../../../runtime/index.ts";
import type { Sharing } from "./options.ts";
import { isRecoveryKit } from "../../../runtime/account/kit.ts";
import { MAX_MEMBERS } from "../../../runtime/account/constitution-schema.ts";

const MAX_NAME_LENGTH = 32;

/** Copies only `members` and `threshold` out of a larger object, such as a key's public package. */
export function sharingOf({ members, threshold }: Sharing): Sharing {
  return { members, threshold };
}

export function isSameSharing(a: Sharing | undefined, b: Sharing | undefined): boolean {
  if (a === undefined || b === undefined) return false;
  return a.threshold === b.threshold && isSameSet(a.members, b.members);
}

export function isSameSet(a: readonly string[], b: readonly string[]): boolean {
  return a.toSorted().join() === b.toSorted().join();
}

/** Returns true if the sharing has at least its threshold of members. */
export function isReachable(sharing: Sharing | undefined): sharing is Sharing {
  return sharing !== undefined && sharing.members.length >= sharing.threshold;
}

/** Returns the sharing without the members that have left the account. */
export function withoutFormer({ state }: Ledger, { members, threshold }: Sharing): Sharing {
  return { members: members.filter((id) => state.member(id) !== undefined), threshold };
}

/** Adds candidates to the members until they reach the threshold or the candidates run out. */
export function fillToThreshold(
  { members, threshold }: Sharing,
  candidates: readonly string[],
): Sharing {
  const all = [...new Set([...members, ...candidates])];
  return { members: all.slice(0, Math.max(threshold, members.length)), threshold };
}

export function idsOf(members: readonly { readonly id: string }[]): readonly string[] {
  return members.map(({ id }) => id);
}

/** Returns the members that can come online, which a recovery kit never does. */
export function liveMembers({ state }: Ledger): readonly Member[] {
  return state.constitution.members.filter((member) => !isRecoveryKit(member));
}

export function guardiansOf(ledger: Ledger): readonly string[] {
  return idsOf(liveMembers(ledger).filter(({ kind }) => kind === "guardian"));
}

/** Returns the current constitution and its known ancestors, newest first. */
export function lineageOf({ state }: Ledger): readonly Constitution[] {
  const lineage: Constitution[] = [];
  for (
    let at = state.past(state.constitution.hash);
    at !== undefined;
    at = state.past(at.previous ?? "")
  )
    lineage.push(at);
  return lineage;
}

/**
 * Checks that the holders are distinct members of the given kind, and that the threshold suits
 * their number.
 * @throws ProtocolError `InvalidInput` otherwise
 */
export function requireSharing(
  ledger: Ledger,
  { members, threshold }: Sharing,
  kind: Member["kind"],
): void {
  const eligible = idsOf(liveMembers(ledger).filter((member) => member.kind === kind));
  const stranger = members.find((id) => !eligible.includes(id));
  const choose = `Choose among the account's ${kind}s (${eligible.join(", ") || "none yet"}), or invite one first`;
  if (stranger !== undefined)
    throw invalid(`the account has no ${kind} ${quotedInput(stranger, { mark: "'" })}`, choose);
  if (members.length === 0) throw invalid("the list of members is empty", choose);
  if (new Set(members).size < members.length)
    throw invalid("a member is listed twice", "List each member once");
  const size = members.length;
  if (Number.isInteger(threshold) && threshold >= Math.min(2, size) && threshold <= size) return;
  throw invalid(
    `the threshold cannot be ${quotedInput(threshold)} of ${size} members`,
    size > 2
      ? `Choose a threshold from 2 to ${size}`
      : `Choose threshold ${size}, or other members`,
  );
}

/**
 * Checks that `members` is an array, for callers without type checking.
 * @throws ProtocolError `InvalidInput` otherwise
 */
export function requireMembers(sharing: Partial<Sharing> | undefined): void {
  if (!Array.isArray(sharing?.members))
    throw invalid(
      "the key's members are not given as a list",
      'Pass { members: ["laptop", "phone"], threshold: 2 }',
    );
  requireNames("members", sharing.members);
}

/**
 * Bounds a list of device ids or key names, before it is searched or shown in an error.
 * @throws ProtocolError `InvalidInput` if no account could have so many, or such a name
 */
export function requireNames(
  option: string,
  names: readonly unknown[],
  reason?: ProtocolErrorReason,
): void {
  const todo = `List at most ${MAX_MEMBERS} names, each of up to ${MAX_NAME_LENGTH} characters`;
  if (names.length > MAX_MEMBERS)
    throw invalid(`${option} has ${names.length} entries`, todo, reason);
  const at = names.findIndex((name) => typeof name !== "string" || name.length > MAX_NAME_LENGTH);
  if (at >= 0) throw invalid(`entry ${at + 1} of ${option} is not a name`, todo, reason);
}

function invalid(what: string, todo: string, reason?: ProtocolErrorReason): ProtocolError {
  return new ProtocolError({ code: "InvalidInput", reason, what, todo });
}
