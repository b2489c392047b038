/**
 * The app's own use of IndexedDB. `localStorage` cannot hold the wrapped passphrase: it reaches the
 * disk seconds later, so a crash of the browser could keep the lock and lose its key.
 */
import { FOLDER } from "../settings.ts";

export interface WrappedPassphrase {
  credentialId: ArrayBuffer;
  /** The input of the passkey's PRF. */
  salt: BufferSource;
  iv: BufferSource;
  ciphertext: ArrayBuffer;
}

export async function saveWrapped(wrapped: WrappedPassphrase): Promise<void> {
  await transact((store) => store.put(wrapped, FOLDER));
}

export function loadWrapped(): Promise<WrappedPassphrase | undefined> {
  return transact((store) => store.get(FOLDER));
}

/** Deletes a `Home`'s folder, with its keys and notes. */
export async function eraseFolder(folder: string): Promise<void> {
  await resultOf(indexedDB.deleteDatabase(`aura/${folder}`));
}

/** Makes one request, and resolves once its transaction is on disk. */
async function transact<Value>(use: (store: IDBObjectStore) => IDBRequest<Value>): Promise<Value> {
  const opening = indexedDB.open("passkeys");
  opening.addEventListener("upgradeneeded", () => opening.result.createObjectStore("wrapped"));
  const database = await resultOf(opening);
  const transaction = database.transaction("wrapped", "readwrite", { durability: "strict" });
  const request = use(transaction.objectStore("wrapped"));
  // The connection closes after the transaction.
  database.close();
  return new Promise((resolve, reject) => {
    transaction.addEventListener("complete", () => resolve(request.result));
    transaction.addEventListener("abort", () => reject(transaction.error));
  });
}

function resultOf<Value>(request: IDBRequest<Value>): Promise<Value> {
  return new Promise((resolve, reject) => {
    request.addEventListener("success", () => resolve(request.result));
    request.addEventListener("error", () => reject(request.error));
  });
}
