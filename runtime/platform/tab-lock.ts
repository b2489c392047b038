/**
 * Gives a database to one tab at a time, with two Web Locks. A tab takes the queue lock first and
 * then the write lock, and holds both. To take over, another tab steals the queue lock, which tells
 * the holder to close. The write lock is never stolen, so two tabs never write at once.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { DiskAccess } from "./files.ts";
import { missingApiError } from "./tab-connection.ts";

type Unlock = () => Promise<void>;

/** The lock names that this page holds, so that an error does not blame another tab. */
const heldHere = new Set<string>();

/**
 * Takes the lock on a database name, and holds it until the returned function is called or the tab
 * is closed.
 */
export async function lock(name: string, access: DiskAccess): Promise<Unlock> {
  if (typeof navigator === "undefined" || !("locks" in navigator))
    throw missingApiError("the Web Locks API");
  const { ifOpen, signal, onAsked } = access;
  const waiting = ifOpen === undefined ? { ifAvailable: true } : signal ? { signal } : {};
  const queueOptions = ifOpen === "take-over" ? { steal: true } : waiting;
  const leaveQueue = await request(name, `queue/${name}`, queueOptions, onAsked);
  try {
    const unlock = await request(name, name, waiting);
    heldHere.add(name);
    return async () => {
      heldHere.delete(name);
      await unlock();
      await leaveQueue();
    };
  } catch (error) {
    await leaveQueue();
    throw error;
  }
}

/**
 * Requests the Web Lock `key` for the database `name`, and resolves with a function that releases
 * it. `onStolen` is called if another tab steals it later.
 */
function request(
  name: string,
  key: string,
  options: LockOptions,
  onStolen?: () => void,
): Promise<Unlock> {
  return new Promise((resolve, reject) => {
    let onFailure: (error: unknown) => void = reject;
    const held: Promise<unknown> = navigator.locks
      .request(key, options, (granted) => {
        if (granted === null) throw alreadyOpen(name);
        onFailure = () => onStolen?.();
        return new Promise<void>((release) => {
          resolve(async () => {
            release();
            await held;
          });
        });
      })
      .catch((error: unknown) => onFailure(error));
  });
}

function alreadyOpen(name: string): ProtocolError {
  const holder = heldHere.has(name) ? "this page" : "another tab";
  return new ProtocolError({
    code: "Storage",
    reason: "AlreadyOpen",
    what: `this tab cannot store a device (${holder} has this device open)`,
    todo: 'Close it there, or pass ifOpen: "wait" or "take-over" to Home.open',
  });
}
