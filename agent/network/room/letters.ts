/** Documents at a relay in which devices leave letters for each other: more can come, and none goes. */
import * as Automerge from "@automerge/automerge/slim";
import type { DocHandle, Repo } from "@automerge/automerge-repo/slim";
import { joinBytes, utf8ToBytes } from "../../../runtime/crypto/hash.ts";
import { documentOf, readDocument } from "../../../runtime/sync/document.ts";
import type { Room } from "./room.ts";

/** All devices begin a document alike, so that what they add to it comes together. */
const EMPTY = documentOf([{ bytes: utf8ToBytes("aura/mailbox/v1") }]);

export type Letters = DocHandle<unknown>;

/** The document of this name in a room. */
export function lettersIn(repo: Repo, room: Room, name: string): Letters {
  return repo.import<unknown>(EMPTY, { docId: room.document(name) });
}

/** Hears the letters that are there, and then whatever comes, until the function that it returns is called. */
export function readLetters(
  letters: Letters,
  hear: (sealed: readonly Uint8Array[]) => void,
): () => void {
  let read: Automerge.Heads = [];
  const readOn = (): void => {
    const changes = Automerge.getChangesSince(letters.doc(), read);
    read = Automerge.getHeads(letters.doc());
    hear(readDocument(joinBytes(changes)).events);
  };
  letters.on("heads-changed", readOn);
  readOn();
  return () => void letters.off("heads-changed", readOn);
}

/** Sends a letter to the relay now. The library does it a moment later: too late for a device that is being closed. */
export function sendLetter(repo: Repo, letters: Letters, sealed: Uint8Array): void {
  const [heads, changes] = [Automerge.getHeads(letters.doc()), [documentOf([{ bytes: sealed }])]];
  const data = Automerge.encodeSyncMessage({ heads, need: [], have: [], changes });
  for (const targetId of repo.peers)
    repo.networkSubsystem.send({ type: "sync", targetId, documentId: letters.documentId, data });
}

export function leaveLetter(letters: Letters, sealed: Uint8Array): void {
  const change = documentOf([{ bytes: sealed }]);
  letters.update((doc) => Automerge.loadIncremental(doc, change));
}
