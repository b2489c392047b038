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

/** @throws ProtocolError `Outdated` if a member would reject a renewed voting key */
export function requirePathSupport(ledger: Ledger, path: readonly Uint8Array[]): void {
  if (path.length > MAX_TREE_PATH) requireUpgrade(ledger, "voting after 1,024 account changes");
}

/** @throws ProtocolError `Outdated` if a remaining member could not read the successor */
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

function requireUpgrade(ledger: Ledger, feature: string): void {
  requireFormat(
    ledger,
    ledger.state.constitution.members.map(({ id }) => id),
    2,
    feature,
  );
}
