/**
 * Records on the ledger that a data key's log holds documents. A device that has lost the key
 * cannot look, since the key also names the log's relay channel.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { AccountContext } from "../account/context.ts";
import { readRecords, writeRecord } from "../account/secret-records.ts";
import type { DeviceContext } from "../context/device-context.ts";
import type { DocumentLog } from "./log.ts";
import { kitsOf } from "../account/kit-records.ts";

/** Returns the ids of the keys whose logs have had documents that were neither moved nor given up. */
export function idsOfUsedLogs(context: AccountContext): readonly string[] {
  const ids = (type: "UsedLog" | "RetiredLog" | "AbandonedLog"): readonly string[] =>
    readRecords(context, type).map(({ id }) => id);
  const ended = new Set([...ids("RetiredLog"), ...ids("AbandonedLog")]);
  return [...new Set(ids("UsedLog"))].filter((id) => !ended.has(id));
}

/** Like `idsOfUsedLogs`, without the logs that a remaining device uses, whose first post may be on its way. */
export function idsOfFormerUse(context: AccountContext): readonly string[] {
  const uses = readRecords(context, "UsedLog").filter(({ isByVoter }) => isByVoter);
  return idsOfUsedLogs(context).filter((id) => uses.every((use) => use.id !== id));
}

/**
 * Records that the log is in use. Returns false while the device must not post to an empty log,
 * because the relay lacks that record, or the key as wrapped for a recovery kit.
 */
export function announceUse(open: DeviceContext, { key, bytes }: DocumentLog): boolean {
  const context = open.account;
  const sets = open.relay?.accountChannel.storedSets;
  // The relay does not keep a removed device's records.
  if (!readRecords(context, "UsedLog").some(({ id, isByVoter }) => id === key.id && isByVoter)) {
    try {
      writeRecord(context, "UsedLog", { id: key.id });
      sets?.flush();
    } catch (error) {
      if (!(error instanceof ProtocolError) || error.code !== "Storage") throw error;
      // With a full disk, the relay is the only place that can still take the changes.
      if (kitsOf(open.ledger).length === 0) return true;
    }
  }
  if (bytes > 0) return true;
  if (!isWrappedForKits(open, key.id)) return false;
  // A relay that is too full for the record must still get the chance to refuse the post.
  return sets?.isComplete !== false || sets.isRefused;
}

/** Returns true if the ledger has the data key as wrapped for each recovery kit. */
export function isWrappedForKits(open: DeviceContext, keyId: string): boolean {
  const wraps = readRecords(open.account, "WrappedDataKey").filter(
    ({ id, isByVoter }) => id === keyId && isByVoter,
  );
  return kitsOf(open.ledger).every((kit) => wraps.some(({ to }) => to === kit.id));
}
