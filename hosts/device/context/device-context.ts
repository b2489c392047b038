/**
 * What the open device gives each of its parts. A part that needs another one takes it as a further
 * argument. The relay's connection and the parts call each other, so a part's constructor only
 * subscribes: it must not read `relay` or ask for the standing.
 */
import type { ProtocolError, ProtocolErrorReason } from "../../../dsl/errors/errors.ts";
import type { AccountRoster, TimeSource } from "../../../runtime/index.ts";
import type { Backlog } from "../../../runtime/wait/backlog.ts";
import type { NegotiatedClient } from "../../wire/log-client.ts";
import type { Account } from "../account/account.ts";
import type { Reconciler } from "../account/reconcile.ts";
import type { DeviceStanding, Standing } from "../account/standing.ts";
import type { HomeOptions } from "../folder/options.ts";
import type { RelayConnection } from "../network/account-relay.ts";
import type { DeviceNetwork } from "../network/network.ts";
import type { Storage } from "./storage.ts";

export interface DeviceContext extends Pick<Storage, "device" | "ledger"> {
  readonly options: HomeOptions;
  readonly storage: Storage;
  readonly time: TimeSource;
  /** The clock for network timeouts, which is independent of the application's `time`. */
  readonly clock: TimeSource;
  /** The epoch of `time` at which the device opened. */
  readonly openedAt: number;
  readonly network: DeviceNetwork;
  /** Absent if the account has no relay. */
  readonly relay: RelayConnection | undefined;
  /** Reports whether events of the account have yet to arrive. */
  readonly backlog: Backlog;
  /** Replaced when a restored device has caught up, so do not keep a reference. */
  readonly account: Account;
  readonly reconciler: Reconciler;

  standing(): DeviceStanding;
  /** True if a restore was recognised since the device opened, also after it has caught up. */
  readonly wasRestored: boolean;
  /** Fires when the standing becomes `closed`. Running side effects then get some time to finish. */
  readonly closing: AbortSignal;
  /** True once that time is over, and the folder may belong to another process. */
  readonly isClosed: boolean;
  /** Registers a cleanup that runs before the connections and the storage close. */
  onClose(close: () => Promise<void>): void;

  /** Calls back after account events, and when the roster, the standing or the connections may have changed. */
  watch(listener: () => void): () => void;
  /** Schedules one call of the `watch` listeners, in a microtask. */
  notify(): void;
  /** Runs background work, and passes any exception to `onError`. */
  reporting(work: () => void): void;

  /**
   * Adopts a roster that no quorum has voted for, as after a recovery or a manual override.
   * Sessions, locks and connections continue.
   */
  adopt(roster: AccountRoster): Promise<void>;
  /** Opens a separate connection to any relay. The caller must close it. */
  connectTo(url: string, onError: (error: unknown) => void): Promise<NegotiatedClient>;

  requireOpen(todo?: string): void;
  /**
   * Throws unless the device has one of the `allowed` standings, by default that of a voter.
   * @param name the subject of the error message, for example "inviting"
   */
  require(name: string, allowed?: readonly Standing[]): void;
  /** Builds an error that names this device. `missing` lists the devices that the operation still needs. */
  error(
    code: Exclude<ProtocolError["code"], "Aborted">,
    what: string,
    todo: string,
    missing?: readonly string[],
  ): ProtocolError;
  /** Like `error`, for the code `Aborted`. */
  aborted(
    reason: ProtocolErrorReason,
    what: string,
    todo: string,
    missing?: readonly string[],
  ): ProtocolError;
}
