/** Estimates the heap that a session takes while its roles are in memory. The constants are measured on Node 20, and rounded up. */
import { isBytes } from "../../../dsl/built-ins.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import type { SessionReplica } from "../replica/session-replica.ts";
import { ownParties } from "../state/head.ts";

const [SESSION_BYTES, ROLE_BYTES, EVENT_BYTES] = [20_000, 80_000, 6000];
/** An event's data is also in its decoded form, in a journal and in the prompts' contexts. The roles share its strings. */
const DATA_COPIES = 4;
/** Each role has its own copy of every object, array and number in a payload, and so has the ledger. */
const ITEM_BYTES = 70;
/** Sealed payloads and params are encoded, so their items are guessed from their length. */
const BYTES_PER_ENCODED_ITEM = 16;

const itemCounts = new WeakMap<SignedEvent, number>();

export function footprintOf({ head, events }: SessionReplica): number {
  const roles = ownParties(head).reduce((sum, party) => sum + party.roles.length, 0);
  const bytesOf = (event: SignedEvent): number =>
    EVENT_BYTES +
    event.bytes.length * DATA_COPIES +
    getOrMake(itemCounts, event, () => itemsIn(event.payload)) * ITEM_BYTES * (roles + 1);
  return events.reduce((sum, event) => sum + bytesOf(event), SESSION_BYTES + roles * ROLE_BYTES);
}

function itemsIn(value: unknown): number {
  if (isBytes(value)) return value.length / BYTES_PER_ENCODED_ITEM;
  if (typeof value !== "object" || value === null) return 1;
  return Object.values(value).reduce((sum: number, each) => sum + itemsIn(each), 1);
}
