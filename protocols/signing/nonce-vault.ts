/**
 * The nonces of this device. One that signs under two lists of commitments, or two messages, gives
 * the key share away (RFC 9591, section 7.3), and the ledger cannot prevent it: a device that lost
 * its copy of the ledger would be asked again. So nonces are not of the session's reproducible
 * randomness. They are drawn anew, live in memory alone, and die with the process; and before a share
 * leaves, a mark that cannot be taken back says that its nonces are burnt.
 */
import type { Awaitable } from "../../dsl/model/action.ts";
import type { RandomBytes } from "../../dsl/index.ts";
import { frostCommit } from "../../runtime/crypto/frost.ts";
import type { FrostSecret } from "../../runtime/crypto/frost-keys.ts";
import { equalBytes, toHex } from "../../runtime/crypto/hash.ts";

/** Marks that outlive the process. */
export interface BurnMarks {
  /**
   * Sets a mark, durably before it answers.
   *
   * @returns `false` where it was set before, by whatever process
   */
  readonly burn: (mark: string) => Awaitable<boolean>;
}

export interface NonceVaultOptions {
  readonly marks: BurnMarks;
  /** Fresh randomness: never a stream that can be made again. */
  readonly random: RandomBytes;
}

/** Nonces that are not burnt, and the commitment that was shown for them. */
interface Held {
  readonly turn: number;
  readonly nonces: Uint8Array;
  readonly commitment: Uint8Array;
}

export class NonceVault {
  readonly #options: NonceVaultOptions;
  /** By session: an attempt's nonces are of no use in the next. */
  readonly #held = new Map<string, Held>();

  constructor(options: NonceVaultOptions) {
    this.#options = options;
  }

  /**
   * A commitment to nonces for an attempt of a session, the `turn`th. Asked again in the same process
   * before the nonces are spent, the same.
   */
  commit(session: string, turn: number, secret: FrostSecret): Uint8Array {
    const held = this.#held.get(session);
    if (held?.turn === turn) return held.commitment;
    this.forget(session);
    const drawn = frostCommit(secret, this.#options.random);
    this.#held.set(session, { turn, ...drawn });
    return drawn.commitment;
  }

  /**
   * The nonces of an attempt, once: they are out of memory, and marked as burnt, before this answers. Whoever
   * gets them wipes them.
   *
   * @param commitment what they are to be used under; under another one they are burnt unused
   * @returns `undefined` where they are not held: drawn by a process that is gone, or spent
   */
  async spend(
    session: string,
    turn: number,
    commitment: Uint8Array,
  ): Promise<Uint8Array | undefined> {
    const held = this.#held.get(session);
    // Before anything is awaited: of two who ask at once, one gets them.
    this.#held.delete(session);
    if (held === undefined) return undefined;
    let isBurnt = false;
    try {
      const isTheirs = held.turn === turn && equalBytes(held.commitment, commitment);
      isBurnt = isTheirs && (await this.#options.marks.burn(toHex(commitment)));
      return isBurnt ? held.nonces : undefined;
    } finally {
      if (!isBurnt) held.nonces.fill(0);
    }
  }

  /** Wipes what is left of a session's nonces: call it when the session is over, however it ended. */
  forget(session: string): void {
    this.#held.get(session)?.nonces.fill(0);
    this.#held.delete(session);
  }
}

/** Marks that do not outlive the process: for tests, and for devices without a disk. */
export function memoryMarks(): BurnMarks {
  const burnt = new Set<string>();
  return Object.freeze({
    burn: (mark: string) => {
      const isNew = !burnt.has(mark);
      burnt.add(mark);
      return isNew;
    },
  });
}
