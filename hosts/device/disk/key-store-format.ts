/** Refuses a key store that a newer release has written to, before any of its records is replaced or erased. */
import { refuseNewerSealed } from "../../../runtime/crypto/vault.ts";
import { refuseNewerMessage } from "../../../runtime/value/newer-message.ts";
import type { FileAccess } from "../../../runtime/platform/files.ts";
import { refuseNewerFolder } from "../../../runtime/ledger/store/folder-format.ts";
import { hasNewerRecord } from "../../../runtime/ledger/store/record.ts";
import { newerFormat } from "../../../runtime/format.ts";
import { SEALED } from "./vault-key.ts";

/** The newest layout of `vault.key`. */
const KEY_FILE_VERSION = 1;

/**
 * Checks the format versions of all files in a key store.
 * @throws ProtocolError `Outdated` if a newer release wrote one of them
 */
export function refuseNewerKeyStore(files: FileAccess, folder: string): void {
  refuseNewerFolder(files, folder);
  for (const name of files.list(folder)) {
    const path = `${folder}/${name}`;
    if (name === "vault.key") refuseNewerMessage(path, tryRead(files, path), KEY_FILE_VERSION);
    else if (name.endsWith(SEALED)) refuseNewerSecret(path, tryRead(files, path));
  }
}

function refuseNewerSecret(path: string, bytes: Uint8Array): void {
  refuseNewerSealed(path, bytes);
  if (hasNewerRecord(bytes)) throw newerFormat(path);
}

/**
 * Reads a file, or returns no bytes if that fails. Another process may have just erased it, and an
 * unreadable file is reported when it is loaded.
 */
function tryRead(files: FileAccess, path: string): Uint8Array {
  try {
    return files.read(path);
  } catch {
    return new Uint8Array();
  }
}
