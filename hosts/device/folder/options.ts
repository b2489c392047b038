/** The options of `Home.open`, and their defaults. */
import type { Awaitable } from "../../../dsl/model/action.ts";
import type { Duration } from "../../../dsl/model/duration.ts";
import { wallClock } from "../../../runtime/index.ts";
import type { Observer, Orphan, TimeSource } from "../../../runtime/index.ts";
import { epochsOf } from "../../../runtime/time/durations.ts";
import type { Policy } from "../account/options.ts";
import type { IceServer } from "../network/data-channel.ts";
import type { FromContact } from "../contacts/card.ts";
import type { HomeFolder } from "./folder.ts";

/** Options of `Home.open`. @tier everyday */
export interface OpenHomeOptions extends HomeFolder {
  /**
   * The clock for timeouts. Defaults to the wall clock with one-second epochs. All devices of an
   * account must use the same epoch length.
   */
  readonly time?: TimeSource;
  /** Asks this device's user for consent. Without it, the device refuses every request that needs consent. */
  readonly policy?: Policy | undefined;
  /** Receives each step of each session, without payloads. See `loggingTo` and `spansTo`. */
  readonly observe?: Observer;
  /** Receives errors that belong to no call: a full disk, a policy that throws, a fork. */
  readonly onError: (error: unknown) => void;
  /**
   * Receives each action whose answer no session's result accounts for, so that you can undo or
   * record its side effect. That includes sessions that ended while the device was closed. Without
   * it, the device keeps the orphan of a `once` action until it is opened with one, and `onError`
   * gets the reason `Orphaned`.
   */
  readonly onOrphan?: ((orphan: Orphan & FromContact) => Awaitable<void>) | undefined;
  /**
   * How long `close` waits for running actions, `save` and `onOrphan`: a duration, or a number of epochs, which
   * may be 0. Defaults to `"10s"`. A `once` action that is still running then is reported as an orphan.
   */
  readonly closeTimeout?: number | Duration;
  /**
   * The behaviour if another tab or process has the device open. `"wait"` opens it once that has
   * closed or crashed. `"take-over"` also asks a tab to close; a process is not asked. By default,
   * `open` fails with the reason `AlreadyOpen`.
   */
  readonly ifOpen?: "wait" | "take-over" | undefined;
  /** With `ifOpen`, cancels the opening. It has no effect once `open` has resolved. */
  readonly signal?: AbortSignal;
  /**
   * Called when another tab takes the device over. The `Home` works until the function has finished, for up to
   * `closeTimeout`, and then closes itself. Without it, `onError` gets the reason `TakenOver`. If the other tab
   * has opened the device already, as while this page was in the back/forward cache, the `Home` is closing when this is called.
   */
  readonly onTakeOver?: (() => Awaitable<void>) | undefined;
  /** Receives the reason when a connection to another device fails or is refused, such as one from a stranger. */
  readonly onRefusal?: (error: unknown) => void;
  /** Accepts direct connections from the other devices. Port 0 picks a free one. */
  readonly listen?: { readonly host: string; readonly port: number };
  /**
   * Overrides the detection of a restored backup, which writes nothing until it has caught up. Pass `true` after
   * restoring a disk image or a browser profile, and `false` for a copy that is known to be the latest state.
   */
  readonly restored?: boolean;
  /**
   * Replaces and saves this device's relay URL, for a relay whose address or token has changed. It also gives a relay to
   * an account that has none. `Home.moveRelay` changes the URL on all devices. After a change here, the account is not
   * `recoverable` until enough guardians have been online at that relay.
   */
  readonly relay?: string | undefined;
  /** STUN and TURN servers for direct connections between browsers. Without any, only those on one network connect. */
  readonly iceServers?: readonly IceServer[];
  /**
   * Deletes finished sessions and superseded account events after this time: a duration such as `"90d"`.
   * The minimum is 86,400 epochs, a day on the default clock. It takes effect once every voting device has set
   * one, and the longest applies. By default nothing is deleted.
   */
  readonly retention?: Duration;
}

export interface HomeOptions extends OpenHomeOptions {
  readonly time: TimeSource;
}

/** One day in epochs of the default clock. */
export const DAY = 86_400;

export function defaultTime(): TimeSource {
  return wallClock({ epochMs: 1000 });
}

/**
 * Returns the `closeTimeout` option in milliseconds.
 * @throws ProtocolError `InvalidInput` for an invalid duration
 */
export function closeTimeoutMs({ closeTimeout = "10s", time }: HomeOptions): number {
  return epochsOf("closeTimeout", closeTimeout, time, { min: 0 }) * (time.epochMs ?? 1000);
}
