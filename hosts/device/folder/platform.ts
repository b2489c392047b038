/**
 * The platform services that a device uses: disk, randomness, clock and relay connection. The
 * simulator replaces them.
 */
import type { RandomBytes } from "../../../dsl/model/action.ts";
import { systemEntropy } from "../../../runtime/crypto/system-entropy.ts";
import { passphraseKeyAsync } from "../../../runtime/crypto/vault.ts";
import { nodeDisk, untilUnlocked } from "../../../runtime/platform/node-files.ts";
import { nodeModule } from "../../../runtime/platform/node-module.ts";
import type { Disk, DiskAccess } from "../../../runtime/platform/files.ts";
import { openTab } from "../../../runtime/platform/tab-files.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { checkStoreFolder } from "../../../runtime/platform/store-location.ts";
import { wallClock } from "../../../runtime/time/wall-clock.ts";
import type { RelayAccess } from "../transport/place.ts";

export interface Platform extends Pick<RelayAccess, "connect"> {
  readonly openDisk: typeof openDisk;
  readonly random: RandomBytes;
  /**
   * A millisecond clock for network and shutdown timeouts, which must fire even if the
   * application's `time` stands still.
   */
  readonly clock: TimeSource;
  /** Returns the time at which a file's inode last changed (its ctime). Empty in a browser. */
  readonly changeTime: (path: string) => string;
  /**
   * Derives a passphrase's key without blocking. A simulation omits it and blocks, since its clock
   * would run on meanwhile.
   */
  readonly deriveKey?: typeof passphraseKeyAsync;
  /** Overrides how inodes are read. Returns `undefined` for a missing file. */
  readonly inode?: (path: string) => Inode | undefined;
}

/** A file's inode data. Times are in nanoseconds. */
export interface Inode {
  readonly number: bigint;
  readonly links: bigint;
  /** The file's birth time, or zero if the file system has not recorded it. */
  readonly born: bigint;
  readonly modified: bigint;
  /** Whether a program can set the birth time, as on macOS and Windows. */
  readonly canSetBirth: boolean;
}

/** The key of the hidden option that replaces the platform. The package does not export it. */
export const PLATFORM: unique symbol = Symbol("platform");

export interface PlatformOptions extends Pick<RelayAccess, "relayAdapter"> {
  readonly [PLATFORM]?: Platform;
}

export function platformOf(options: PlatformOptions): Platform {
  const clock = wallClock({ epochMs: 1 });
  return (
    options[PLATFORM] ?? {
      openDisk,
      random: systemEntropy,
      clock,
      changeTime,
      deriveKey: passphraseKeyAsync,
    }
  );
}

/**
 * Opens the folder in the file system, or in a browser the database of that name.
 * @param onError called when a failure has stopped all writing
 * @throws ProtocolError `Storage` if the browser has the database open already, or provides no
 * storage
 */
async function openDisk(
  folder: string,
  onError: (error: unknown) => void,
  access: DiskAccess,
): Promise<Disk> {
  if (isBrowser()) return openTab(folder, onError, access);
  checkStoreFolder("the option folder", folder, (name) => name === "keys");
  const disk = nodeDisk(folder);
  if (access.ifOpen !== undefined)
    await untilUnlocked(`${folder}/ledger`, wallClock({ epochMs: 1 }), access.signal);
  return disk;
}

export function isBrowser(): boolean {
  return nodeModule("node:fs") === undefined;
}

function changeTime(path: string): string {
  return String(nodeModule("node:fs")?.statSync(path, { bigint: true }).ctimeNs ?? "");
}

/**
 * Collects the options that a relay client needs: a replaced transport, if any, and the hook that
 * delays messages until earlier writes are on disk.
 */
export function relayAccess(
  options: PlatformOptions,
  { afterWriting }: Pick<Disk, "afterWriting">,
): RelayAccess {
  return { afterWriting, relayAdapter: options.relayAdapter, connect: platformOf(options).connect };
}
