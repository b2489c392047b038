/**
 * Support for account operations such as `sign` and `lock`: cancellation, errors, waiting, and
 * retrying when this device's view of the account was out of date.
 */
import type { Awaitable } from "../../../dsl/model/action.ts";
import { ProtocolError } from "../../../dsl/index.ts";
import type { ProtocolErrorCode, ProtocolErrorReason } from "../../../dsl/errors/errors.ts";
import { unlessAborted } from "../../../protocols/approval.ts";
import { anySignal } from "../../../runtime/time/signals.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { wallClock } from "../../../runtime/time/wall-clock.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import type { AccountContext } from "./context.ts";
import type { DeviceChoice } from "./options.ts";
import { VOTER, closedError, requireStanding, whileMember } from "./refusal.ts";
import type { Standing } from "./standing.ts";
import { MAX_SECONDS, deadlineOf } from "../../../runtime/time/durations.ts";
import type { Duration } from "../../../dsl/model/duration.ts";
import { isDate } from "../../../dsl/support/built-ins.ts";
import { requireNames } from "./sharing.ts";

/** Options of a call that can be cancelled. @tier everyday */
export interface CallOptions {
  /** Cancels the call, which then rejects with `Aborted`. */
  readonly signal?: AbortSignal;
}

/** Options of a call that asks the users of other devices for approval. @tier everyday */
export interface ApprovalOptions extends CallOptions {
  /** Multiplies the 30 epochs that users have to answer. Above 1, offline devices are asked too. */
  readonly pace?: number;
}

/** Epochs to wait for a peer that may be connecting or synchronizing. */
export const PEER_WAIT = 30;
const ATTEMPTS = 3;

/**
 * Returns a clock of Unix seconds. Signed statements and link offers expire in Unix time, because
 * outsiders do not know the account's epoch length. Whole seconds ensure that a credential is never
 * valid for longer than its duration.
 */
export function unixClock(): TimeSource {
  const clock = wallClock({ epochMs: 1000 });
  return { epoch: () => clock.epoch(), at: (...timer) => clock.at(...timer) };
}

/**
 * Converts the option `until` to a Unix time in seconds. It refuses a number, since one in
 * milliseconds would make a signature valid for thousands of years.
 * @throws ProtocolError `InvalidInput`
 */
export function expiryOf(until: Duration | Date): number {
  const clock = unixClock();
  if (typeof until === "string") return deadlineOf<never>("until", until, clock);
  const seconds = isDate(until) ? Math.floor(until.getTime() / 1000) : Number.NaN;
  if (seconds >= 0 && seconds <= clock.epoch() + MAX_SECONDS) return seconds;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `until cannot be ${isDate(until) ? "an invalid Date, or one over a century ahead" : `of the type ${typeof until}`}`,
    todo: 'Pass a duration from now such as "10m", or a Date such as new Date(Date.now() + 60_000)',
  });
}

/**
 * One invocation of an account operation. It holds the abort signal, builds errors, waits and
 * retries.
 */
export class Call {
  /** Fires when the caller cancels and, within `retryIfStale`, when this device is removed or closes. */
  signal: AbortSignal;
  readonly #context: AccountContext;
  readonly #name: string;
  readonly #allowed: readonly Standing[];

  /**
   * @param name the subject of error messages, for example "signing"
   * @param allowed the standings in which the device may make this call
   */
  constructor(
    context: AccountContext,
    name: string,
    { signal }: CallOptions = {},
    allowed: readonly Standing[] = VOTER,
  ) {
    this.#context = context;
    this.#name = name;
    this.#allowed = allowed;
    requireStanding(context, name, allowed);
    this.signal = signal ?? new AbortController().signal;
    this.#requireActive();
  }

  /**
   * Builds an error for this call.
   * @param what the rest of a sentence that starts with the call's name
   */
  error(
    code: Exclude<ProtocolErrorCode, "Aborted">,
    what: string,
    todo: string,
    missing: readonly string[] = [],
  ): ProtocolError {
    return new ProtocolError({ code, ...this.about(what), todo, missing });
  }

  /** Builds an error about this operation, with the code `Aborted`. */
  aborted(
    reason: ProtocolErrorReason,
    what: string,
    todo: string,
    missing: readonly string[] = [],
  ): ProtocolError {
    return new ProtocolError({ code: "Aborted", reason, ...this.about(what), todo, missing });
  }

  /** Returns the message and location fields that all errors of this call share. */
  about(what: string): Pick<ProtocolError, "what" | "where"> {
    return { what: `${this.#name} ${what}`, where: { device: this.#context.device.id } };
  }

  /**
   * Waits up to `epochs` for the condition, checking after each ledger event and each epoch.
   * Returns false on timeout.
   * @param waitingFor the members that `status().pending` names meanwhile
   */
  async waitFor(
    condition: () => Awaitable<boolean>,
    epochs: number,
    waitingFor: () => readonly string[],
  ): Promise<boolean> {
    const { ledger, time, reconciler, signal: closing } = this.#context;
    let removeFromPending: (() => void) | undefined;
    const deadline = { time, epoch: time.epoch() + epochs };
    const check = async (): Promise<boolean> => {
      this.#requireActive();
      if (await condition()) return true;
      removeFromPending ??= reconciler.show(() => ({
        kind: "call",
        subject: this.#name,
        waitingFor: waitingFor(),
      }));
      return false;
    };
    const watch = (wake: () => void): (() => void) => {
      const tick = (): void => {
        cancelTick = time.at(time.epoch() + 1, tick);
        wake();
      };
      let cancelTick = time.at(time.epoch() + 1, tick);
      const unsubscribe = ledger.subscribe(wake);
      return () => {
        cancelTick();
        unsubscribe();
      };
    };
    try {
      return await waitUntil(check, {
        watch,
        deadline,
        signal: anySignal([closing, this.signal]),
      });
    } finally {
      removeFromPending?.();
    }
  }

  /**
   * Waits for the promise `earlier` before the call continues. Throws if the call is cancelled or
   * the device is closed meanwhile.
   */
  async after(earlier: Promise<unknown>): Promise<void> {
    await unlessAborted(earlier, this.signal);
    this.#requireActive();
  }

  /**
   * Runs `attempt`, up to three times if it fails because this device's view of the account was out
   * of date, as is common just after connecting. For example, the session may have named a
   * membership or a key's holders that have since changed. Stops if this device is removed.
   */
  async retryIfStale<Result>(attempt: () => Promise<Result>): Promise<Result> {
    // The call may have waited in a queue since it was made.
    requireStanding(this.#context, this.#name, this.#allowed);
    return whileMember(this.#context, this.#name, this.signal, (signal) => {
      this.signal = anySignal([signal, this.#context.callsEnded]);
      return this.#repeat(attempt);
    });
  }

  async #repeat<Result>(attempt: () => Promise<Result>): Promise<Result> {
    const { ledger, signal: closing, callsEnded } = this.#context;
    for (let attempts = 1; ; attempts += 1) {
      const { hash } = ledger.state.constitution;
      try {
        return await attempt();
      } catch (error) {
        // Never retry after a device has provably broken the protocol. The caller must learn of
        // that.
        if (!(error instanceof ProtocolError) || error.blamed.length > 0) throw error;
        const { code, reason } = error;
        // The device closed mid-session. The caller is gone after a restart, so the call fails
        // instead of resuming.
        if (reason === "Paused" || callsEnded.aborted) throw closedError(this.#context, this.#name);
        const isPeerOutdated = code === "Aborted" && reason === "Outdated";
        const isStale =
          hash !== ledger.state.constitution.hash || reason === "StaleKey" || isPeerOutdated;
        if (!isStale || attempts === ATTEMPTS || closing.aborted || this.signal.aborted)
          throw error;
      }
    }
  }

  /** Throws if the call was cancelled, or the device is closed or read-only after a restore. */
  #requireActive(): void {
    const { name, restoring } = this.#context.standing();
    if (restoring !== undefined && name !== "closed") throw restoring.error;
    if (this.#context.signal.aborted) throw closedError(this.#context, this.#name);
    if (this.signal.aborted)
      throw this.aborted("Cancelled", "was cancelled", "Call it again if it is still needed");
  }
}

/** Makes the checks with which a `Call` begins, for an operation that never waits. */
export function requireCallable(...call: ConstructorParameters<typeof Call>): void {
  void new Call(...call);
}

/**
 * Returns the ids of the devices that have a vote, which excludes guardians and a new device whose
 * recovery is not complete.
 */
export function voterIds({ ledger }: Pick<AccountContext, "ledger">): readonly string[] {
  return ledger.state.constitution.voters.map(({ id }) => id);
}

/** Returns the ids of the voters other than this device. */
export function otherVoters(context: Pick<AccountContext, "ledger" | "device">): readonly string[] {
  return voterIds(context).filter((id) => id !== context.device.id);
}

/** Distinguishes a list of device ids from an options object, for the calls that accept either. */
export function isDeviceList(value: readonly string[] | object): value is readonly string[] {
  return Array.isArray(value);
}

/**
 * Returns the `devices` option.
 * @throws ProtocolError `InvalidInput` if the value is not a list, or has the wrong name
 */
export function devicesIn(choice: DeviceChoice): readonly string[] | undefined {
  const devices = choice.devices ?? undefined;
  // Ignoring this name would ask devices that the caller has left out.
  const isMisnamed = "present" in choice;
  if (!isMisnamed && isDeviceList(devices ?? [])) {
    requireNames("devices", devices ?? []);
    return devices;
  }
  throw new ProtocolError({
    code: "InvalidInput",
    what: isMisnamed ? "present is not an option" : "devices is not a list",
    todo: 'Pass devices, as a list of ids: { devices: ["laptop", "phone"] }',
  });
}
