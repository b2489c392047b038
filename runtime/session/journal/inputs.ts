/**
 * Preserves a device's private inputs across restarts. Their plain data is stored as it was when
 * the role began, so that a replay starts from the same state. Functions, class instances, Maps and
 * Sets come from the application again.
 */
import { isPlainObject } from "../../value/plain.ts";
import { snapshotOf } from "../../value/snapshot.ts";

export interface RestoredInputs {
  /** The plain data of the inputs, as read back from storage. */
  readonly data?: unknown;
  /**
   * True if `data` holds all of the device's private inputs, so that none must come from the
   * application again.
   */
  readonly isWhole: boolean;
}

export interface StoredInputs extends Pick<RestoredInputs, "isWhole"> {
  /** The serialised plain data of the inputs. Absent if none could be stored. */
  readonly snapshot?: string;
}

/**
 * Serialises the inputs for storage. If an object is not plain data as a whole, only its plain
 * fields are kept. A snapshot that is too large is omitted.
 */
export function storedInputs(inputs: unknown): StoredInputs {
  const whole = inputs === undefined ? undefined : storable(inputs);
  if (whole !== undefined) return { snapshot: whole, isWhole: true };
  if (!isPlainObject(inputs)) return { isWhole: false };
  const fields = Object.entries(inputs).filter(
    ([, value]) => value !== undefined && storable(value) !== undefined,
  );
  const snapshot = storable(Object.fromEntries(fields));
  return snapshot === undefined ? { isWhole: false } : { snapshot, isWhole: false };
}

/**
 * Merges the stored inputs with those passed after a restart, for a role that has already acted, so
 * that the stored data wins. Where the application passes equal data, its own objects are used, as
 * before the restart.
 */
export function mergePreferringStored(stored: unknown, given: unknown): unknown {
  if (!isPlainObject(stored) || !isPlainObject(given))
    return stored === undefined || isSame(stored, given) ? given : stored;
  const changed = Object.entries(stored).filter(([key, value]) => !isSame(value, given[key]));
  return changed.length === 0 ? given : { ...given, ...Object.fromEntries(changed) };
}

/**
 * Merges the stored inputs with those passed after a restart, for a role that has not acted yet.
 * The stored data only fills in missing fields.
 */
export function mergePreferringGiven(stored: unknown, given: unknown): unknown {
  if (!isPlainObject(stored) || !isPlainObject(given)) return given ?? stored;
  return Object.keys(stored).every((key) => key in given) ? given : { ...stored, ...given };
}

function isSame(stored: unknown, given: unknown): boolean {
  return snapshotOf(stored) === snapshotOf(given, false);
}

const MAX_SNAPSHOT_LENGTH = 8 * 1024 * 1024;

function storable(value: unknown): string | undefined {
  const snapshot = snapshotOf(value, false);
  return typeof snapshot === "string" && snapshot.length < MAX_SNAPSHOT_LENGTH
    ? snapshot
    : undefined;
}
