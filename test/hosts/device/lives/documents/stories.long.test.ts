/** Short lives with documents. Those with a step switched off test the invariants themselves. */
import { afterEach, expect, it, vi } from "vitest";
import { DocumentLibrary } from "../../../../../hosts/device/documents/library.ts";
import { DocumentLog } from "../../../../../hosts/device/documents/log.ts";
import { DocumentLogs } from "../../../../../hosts/device/documents/logs.ts";
import * as fences from "../../../../../hosts/device/documents/fences.ts";
import { LogAuthors } from "../../../../../hosts/device/documents/authors.ts";
import * as logUse from "../../../../../hosts/device/documents/log-use.ts";
import * as copy from "../../../../../hosts/device/documents/copy.ts";
import { DocumentCustody } from "../../../../../hosts/device/documents/custody.ts";
import { FormerRelayList } from "../../../../../hosts/device/disk/former-relays.ts";
import * as recoveryEvents from "../../../../../hosts/device/account/recovery-set/recovery-events.ts";
import { StoredSets } from "../../../../../hosts/device/network/channel/stored-sets.ts";
import { scriptedLife } from "../run.ts";

const entrusted = ["addGuardian", "makeKey", "entrust"] as const;
const pair = ["addDevice", "createDocument"] as const;

afterEach(() => void vi.restoreAllMocks());

it.each([
  [[...entrusted, ...pair, "editOffline", "recoverAll", "useRemovedDevice", "recoverAll"]],
  [[...pair, "backup", "editOnFullDisk", "moveRelay", "editOffline", "restore", "deleteDocument"]],
  [["editOften"]],
  [["addDevice", ...pair, "lost", "useRemovedDevice", "adopt", "useRemovedDevice"]],
  [[...pair, "removeSelf", "rollBackRelay", "useRemovedDevice"]],
  [[...pair, "removeSelf", "wipeRelay", "leaveToRemoved", "addDevice"]],
] as const)("keeps every invariant in %j", async (script) => {
  expect(await scriptedLife(1, script)).toContainEqual(expect.stringMatching(/of document 1/));
});

it("fails a life in which the relay's log is never truncated", async () => {
  vi.spyOn(DocumentLog.prototype, "truncate").mockResolvedValue();
  await expect(scriptedLife(1, ["editOften"])).rejects.toThrow("the relay keeps");
});

it("fails a life in which devices do not refill a relay", async () => {
  const script = ["createDocument", "rollBackRelay", "addDevice"] as const;
  await scriptedLife(1, script);
  vi.spyOn(DocumentLibrary.prototype, "forgetPosted").mockReturnValue();
  await expect(scriptedLife(1, script)).rejects.toThrow("documents do not converge");
});

const removal = [...pair, "removeSelf", "useRemovedDevice"] as const;

it("fails a life without fences", async () => {
  await scriptedLife(1, removal);
  vi.spyOn(fences, "postFences").mockReturnValue();
  await expect(scriptedLife(1, removal)).rejects.toThrow("from a removed device");
});

it("fails a life in which documents stay under the first key", async () => {
  const update: DocumentLogs["update"] = Reflect.get(DocumentLogs.prototype, "update");
  vi.spyOn(DocumentLogs.prototype, "update").mockImplementation(function (
    this: DocumentLogs,
    keys,
    currentIds,
  ) {
    update.call(this, keys, this.current === undefined ? currentIds : [this.current.key.id]);
  });
  await expect(scriptedLife(1, removal)).rejects.toThrow(/^.*can decrypt/);
});

const written = [...entrusted, "createDocument"] as const;

it("fails a life in which a move leaves unread documents behind", async () => {
  const script = [...written, "recoverAndMove", "recoverAll", "moveBack"] as const;
  await scriptedLife(1, script);
  vi.spyOn(copy, "copyLogs").mockResolvedValue(true);
  vi.spyOn(FormerRelayList.prototype, "add").mockReturnValue();
  await expect(scriptedLife(1, script)).rejects.toThrow(/^.*says recoverable, but its relay lacks/);
});

it("fails a life in which a fence counts before its place", async () => {
  const script = [...written, "recoverBeforeRestore"] as const;
  await scriptedLife(1, script);
  vi.spyOn(LogAuthors.prototype, "restart").mockReturnValue();
  await expect(scriptedLife(1, script)).rejects.toThrow(/^.*(the last copy|says isCurrent)/);
});

it("fails a life in which a device leaves with unsent changes", async () => {
  const script = [...pair, "removeWithUnsent"] as const;
  await scriptedLife(1, script);
  vi.spyOn(DocumentCustody.prototype, "beforeLeaving").mockResolvedValue();
  await expect(scriptedLife(1, script)).rejects.toThrow(/^.*lacks edit/);
});

it("fails a life in which freeing the quota waits for the escrow, which waits for the quota", async () => {
  const script = [...written, "recoverAtQuota"] as const;
  // Otherwise the escrow travels with the recovery's events, which do not wait for the quota.
  vi.spyOn(recoveryEvents, "decidesRecovery").mockReturnValue(false);
  await scriptedLife(1, script);
  vi.spyOn(StoredSets.prototype, "isRefused", "get").mockReturnValue(false);
  // The record of a log's use depends on the same guard, and would fail the life earlier.
  vi.spyOn(logUse, "announceUse").mockReturnValue(true);
  await expect(scriptedLife(1, script)).rejects.toThrow(/^.*nothing syncs/);
});

it("removes no document after a recovery that leaves no space for a second copy", async () => {
  const log = await scriptedLife(1, [...written, "recoverNearQuota"]);
  expect(log.filter((line) => line.includes("deleted"))).toEqual([]);
});
