/**
 * Migrates the storage of a version 0.1 relay (format 1), a folder of Automerge documents, into the
 * database. Each document becomes a relay channel with the same id and the messages that the
 * document held. The files stay unchanged, and a rerun is harmless.
 */
import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import * as Automerge from "@automerge/automerge/slim";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { joinBytes } from "../../../runtime/crypto/hash.ts";
import { readEventChanges } from "../../../runtime/ledger/sync/document.ts";
import { loadAutomerge } from "../../wire/automerge-wasm.ts";
import { MAX_MESSAGE_BYTES } from "../../wire/log-frames.ts";
import { groupLength } from "../logs.ts";
import type { RelayContext } from "../logs.ts";
import { DEFAULT_ACCOUNT } from "../store/accounts.ts";
import type { NewMessage } from "../store/database.ts";
import { newMessage } from "../store/messages.ts";
import { automergeMarker } from "../../wire/log-client.ts";

/**
 * Imports every document in the folder under the relay's default account. Messages above
 * `MAX_MESSAGE_BYTES`, a channel's size limit, are skipped without a report.
 * @returns false if the default account's credential is revoked, which stops the import
 */
export async function importDocuments(
  folder: string,
  { database, time }: RelayContext,
  onError: (error: Error) => void,
): Promise<boolean> {
  await loadAutomerge();
  // A file is at <first two characters of the id>/<rest of the id>/<kind>/<hash>.
  for (const prefix of visibleNamesIn(folder, "isDirectory")) {
    for (const rest of visibleNamesIn(join(folder, prefix), "isDirectory")) {
      const document = join(folder, prefix, rest);
      const messages = visibleNamesIn(document, "isDirectory")
        .filter((kind) => kind === "snapshot" || kind === "incremental")
        .flatMap((kind) =>
          visibleNamesIn(join(document, kind), "isFile").map((file) => join(document, kind, file)),
        )
        .flatMap((file) => messagesIn(file, onError))
        .filter(({ length }) => length <= MAX_MESSAGE_BYTES)
        .map((body) => newMessage(DEFAULT_ACCOUNT, prefix + rest, body, "permanent"));
      // An empty message in a side channel marks the document as used by Automerge clients. Devices
      // watch for it, and then also read the Automerge mailbox.
      const marker = newMessage(
        DEFAULT_ACCOUNT,
        automergeMarker(prefix + rest),
        new Uint8Array(),
        "until-truncated",
      );
      for (const group of groupsOf([...messages, marker])) {
        const results = await database.append(group, time.epoch());
        if (results.some(({ status }) => status === "revoked")) return false;
      }
    }
  }
  return true;
}

/**
 * Splits messages into commit-sized groups, since a whole document in one commit could miss the
 * database call's deadline.
 */
function* groupsOf(messages: NewMessage[]): Iterable<readonly NewMessage[]> {
  while (messages.length > 0)
    yield messages.splice(
      0,
      groupLength(messages, (message) => message),
    );
}

function visibleNamesIn(folder: string, kind: "isDirectory" | "isFile"): readonly string[] {
  return readdirSync(folder, { withFileTypes: true })
    .filter((entry) => entry[kind]() && !entry.name.startsWith("."))
    .map(({ name }) => name);
}

/**
 * Returns the messages in one Automerge file. A damaged file is reported, and gives the messages
 * that are still complete.
 */
function messagesIn(file: string, onError: (error: Error) => void): readonly Uint8Array[] {
  const bytes = new Uint8Array(readFileSync(file));
  try {
    const document = Automerge.load(bytes);
    const changes = Automerge.getAllChanges(document);
    Automerge.free(document);
    return readEventChanges(joinBytes(changes));
  } catch {
    const what = `${file} is damaged, and only its complete messages were imported`;
    onError(
      new ProtocolError({
        code: "Storage",
        what,
        todo: "No action is needed: devices resend what the relay lacks",
      }),
    );
    return readEventChanges(bytes);
  }
}
