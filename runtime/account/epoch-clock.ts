/**
 * Derives the account's epoch, a clock that no single device controls. Every event carries its
 * author's time in epochs (seconds, by default). Only events with `device` authorization count, not
 * votes or guardians' events.
 */
import type { SignedEvent } from "../event/envelope.ts";
import { quorumOf } from "./constitution.ts";
import type { Constitution } from "./constitution.ts";

export class EpochClock {
  /** Author → epoch → the number of its events with that epoch. */
  readonly #eventCounts = new Map<string, Map<number, number>>();
  /** The highest epoch in each author's events. */
  readonly #latest = new Map<string, number>();
  /**
   * The last result, cached until an author's latest epoch changes. Every query of a session's
   * state needs it.
   */
  #cached: { readonly constitution: Constitution; readonly epoch: number } | undefined;

  add({ author, epoch, authorization }: SignedEvent): void {
    if (authorization.kind !== "device") return;
    const epochs = this.#eventCounts.get(author) ?? new Map<number, number>();
    this.#eventCounts.set(author, epochs.set(epoch, (epochs.get(epoch) ?? 0) + 1));
    if (epoch > (this.#latest.get(author) ?? 0)) this.#setLatest(author, epoch);
  }

  remove({ author, epoch, authorization }: SignedEvent): void {
    const epochs = this.#eventCounts.get(author);
    if (authorization.kind !== "device" || epochs === undefined) return;
    const remaining = (epochs.get(epoch) ?? 0) - 1;
    if (remaining > 0) epochs.set(epoch, remaining);
    else epochs.delete(epoch);
    if (remaining > 0 || epoch !== this.#latest.get(author)) return;
    const latest = [...epochs.keys()].reduce((a, b) => Math.max(a, b), 0);
    this.#setLatest(author, latest);
  }

  /**
   * Returns the highest epoch that a quorum of the devices has reached. Fewer devices cannot
   * advance it, whether they are malicious or have a wrong clock.
   */
  epoch(constitution: Constitution): number {
    if (this.#cached?.constitution === constitution) return this.#cached.epoch;
    const { devices } = constitution;
    const latest = devices.map(({ id }) => this.#latest.get(id) ?? 0);
    const epoch = latest.sort((a, b) => b - a)[quorumOf(devices.length) - 1] ?? 0;
    this.#cached = { constitution, epoch };
    return epoch;
  }

  #setLatest(author: string, epoch: number): void {
    this.#latest.set(author, epoch);
    this.#cached = undefined;
  }
}
