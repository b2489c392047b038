/**
 * Copies a device's documents into a file, and merges such a file into them. The device's library
 * stores each document as parts: opaque chunks of Automerge changes, labelled with their heads. A
 * part is detached if the library does not know the changes that it builds on.
 */
import type { AutomergeUrl } from "@automerge/automerge-repo/slim";
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { isArrayBuffer } from "../../../dsl/support/built-ins.ts";
import type { DocumentLibrary } from "../../device/documents/library.ts";
import { partsUpTo } from "../../device/documents/part.ts";
import type { DeviceContext } from "../../device/context/device-context.ts";
import { stretch } from "../../device/folder/passphrase.ts";
import type { AccountDocuments } from "./account-documents.ts";
import { readExport, writeExport } from "./export-file.ts";
import type { ExportedDocument, KeyForSalt } from "./export-file.ts";
import type { RepoPeer } from "./repo-peer.ts";

/** The result of `documents(home).import`. Both lists are in ascending order. @tier advanced */
export interface ImportedDocuments {
  /** The file's documents that the device has now, including those that it had before. */
  readonly imported: readonly AutomergeUrl[];
  /** The file's documents that the account has removed. They stay removed. */
  readonly skipped: readonly AutomergeUrl[];
}

/**
 * Catches up with the relay and the `Repo`s, and returns an export file of all documents that are
 * neither removed nor empty.
 * @param own the calling adapter's latest connection
 */
export async function exportDocuments(
  account: AccountDocuments,
  own: RepoPeer | undefined,
  options: unknown,
): Promise<Uint8Array<ArrayBuffer>> {
  const { open, sync } = account;
  const keyFor = keyOf(open, passphraseIn(open, options));
  const withheld = await catchUp(account, own);
  if (withheld !== undefined) {
    // The file is a removed device's only way to pass on its changes.
    if (open.standing().membership !== "removed") throw withheld;
    open.options.onError(withheld);
  }
  const documents = [...sync.library.documents]
    .filter(
      ([, { isRemoved, parts, detached }]) => !isRemoved && parts.length + detached.length > 0,
    )
    .map(([id, { parts, detached }]) => ({ id, parts, detached }));
  return writeExport(documents, keyFor, open.device.random);
}

/**
 * Merges an export file into the device's documents, and saves them. A file that is invalid imports
 * nothing.
 */
export async function importDocuments(
  account: AccountDocuments,
  file: unknown,
  options: unknown,
): Promise<ImportedDocuments> {
  const { open, repos, sync } = account;
  const { library } = sync;
  const documents = await readExport(bytesIn(open, file), keyOf(open, passphraseIn(open, options)));
  await catchUp(account);
  for (const document of documents) mergeIntoLibrary(library, document);
  // Have a `Repo` open each document with detached parts, since those are uploaded only after it
  // has found their place in the history.
  for (const { id, detached } of documents) if (detached.length > 0) repos.update(id, true);
  await sync.persist();
  await repos.collect();
  const held = documents.filter(({ id }) => library.documents.get(id)?.parts[0] !== undefined);
  const urls = (isRemoved: boolean): readonly AutomergeUrl[] =>
    held
      .filter(({ id }) => library.documents.get(id)?.isRemoved === isRemoved)
      .map(({ id }) => `automerge:${id}`)
      .filter((url): url is AutomergeUrl => url.startsWith("automerge:"))
      .toSorted();
  return { imported: urls(false), skipped: urls(true) };
}

/**
 * Pulls the latest changes from the relay and the `Repo`s into the local library, as far as they
 * respond. Returns an error if a `Repo` may have withheld a change.
 */
async function catchUp(
  { open, repos, sync }: AccountDocuments,
  own?: RepoPeer,
): Promise<ProtocolError | undefined> {
  open.requireOpen();
  // A guardian is a member that only holds recovery shares, and does not sync documents.
  if (open.standing().membership === "guardian")
    throw open.error(
      "InvalidState",
      "a guardian has no documents",
      "Export and import them on one of the account's devices",
    );
  // Do not wait for `isCurrent`, which can depend on the user's decision or on a device that is
  // offline.
  await sync.whileProgressing(() => sync.hasRead && !sync.keys.isAwaited, { signal: open.closing });
  const withheld = await repos.collect(own);
  open.requireOpen();
  sync.stepNow();
  return withheld;
}

/**
 * Adds the parts of an exported document that the library lacks. It never replaces a local part.
 */
function mergeIntoLibrary(
  library: DocumentLibrary,
  { id, parts, detached }: ExportedDocument,
): void {
  const hashes = parts.flatMap(({ heads, base }) => [...heads, ...base]);
  const known = hashes.filter((hash) => library.documents.get(id)?.knows([hash]) === true);
  // If the library knows a change, it also has the parts that lead up to that change.
  const held = new Set(partsUpTo(parts, known));
  for (const part of parts.filter((one) => !held.has(one))) {
    // A part with `isWhole` claims to contain all earlier history, and would replace the local
    // parts that it covers. Only Automerge could check that claim, so clear the flag if there are
    // such parts.
    const localParts = library.documents.get(id)?.parts ?? [];
    const isWhole =
      part.isWhole && partsUpTo(localParts, [...part.heads, ...part.base]).length === 0;
    library.add({ id, part: { ...part, isWhole } }, "repo");
  }
  for (const part of detached) library.add({ id, part: { ...part, isWhole: false } }, "relay");
}

function keyOf({ options }: DeviceContext, passphrase: string | undefined): KeyForSalt | undefined {
  if (passphrase === undefined) return undefined;
  return async (salt) => (await stretch(options, passphrase, salt)).key;
}

/**
 * Validates the options strictly and returns the passphrase, so that a misplaced or misspelt option
 * cannot produce an unencrypted file.
 */
function passphraseIn(open: DeviceContext, options: unknown = {}): string | undefined {
  const todo = "Pass { passphrase } with some text, or no options for an unencrypted file";
  if (
    typeof options !== "object" ||
    options === null ||
    Object.keys(options).some((key) => key !== "passphrase")
  )
    throw open.error("InvalidInput", "the options must be an object with only `passphrase`", todo);
  const passphrase = "passphrase" in options ? options.passphrase : undefined;
  if (passphrase === undefined || (typeof passphrase === "string" && passphrase !== ""))
    return passphrase;
  throw open.error("InvalidInput", "the passphrase is empty or not a string", todo);
}

function bytesIn(open: DeviceContext, file: unknown): Uint8Array {
  if (isArrayBuffer(file)) return new Uint8Array(file);
  if (ArrayBuffer.isView(file))
    return new Uint8Array(file.buffer, file.byteOffset, file.byteLength);
  throw open.error(
    "InvalidInput",
    "import takes a Uint8Array or an ArrayBuffer",
    "Pass the file's contents, such as `await file.arrayBuffer()` or `await readFile(path)`",
  );
}
