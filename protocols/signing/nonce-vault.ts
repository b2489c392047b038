/**
 * Holds a device's FROST nonces and ensures that each is used once. Using a nonce for two messages
 * or commitment lists reveals the key share (RFC 9591, section 7.3). The ledger cannot prevent
 * that, since a device may lose its replica and so forget that it has signed.
 * Nonces therefore come from fresh randomness, not the session's reproducible stream, and exist
 * only in memory. Before a signature share is released, a durable mark (the nonces' commitment, in
 * hex) records that they are spent.
 */
import type { Awaitable } from "../../dsl/model/action.ts";
import type { RandomBytes } from "../../dsl/index.ts";
import { frostCommit } from "../../runtime/crypto/frost.ts";
import type { FrostSecret } from "../../runtime/crypto/frost-keys.ts";
import { equalBytes, toHex } from "../../runtime/crypto/hash.ts";

/** A durable record of spent nonces. */
export interface BurnMarks {
  /**
   * Marks signing nonces as spent, and stores the mark durably before it returns.
   * @returns `false` if any process has set the mark before
   */
  readonly burn: (mark: string) => Awaitable<boolean>;
}

export interface NonceVaultOptions {
  readonly marks: BurnMarks;
  /** A source of fresh randomness. It must never be a reproducible stream. */
  readonly random: RandomBytes;
}

/** Unspent nonces, and their published commitment. */
interface UnspentNonces {
  readonly turn: number;
  readonly nonces: Uint8Array;
  readonly commitment: Uint8Array;
}

/** @tier advanced */
export class NonceVault {
  readonly #options: NonceVaultOptions;
  /**
   * The current attempt's nonces, by session id. Each attempt replaces those of the previous one.
   */
  readonly #held = new Map<string, UnspentNonces>();

  constructor(options: NonceVaultOptions) {
    this.#options = options;
  }

  /**
   * Generates nonces for attempt `turn` of a session, and returns their commitment. Repeated calls
   * return the same commitment until the nonces are spent or the process ends.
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
   * Returns an attempt's nonces at most once, after removing them from the vault and durably
   * marking them as spent. The caller must wipe them.
   * @param commitment the commitment that the coordinator pinned. If it differs, the nonces are
   * destroyed unused
   * @returns `undefined` if the nonces are already spent, or were lost in a restart
   */
  async spend(
    session: string,
    turn: number,
    commitment: Uint8Array,
  ): Promise<Uint8Array | undefined> {
    const held = this.#held.get(session);
    // Delete before the first `await`, so that only one of two concurrent callers gets the nonces.
    this.#held.delete(session);
    if (held === undefined) return undefined;
    let isBurnt = false;
    try {
      const matchesAttempt = held.turn === turn && equalBytes(held.commitment, commitment);
      isBurnt = matchesAttempt && (await this.#options.marks.burn(toHex(commitment)));
      return isBurnt ? held.nonces : undefined;
    } finally {
      if (!isBurnt) held.nonces.fill(0);
    }
  }

  /** Wipes a session's unspent nonces. Call it when the session ends, whatever the outcome. */
  forget(session: string): void {
    this.#held.get(session)?.nonces.fill(0);
    this.#held.delete(session);
  }
}

/**
 * Returns an in-memory record of spent signing nonces, which is lost on a restart. For tests, and
 * for devices without a disk.
 * @tier advanced
 */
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
