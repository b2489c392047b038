/**
 * Makes it known that this device's disk refuses the events of its peers. No call fails for that, and the device would
 * seem to wait for peers that have answered long ago. Each transport offers a refused event again by itself.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { inSeconds } from "../../wire/seconds.ts";
import type { PendingWork } from "../account/follow-up.ts";
import { requireSpace } from "../disk/storage.ts";
import type { DeviceContext } from "./device-context.ts";

/** Longer than the pause of any transport before it offers an event again. */
const QUIET_SECONDS = 12;
/** The pause between checks of a disk that stays full. */
const RECHECK_SECONDS = 5;

export class RefusedEvents {
  readonly #open: DeviceContext;
  /** It lasts from a refusal until there has been none for a while, and the disk has space. */
  #outage: { readonly error: ProtocolError; readonly cancelCheck: () => void } | undefined;

  constructor(open: DeviceContext) {
    this.#open = open;
    open.closing.addEventListener("abort", () => this.#outage?.cancelCheck(), { once: true });
  }

  /** Notes a refusal, and reports the first of an outage. */
  readonly note = (error: ProtocolError): void => {
    const earlier = this.#outage;
    if (this.#open.closing.aborted) return;
    this.#checkLater(earlier?.error ?? error, QUIET_SECONDS);
    if (earlier !== undefined) return;
    this.#open.notify();
    this.#open.options.onError(error);
  };

  /** During an outage, adds its entry, and names no peer, since the disk may have refused that peer's answer. */
  explain(pending: readonly PendingWork[]): readonly PendingWork[] {
    const others = pending.filter(({ kind }) => kind !== "storage");
    if (this.#outage === undefined) return others;
    const blocked = { waitingFor: [], error: this.#outage.error.message };
    return [
      { kind: "storage", subject: this.#open.options.folder, ...blocked },
      ...others.map((work) => (work.waitingFor.length === 0 ? work : { ...work, ...blocked })),
    ];
  }

  #checkLater(error: ProtocolError, seconds: number): void {
    const time = inSeconds(this.#open.clock);
    this.#outage?.cancelCheck();
    const cancelCheck = time.at(time.epoch() + seconds, () => this.#check(error));
    this.#outage = { error, cancelCheck };
  }

  /** The peer may have gone offline with its events, so the absence of refusals proves nothing. */
  #check(error: ProtocolError): void {
    const { storage, options } = this.#open;
    try {
      requireSpace(storage.disk.files, `${options.folder}/keys`);
    } catch {
      return this.#checkLater(error, RECHECK_SECONDS);
    }
    this.#outage = undefined;
    this.#open.notify();
  }
}
