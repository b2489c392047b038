/**
 * Follows the documents that one `Repo` has open, from its sync messages alone. That is all that an
 * adapter sees of a `Repo` that was not passed to `track`, so each document has to be asked for its
 * heads. A document that the `Repo` has dropped and loaded again may have lost an edit, and is
 * recognised by its new sync state.
 */
import { Notifier } from "../../../runtime/time/notifier.ts";
import { PROBE } from "./sync-message.ts";
import type { SyncMessage } from "./sync-message.ts";

interface OpenDocument {
  /**
   * How far the exchange has come. `stored`: the device has acknowledged the `Repo`'s heads.
   * `probed`: a probe has followed that. `synced`: the `Repo` has shown that it knows.
   */
  stage: "offered" | "stored" | "probed" | "synced";
  answer: "awaited" | "refused" | "complete";
}

export class OpenDocuments {
  /** Notified when the `Repo` has answered. */
  readonly changes: Notifier = new Notifier();
  /** The latest document that was reloaded. Each reload makes a new object. */
  reloaded: { readonly id: string } | undefined;
  readonly #documents = new Map<string, OpenDocument>();

  /**
   * Notes a sync message, and returns true if it shows that the document was reloaded.
   * @param isStored true if the device has the message's heads
   */
  receive(id: string, message: SyncMessage, isStored: boolean): boolean {
    const before = this.#documents.get(id)?.stage;
    const isReloaded = before !== undefined && showsReload(before, message);
    if (isReloaded) this.reloaded = { id };
    if (message.heads.length === 0) this.#documents.delete(id);
    else {
      const stage = stageAfter(before, message, isStored);
      this.#documents.set(id, { stage, answer: isStored ? "complete" : "awaited" });
    }
    this.changes.notify();
    return isReloaded;
  }

  noteRefusal(id: string): void {
    const document = this.#documents.get(id);
    if (document !== undefined) document.answer = "refused";
    this.changes.notify();
  }

  forget(id: string): void {
    this.#documents.delete(id);
    this.changes.notify();
  }

  /** Awaits an answer about every document, and returns their ids for the caller to probe. */
  expectAnswers(): readonly string[] {
    for (const document of this.#documents.values()) {
      document.answer = "awaited";
      if (document.stage === "stored") document.stage = "probed";
    }
    return [...this.#documents.keys()];
  }

  withAnswer(answer: OpenDocument["answer"]): readonly string[] {
    return [...this.#documents].filter(([, one]) => one.answer === answer).map(([id]) => id);
  }

  isAwaited(id: string): boolean {
    return this.#documents.get(id)?.answer === "awaited";
  }
}

function showsReload(before: OpenDocument["stage"], message: SyncMessage): boolean {
  if (message.heads.length === 0) return true;
  // A snapshot also starts from nothing.
  if (!message.isFromStart || message.chunks.length > 0) return false;
  return before === "synced" || (before === "probed" && message.needs.includes(PROBE));
}

function stageAfter(
  before: OpenDocument["stage"] | undefined,
  { shared, isFromStart }: SyncMessage,
  isStored: boolean,
): OpenDocument["stage"] {
  if (shared.length > 0) return "synced";
  if (before !== undefined && !isFromStart) return before;
  return isStored ? "stored" : "offered";
}
