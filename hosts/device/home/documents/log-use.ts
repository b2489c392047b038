/**
 * Records on the ledger whether a data key's log holds documents. A device that has lost the key
 * cannot look, since the key also names the log's relay channel. It therefore assumes that a log is
 * in use, unless these records show otherwise.
 */
import type { AccountContext } from "../../account/context.ts";
import { partsOf } from "../../account/device.ts";
import { readRecords, writeRecord } from "../../account/secret-records.ts";
import type { OpenDevice } from "../lifecycle.ts";
import type { DocumentLog } from "./log.ts";

type LogRecord = "NewDataKey" | "RetiredLog" | "UnusedLog" | "UsedLog" | "AbandonedLog";

/** Returns false if the key's log is known to be empty, or the user has given it up. */
export function mayHoldDocuments(context: AccountContext, id: string): boolean {
  const authors = (type: LogRecord): readonly string[] => authorsOf(context, type, id);
  if (authors("RetiredLog").length + authors("AbandonedLog").length > 0) return false;
  const holders = [
    ...authors("NewDataKey"),
    ...readRecords(context, "WrappedDataKey").flatMap((one) => (one.id === id ? one.to : [])),
  ];
  const abstaining = authors("UnusedLog");
  const isEmpty = abstaining.length > 0 && holders.every((one) => abstaining.includes(one));
  return !isEmpty || authors("UsedLog").length > 0;
}

/** Records that the log is empty, if it is. Call it only while there is nothing to post. */
export function noteIfUnused(open: OpenDevice, { key, bytes }: DocumentLog): void {
  if (bytes === 0 && !hasWritten(open, "UnusedLog", key.id))
    writeRecord(partsOf(open.account), "UnusedLog", { id: key.id });
}

/**
 * Withdraws this device's record that the log is empty. Returns false while the device must not
 * post, because the relay lacks that withdrawal.
 */
export function announceUse(open: OpenDevice, { key, bytes }: DocumentLog): boolean {
  const sets = open.relay?.accountChannel.storedSets;
  if (!hasWritten(open, "UnusedLog", key.id)) return true;
  if (!hasWritten(open, "UsedLog", key.id)) {
    writeRecord(partsOf(open.account), "UsedLog", { id: key.id });
    sets?.flush();
  }
  // A relay that is too full for the record must still get the chance to refuse the post.
  return bytes > 0 || sets?.isComplete !== false || sets.isRefused;
}

function hasWritten({ account, device }: OpenDevice, type: LogRecord, id: string): boolean {
  return authorsOf(partsOf(account), type, id).includes(device.id);
}

function authorsOf(context: AccountContext, type: LogRecord, id: string): readonly string[] {
  return readRecords(context, type).flatMap((one) => (one.id === id ? one.author : []));
}
