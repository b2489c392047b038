/**
 * Deterministic random streams, derived from a secret or seed and a name. They let a device write
 * the same bytes after a restart, and let a simulation be replayed.
 */

import { blake3 } from "@noble/hashes/blake3.js";

import type { RandomBytes } from "../../dsl/model/action.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { lengthPrefixed, utf8ToBytes } from "./hash.ts";

export type { RandomBytes };

/** The secret seeds every derived stream, so it must be as long as a key. */
const MIN_SECRET_BYTES = 32;
const MAX_DRAW_BYTES = 1 << 20;

const DERIVED = utf8ToBytes("aura-choreography 2025-11 entropy derived from a secret v1");
const SEEDED = "aura-choreography 2025-11 entropy seeded for simulation v1";

/** Returns the random stream that a path names, derived from one fixed secret. */
export type SecretStreams = (...path: readonly (string | Uint8Array)[]) => RandomBytes;

/**
 * Derives a random stream from a secret and a path. The same inputs always give the same stream,
 * and different paths give independent streams. Uses BLAKE3 in key derivation mode with extendable
 * output (BLAKE3, 2020, sections 2.3 and 2.6).
 * @param secret at least 32 bytes, for example a device's secret
 * @param path what the stream is for; every part is length-prefixed
 * @throws ProtocolError `InvalidInput` for a shorter secret
 */
export function deriveEntropy(
  secret: Uint8Array,
  ...path: readonly (string | Uint8Array)[]
): RandomBytes {
  if (secret.length < MIN_SECRET_BYTES) {
    throw new ProtocolError({
      code: "InvalidInput",
      what: `a secret of ${secret.length} bytes is too short to derive entropy`,
      todo: `pass a secret of at least ${MIN_SECRET_BYTES} bytes`,
    });
  }
  return stream(DERIVED, lengthPrefixed(secret, ...path));
}

/**
 * Returns a random stream for simulations. Anyone who knows the seed can predict it, so never use
 * it for real keys.
 * @param seed the run's seed; a number and its decimal string are the same seed, as on a
 * command line
 * @param path names one stream of the run: device, session, purpose. Draws from one stream do not
 * shift another
 */
export function seededEntropy(
  seed: string | number,
  ...path: readonly (string | Uint8Array)[]
): RandomBytes {
  return stream(utf8ToBytes(SEEDED), lengthPrefixed(String(seed), ...path));
}

function stream(context: Uint8Array, material: Uint8Array): RandomBytes {
  const output = blake3.create({ context }).update(material);
  return (length) => {
    if (!Number.isInteger(length) || length < 0 || length > MAX_DRAW_BYTES) {
      throw new ProtocolError({
        code: "InvalidInput",
        what: `a random stream cannot give ${length} bytes at once`,
        todo: `draw 0 to ${MAX_DRAW_BYTES} bytes`,
      });
    }
    return output.xof(length);
  };
}
