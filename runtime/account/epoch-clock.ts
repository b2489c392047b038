/** The account's epoch, from the epochs that its devices write into their events. */
import type { SignedEvent } from "../event/envelope.ts";
import { quorumOf } from "./constitution.ts";
import type { Constitution } from "./constitution.ts";

export class EpochClock {
  /** Author → epoch → how many events it wrote at it. */
  readonly #written = new Map<string, Map<number, number>>();
  readonly #latest = new Map<string, number>();
  /** Until an author's latest epoch changes. Each query of a session's state asks for it. */
  #found: { readonly constitution: Constitution; readonly epoch: number } | undefined;

  add({ author, epoch, authorization }: SignedEvent): void {
    if (authorization.kind !== "device") return;
    const epochs = this.#written.get(author) ?? new Map<number, number>();
    this.#written.set(author, epochs.set(epoch, (epochs.get(epoch) ?? 0) + 1));
    if (epoch > (this.#latest.get(author) ?? 0)) this.#setLatest(author, epoch);
  }

  remove({ author, epoch, authorization }: SignedEvent): void {
    const epochs = this.#written.get(author);
    if (authorization.kind !== "device" || epochs === undefined) return;
    const left = (epochs.get(epoch) ?? 0) - 1;
    if (left > 0) epochs.set(epoch, left);
    else epochs.delete(epoch);
    if (left > 0 || epoch !== this.#latest.get(author)) return;
    const latest = [...epochs.keys()].reduce((a, b) => Math.max(a, b), 0);
    this.#setLatest(author, latest);
  }

  /**
   * The highest epoch that a quorum of the devices have reached: fewer than that, malicious or with
   * a wrong clock, cannot move it.
   */
  epoch(constitution: Constitution): number {
    if (this.#found?.constitution === constitution) return this.#found.epoch;
    const { devices } = constitution;
    const latest = devices.map(({ id }) => this.#latest.get(id) ?? 0);
    const epoch = latest.sort((a, b) => b - a)[quorumOf(devices.length) - 1] ?? 0;
    this.#found = { constitution, epoch };
    return epoch;
  }

  #setLatest(author: string, epoch: number): void {
    this.#latest.set(author, epoch);
    this.#found = undefined;
  }
}
