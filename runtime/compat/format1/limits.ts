/**
 * Enforces the limits that format 1, an earlier wire format, puts on an account's lifetime. Format
 * 1 devices reject events beyond the limits, so no device writes one until all have upgraded.
 */
import type { SuccessorPayload } from "../../account/successor.ts";
import { MAX_TREE_PATH } from "../../crypto/voting-path.ts";
import { requireFormat } from "../../ledger/format-support.ts";
import type { Ledger } from "../../ledger/ledger.ts";

const MAX_ACCOUNT_EVENTS_PER_DEVICE = 65_536;
/**
 * The number of account events reserved for membership changes, so that a device that cannot
 * upgrade can still be removed.
 */
const RESERVED = 1024;
/**
 * The types of account events that may not use the last `RESERVED` nonces. A nonce numbers a
 * device's account events.
 */
const ROUTINE: ReadonlySet<string> = new Set([
  "CachePresenceTicket",
  "IncrementCounter",
  "ReserveCounterRange",
  "GrantOperationLock",
]);

/** @throws ProtocolError `Outdated` if a member would reject an account event with this nonce */
export function requireNonceSupport(ledger: Ledger, nonce: number, type: string): void {
  if (nonce >= MAX_ACCOUNT_EVENTS_PER_DEVICE - (ROUTINE.has(type) ? RESERVED : 0))
    requireUpgrade(ledger, "going beyond 65,536 account events per device");
}

/**
 * Checks that all members can read a vote with this Merkle path, which proves the key that signed
 * the vote. One tree of voting keys lasts for 1,024 account changes. Each renewal then adds a
 * certificate for the next tree to the path, which makes it longer than format 1 allows.
 * @throws ProtocolError `Outdated` if the path is that long, and a member reads only format 1
 */
export function requirePathSupport(ledger: Ledger, path: readonly Uint8Array[]): void {
  if (path.length > MAX_TREE_PATH) requireUpgrade(ledger, "voting after 1,024 account changes");
}

/**
 * Checks that the members who stay in the account can read a successor: the constitution
 * (membership configuration) that is proposed to replace the current one. A constitution lists all
 * former members. If they make it too large for an event, the payload omits those that the current
 * one lists, and sets `inherits`, a field that format 1 lacks.
 * @throws ProtocolError `Outdated` if `inherits` is set, and a member who stays reads only format 1
 */
export function requireSuccessorSupport(
  ledger: Ledger,
  { constitution, inherits }: SuccessorPayload,
): void {
  const remaining = constitution.members
    .map(({ id }) => id)
    .filter((id) => ledger.state.member(id) !== undefined);
  if (inherits === true)
    requireFormat(ledger, remaining, 2, "an account with this many former members");
}

/** Throws `Outdated`, naming `feature`, unless all current members read format 2. */
function requireUpgrade(ledger: Ledger, feature: string): void {
  requireFormat(
    ledger,
    ledger.state.constitution.members.map(({ id }) => id),
    2,
    feature,
  );
}
