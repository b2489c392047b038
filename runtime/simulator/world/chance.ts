/**
 * Chance that a seed and a name decide. Each part of a world draws from a stream of its own, so that
 * taking one fault away moves no other.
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

  /** A number from 0 to 1, below 1. */
  draw(): number {
    if (this.#at >= this.#block.byteLength) {
      // Most streams of a world are never drawn from.
      this.#random ??= seededEntropy(...this.#name);
      const { buffer, byteOffset, byteLength } = this.#random(BLOCK_BYTES);
      this.#block = new DataView(buffer, byteOffset, byteLength);
      this.#at = 0;
    }
    const word = this.#block.getUint32(this.#at);
    this.#at += WORD_BYTES;
    return word / 2 ** 32;
  }

  /** Whether something of this probability happens. Nothing is drawn where there is no doubt. */
  happens(probability: number): boolean {
    return probability > 0 && (probability >= 1 || this.draw() < probability);
  }

  /** A whole number from 0 to one below the limit. */
  below(limit: number): number {
    return limit <= 1 ? 0 : Math.floor(this.draw() * limit);
  }

  /** A whole number from the first to the last. */
  between(first: number, last: number): number {
    return first + this.below(last - first + 1);
  }
}
