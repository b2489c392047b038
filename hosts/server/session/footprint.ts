/**
 * Estimates the heap that a session takes while its roles are in memory, so that the cache of idle
 * sessions can stay within `limits.cachedBytes`. The estimate adds up the session's roles, events,
 * secrets and manifest (its stored state). The constants are measured on Node 20, and rounded up.
 */
import { isBytes } from "../../../dsl/support/built-ins.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import type { SessionReplica } from "../replica/session-replica.ts";
import { ownParties } from "../state/manifest.ts";
import type { Manifest } from "../state/manifest.ts";

const ROLE_BYTES = 80_000;
const EVENT_BYTES = 6000;
/** The estimated heap overhead of the session itself, and of each subprotocol that it calls. */
const SESSION_BYTES = 12_000;
/**
 * The number of in-memory copies of stored data, which is held both encoded and decoded. The roles
 * share an event's strings, and a journal also keeps its pages.
 */
const EVENT_COPIES = 3;
const SECRET_COPIES = 4;
const MANIFEST_COPIES = 2;
/**
 * The size of one object, array or number in a payload. The ledger and each role have their own
 * copy.
 */
const ITEM_BYTES = 70;
/**
 * The assumed size of an item in sealed payloads and params, whose items cannot be counted because
 * they are encoded.
 */
const BYTES_PER_ENCODED_ITEM = 16;

const itemCounts = new WeakMap<SignedEvent, number>();

export function estimateHeapBytes({ manifest, events, secrets }: SessionReplica): number {
  const roles = ownParties(manifest).reduce((sum, party) => sum + party.roles.length, 0);
  const bytesOf = (event: SignedEvent): number =>
    EVENT_BYTES +
    event.bytes.length * EVENT_COPIES +
    getOrMake(itemCounts, event, () => countItems(event.payload)) * ITEM_BYTES * (roles + 1);
  const rest =
    roles * ROLE_BYTES +
    secrets.bytes * SECRET_COPIES +
    applicationDataLength(manifest) * MANIFEST_COPIES;
  const sessions = new Set(events.map(({ session }) => session)).size;
  return events.reduce((sum, event) => sum + bytesOf(event), sessions * SESSION_BYTES + rest);
}

/** Returns the total length of the application's data in a manifest. */
function applicationDataLength({ start, inbox, reassignments = [] }: Manifest): number {
  const texts = [
    start?.params ?? "",
    ...[...(start?.users ?? []), ...reassignments].map(({ user }) => user),
    ...(inbox?.values ?? []),
    ...(inbox?.answers ?? []).map(({ value }) => value),
  ];
  return texts.reduce((sum, { length }) => sum + length, 0);
}

function countItems(value: unknown): number {
  if (isBytes(value)) return value.length / BYTES_PER_ENCODED_ITEM;
  if (typeof value !== "object" || value === null) return 1;
  return Object.values(value).reduce((sum: number, each) => sum + countItems(each), 1);
}
