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
   *
   * `requested`: neither side has shown any contents. That is a `find`, or a new document that was
   * dropped just before its first message. `dropped`: it has turned out to be the latter.
   */
  stage: "requested" | "dropped" | "offered" | "stored" | "probed" | "synced";
  answer: "awaited" | "refused" | "complete";
}

export class OpenDocuments {
  /** Notified when the `Repo` has answered. */
  readonly changes: Notifier = new Notifier();
  readonly #documents = new Map<string, OpenDocument>();
  /** No later message can show that these have lost nothing, so they stay. */
  readonly #reloaded = new Set<string>();

  /** The ids of the documents that may have lost an edit. */
  get dropped(): readonly string[] {
    const unseen = [...this.#documents].filter(([, { stage }]) => stage === "dropped");
    return [...this.#reloaded, ...unseen.map(([id]) => id)];
  }

  /**
   * Notes a sync message, and returns true if it shows that the document was reloaded.
   * @param isStored true if the device has the document, and the message's heads
   */
  receive(id: string, message: SyncMessage, isStored: boolean): boolean {
    const stage = this.#documents.get(id)?.stage;
    const before = isUnseen(stage) ? undefined : stage;
    const isReloaded = before !== undefined && showsReload(before, message);
    if (isReloaded) this.#reloaded.add(id);
    if (message.heads.length > 0) {
      const answer = isStored ? "complete" : "awaited";
      this.#documents.set(id, { stage: stageAfter(before, message, isStored), answer });
    } else if (isStored) this.#documents.delete(id);
    else this.#documents.set(id, { stage: unseenStageAfter(stage, message), answer: "complete" });
    this.changes.notify();
    return isReloaded;
  }

  noteRefusal(id: string): void {
    const document = this.#documents.get(id);
    if (document !== undefined) document.answer = isUnseen(document.stage) ? "complete" : "refused";
    this.changes.notify();
  }

  forget(id: string): void {
    this.#documents.delete(id);
    this.changes.notify();
  }

  /**
   * Awaits an answer about every document, and returns their ids for the caller to probe.
   * @param isRequesting tells whether the `Repo` still waits for a document. The reply to a request
   * shows a drop as well as a probe does
   */
  expectAnswers(isRequesting: (id: string) => boolean): readonly string[] {
    for (const [id, document] of this.#documents)
      document.answer = this.noteProbe(id) || isRequesting(id) ? "awaited" : "complete";
    return this.withAnswer("awaited");
  }

  /** Notes that a probe follows, and returns true if the `Repo` has shown contents that it could lose. */
  noteProbe(id: string): boolean {
    const document = this.#documents.get(id);
    if (document?.stage === "stored") document.stage = "probed";
    return document !== undefined && !isUnseen(document.stage);
  }

  withAnswer(answer: OpenDocument["answer"]): readonly string[] {
    return [...this.#documents].filter(([, one]) => one.answer === answer).map(([id]) => id);
  }

  isAwaited(id: string): boolean {
    return this.#documents.get(id)?.answer === "awaited";
  }
}

function isUnseen(stage: OpenDocument["stage"] | undefined): boolean {
  return stage === "requested" || stage === "dropped";
}

/** A waiting `find` does not reply to a message without heads, while a handle that it has made does. */
function unseenStageAfter(
  before: OpenDocument["stage"] | undefined,
  { isRequest, needs }: SyncMessage,
): OpenDocument["stage"] {
  const isNewHandle = before === "requested" && isRequest !== true && needs.length === 0;
  return isNewHandle || before === "dropped" ? "dropped" : "requested";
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
