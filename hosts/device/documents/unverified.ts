/**
 * Handles document changes at the relay whose author is a removed or unknown device. A marker in
 * the log (a *fence*) normally shows where a device was removed, but a restored relay may lack it.
 * The device's last honest edits then look the same as what its thief wrote later, so they stay
 * unapplied until the user decides.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import type { DeviceContext } from "../context/device-context.ts";
import type { DocumentLibrary } from "./library.ts";
import type { DocumentLog } from "./log.ts";
import type { DocumentPart } from "./part.ts";

/**
 * Epochs to wait before reporting, in which the `Repo` may recognise the changes, or their author's
 * membership may arrive.
 */
const REPORT_AFTER = 15;

/**
 * Asks the application's Automerge `Repo` which of these changes the document has. The answer comes
 * later. Returns false if there is no `Repo` to ask.
 */
export type Ask = (id: string, changes: readonly string[]) => boolean;

export class UnverifiedChanges {
  /**
   * The error that asks the user to accept or discard document changes by a removed or unknown
   * device. It is set once they have remained for `REPORT_AFTER`.
   */
  error: ProtocolError | undefined;
  readonly #open: DeviceContext;
  readonly #library: DocumentLibrary;
  /** Schedules another call of `update`, at the given epoch. */
  readonly #wake: (epoch?: number) => void;
  /** The parts about which the `Repo` has been asked, so that each is asked about once. */
  readonly #asked = new WeakSet<DocumentPart>();
  #hadRepo = false;
  #reportAt: number | undefined;

  constructor(open: DeviceContext, library: DocumentLibrary, wake: (epoch?: number) => void) {
    this.#open = open;
    this.#library = library;
    this.#wake = wake;
  }

  /**
   * Drops the document changes by removed or unknown authors that the device already has, and sets
   * `error` if others remain for too long.
   */
  update(logs: readonly DocumentLog[], ask: Ask | undefined): void {
    for (const log of logs) log.unverified = this.#withoutKnownParts(log.unverified);
    const unresolved = logs.flatMap(({ unverified }) => unverified);
    if (unresolved.length === 0) {
      this.error = undefined;
      this.#reportAt = undefined;
      return;
    }
    // Neither ask nor report until every log has been read to its end.
    if (!logs.every(({ isCurrent }) => isCurrent)) return;
    // Restart the wait when a `Repo` appears, so that it has time to recognise the changes.
    if (ask !== undefined && !this.#hadRepo) {
      this.error = undefined;
      this.#reportAt = undefined;
    }
    this.#hadRepo = ask !== undefined;
    if (ask !== undefined) this.#ask(unresolved, ask);
    const now = this.#open.time.epoch();
    this.#reportAt ??= now + REPORT_AFTER;
    if (now < this.#reportAt) return this.#wake(this.#reportAt);
    this.error ??= new ProtocolError({
      code: "InvalidState",
      reason: "Unverified",
      what: "the relay has changes to documents from a device that is not a member now, and does not show whether it was one when it made them",
      todo: 'If a restore or a move of the relay brought them back, call documents(home).resolveUnverified("accept"). If a thief may have made them, pass "discard". Until then the relay keeps them',
      where: { device: this.#open.device.id },
    });
  }

  /**
   * Drops the parts (chunks of a document's history) whose changes the device has, or whose
   * document is deleted. It goes from the last part to the first, because a known part proves that
   * the changes that it builds on are known too.
   */
  #withoutKnownParts(all: readonly DocumentPart[]): DocumentPart[] {
    const ancestors = new Set<string>();
    const isKnown = ({ id, part }: DocumentPart): boolean => {
      const history = this.#library.documents.get(id);
      const has = (hash: string): boolean =>
        ancestors.has(id + hash) || history?.knows([hash]) === true;
      if (history?.isRemoved !== true && !part.heads.every(has)) return false;
      for (const hash of part.base) ancestors.add(id + hash);
      return true;
    };
    return all
      .toReversed()
      .filter((one) => !isKnown(one))
      .toReversed();
  }

  /**
   * Asks the Automerge `Repo` whether it already has these unverified changes, since only Automerge
   * can look inside a snapshot.
   */
  #ask(unresolved: readonly DocumentPart[], ask: Ask): void {
    const byId = new Map<string, DocumentPart[]>();
    for (const one of unresolved)
      if (!this.#asked.has(one)) getOrMake(byId, one.id, () => []).push(one);
    for (const [id, documents] of byId) {
      const changes = documents.flatMap(({ part }) => part.heads);
      if (ask(id, changes)) for (const one of documents) this.#asked.add(one);
    }
  }
}
