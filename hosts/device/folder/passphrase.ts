/** Derives keys from passphrases ahead of the synchronous code that needs them, so that a page keeps responding. */
import { fileError } from "../../../dsl/errors/file-error.ts";
import { equalBytes } from "../../../runtime/crypto/hash.ts";
import { passphraseKey } from "../../../runtime/crypto/vault.ts";
import type { StretchedKey } from "../../../runtime/crypto/vault.ts";
import { throwIfCancelled } from "./folder-mutex.ts";
import { platformOf } from "./platform.ts";
import type { PlatformOptions } from "./platform.ts";

export interface StretchOptions {
  /** The result of an earlier call with this passphrase. It is reused if it has the same salt. */
  readonly earlier?: StretchedKey | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Derives the passphrase's key with scrypt.
 * @throws ProtocolError `InvalidInput` for an empty passphrase; `Aborted` if the signal ends the derivation; `Storage` if it fails
 */
export async function stretch(
  options: PlatformOptions,
  passphrase: string,
  salt: Uint8Array,
  { earlier, signal }: StretchOptions = {},
): Promise<StretchedKey> {
  if (earlier !== undefined && equalBytes(earlier.salt, salt)) return earlier;
  const { deriveKey } = platformOf(options);
  try {
    const key = await (deriveKey?.(passphrase, salt, signal) ?? passphraseKey(passphrase, salt));
    return { salt, key };
  } catch (cause) {
    throwIfCancelled(signal);
    throw fileError("Storage", "no key can be derived from the passphrase", cause);
  }
}
