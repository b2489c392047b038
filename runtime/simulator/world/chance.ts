/**
 * Seeded random numbers. Each part of a simulation draws from its own named stream, so that
 * removing one fault does not change the others.
 */
import type { RandomBytes } from "../../../dsl/model/action.ts";
import { seededEntropy } from "../../crypto/entropy.ts";

const BLOCK_BYTES = 512;
const WORD_BYTES = 4;

export class Chance {
  readonly #name: readonly [number | string, ...string[]];
  #random: RandomBytes | undefined;
  #block = new DataView<ArrayBufferLike>(new ArrayBuffer(0));
  #at = 0;

  constructor(seed: number | string, ...path: readonly string[]) {
    this.#name = [seed, "chance", ...path];
  }

  /** Returns a uniform random number in [0, 1). */
  draw(): number {
    if (this.#at >= this.#block.byteLength) {
      // Create the generator lazily, because most streams are never used.
      this.#random ??= seededEntropy(...this.#name);
      const { buffer, byteOffset, byteLength } = this.#random(BLOCK_BYTES);
      this.#block = new DataView(buffer, byteOffset, byteLength);
      this.#at = 0;
    }
    const word = this.#block.getUint32(this.#at);
    this.#at += WORD_BYTES;
    return word / 2 ** 32;
  }

  /**
   * Returns true with the given probability. Draws no random number if the probability is 0 or 1.
   */
  happens(probability: number): boolean {
    return probability > 0 && (probability >= 1 || this.draw() < probability);
  }

  /** Returns a random integer in [0, limit). */
  below(limit: number): number {
    return limit <= 1 ? 0 : Math.floor(this.draw() * limit);
  }

  /** Returns a random integer from `first` to `last`, inclusive. */
  between(first: number, last: number): number {
    return first + this.below(last - first + 1);
  }
}
