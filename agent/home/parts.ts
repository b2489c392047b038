/** What a device consists of while it is on. */
import type { AccountRoster, Channel, Observer, TimeSource } from "../../runtime/index.ts";
import type { AfterWriting } from "../../runtime/store/files.ts";
import { openFolder } from "../../runtime/store/open.ts";
import { AccountDevice } from "../account/device.ts";
import { BurnFolder } from "../disk/burn-folder.ts";
import { keptDevice } from "../disk/kept-device.ts";
import { readAccount, saveAccount, storeOf, upgradeAccount } from "./folder.ts";
import type { HomeFolder } from "./folder.ts";
import { openDataChannel } from "../network/data-channel.ts";
import { DeviceNetwork } from "../network/network.ts";
import { platformOf, relayAccess } from "./platform.ts";
import { connectRelay } from "../network/relay.ts";
import type { AccountPlace } from "../network/relay.ts";
import { dialDevice, listenForDevices } from "../network/web-socket.ts";
import type { Policy } from "../account/options.ts";
import { reportDamage, reportMissingLedger } from "../disk/damage.ts";

export interface OpenHomeOptions extends HomeFolder {
  readonly time: TimeSource;
  readonly policy: Policy;
  readonly observe?: Observer;
  /** As `AccountDeviceOptions.onError`. */
  readonly onError: (error: unknown) => void;
  /** As `DeviceNetworkOptions.onRefusal`. */
  readonly onRefusal?: (error: unknown) => void;
  /** Where the others can reach this device without a relay in between; any free port for 0. */
  readonly listen?: { readonly host: string; readonly port: number };
}

export interface HomeParts {
  readonly account: AccountDevice;
  readonly network: DeviceNetwork;
  /** Where the account meets now; absent where it has no relay. */
  readonly place?: () => AccountPlace;
  readonly afterWriting: AfterWriting;
  /** In the order in which they are called. */
  readonly closers: readonly (() => unknown)[];
}

/**
 * Opens the device in the folder, and connects it with the others.
 *
 * @param onRoster hears where the account goes on from elsewhere
 * @param moved where it is to be opened, if not where it was
 * @throws ProtocolError `Storage` where there is none, it is damaged, or another process has it open
 */
export async function switchOn(
  options: OpenHomeOptions,
  onRoster: (roster: AccountRoster) => void,
  moved?: AccountRoster,
): Promise<HomeParts> {
  const { folder, time, listen, onError } = options;
  const { openDisk, random } = platformOf(options);
  const { files, afterWriting, close: closeDisk } = await openDisk(folder, onError);
  const closers: (() => unknown)[] = [closeDisk];
  try {
    const store = storeOf(options, files);
    const { id, place, roster: before } = readAccount(store, folder);
    const roster = moved ?? before;
    if (moved !== undefined) saveAccount(store, id, { roster, place });
    const device = keptDevice(store, id, random);
    const marks = new BurnFolder(`${folder}/burnt`, files);
    const { ledger, report, close } = openFolder(files, `${folder}/ledger`, { roster, device: id });
    closers.unshift(close);
    upgradeAccount(store, folder);
    reportDamage(`${folder}/ledger`, report, onError);
    reportMissingLedger(files, folder, report, onError);
    const account = new AccountDevice({ ...options, device, ledger, marks, onRoster });
    closers.unshift(() => account.close());
    const direct = (channel: Channel): void => network.add(channel, "direct");
    const listening = listen && (await listenForDevices(listen, direct));
    const reachable = listening === undefined ? {} : { address: listening.address };
    const inBrowser = "RTCPeerConnection" in globalThis ? { findLine: openDataChannel } : {};
    const ways = { ...reachable, ...inBrowser, dial: dialDevice };
    const own = { device, ledger, afterWriting };
    const network = new DeviceNetwork({ ...options, ...ways, ...own });
    closers.unshift(
      () => network.close(),
      () => listening?.close(),
    );
    if (place === undefined) return { account, network, closers, afterWriting };
    const relay = await connectRelay(place, {
      ...own,
      time,
      onError,
      ...relayAccess(options, own),
      found: (channel) => network.add(channel, "relayed"),
      keep: (next) => saveAccount(store, id, { roster, place: next }),
    });
    closers.unshift(relay.leave);
    return { account, network, closers, afterWriting, place: relay.place };
  } catch (error) {
    await switchOff({ closers });
    throw error;
  }
}

/** Closes all parts, and then throws the first failure. */
export async function switchOff({ closers }: Pick<HomeParts, "closers">): Promise<void> {
  const failures: unknown[] = [];
  for (const close of closers) {
    try {
      await close();
    } catch (error) {
      failures.push(error);
    }
  }
  if (failures.length > 0) throw failures[0];
}
