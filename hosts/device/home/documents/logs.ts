/**
 * The relay logs of all of a device's data keys. Each is read into the local library, and the
 * current key's log is written to.
 */
import type { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { partsOf } from "../../account/device.ts";
import type { DataKey } from "../../account/secrets/data-keys.ts";
import { isRecoverableWith } from "../../account/secrets/escrow-steps.ts";
import type { OpenDevice } from "../lifecycle.ts";
import { Eviction } from "./eviction.ts";
import type { Positions } from "./journal.ts";
import { rewound } from "./library.ts";
import type { DocumentLibrary } from "./library.ts";
import { DocumentLog } from "./log.ts";

interface LogsOptions {
  readonly open: OpenDevice;
  readonly library: DocumentLibrary;
  readonly wake: (epoch?: number) => void;
  readonly onPage: () => void;
}

/** A suffix of the key id in `Positions.current`, which records that `keepsOld` is true. */
const WITH_OLD = " and earlier";

export class DocumentLogs {
  /**
   * The log of the current data key. Absent between a device's removal and the arrival of the next
   * key.
   */
  current: DocumentLog | undefined;
  /**
   * True when the device has started a *survey*, in which it forgets what the relay has and finds
   * out again. The uploader clears it.
   */
  isSurveying = false;
  /**
   * True if the unsent changes may include some that a relay had acknowledged and then lost. After
   * a restart, this is assumed.
   */
  mayHaveLost: boolean;
  /**
   * After `replaceKey`, the old logs stay until the guardians can recover the current key, which may take months. What
   * they hold counts as posted meanwhile, so that the account needs no space for a second copy.
   */
  keepsOld: boolean;
  readonly #options: LogsOptions;
  readonly #open: OpenDevice;
  readonly #library: DocumentLibrary;
  readonly #logs = new Map<string, DocumentLog>();
  #currentId: string;
  #hasReadOthers = false;
  #isEvicting = false;

  constructor(options: LogsOptions) {
    const { open, library } = options;
    this.#options = options;
    this.#open = open;
    this.#library = library;
    this.mayHaveLost = library.unsent().length > 0;
    this.#currentId = library.positions.current.replace(WITH_OLD, "");
    this.keepsOld = library.positions.current.endsWith(WITH_OLD);
  }

  get all(): readonly DocumentLog[] {
    return [...this.#logs.values()];
  }

  /**
   * The logs other than the current one: those of earlier keys, and of a key that lost when two
   * devices rotated at once.
   */
  get old(): readonly DocumentLog[] {
    return this.all.filter((log) => log !== this.current);
  }

  get isCurrent(): boolean {
    if (this.#open.relay?.mayHaveMoved() === true) return false;
    return this.current !== undefined && this.all.every(({ isCurrent }) => isCurrent);
  }

  get outdated(): ProtocolError | undefined {
    return this.all.find(({ outdated }) => outdated !== undefined)?.outdated;
  }

  /**
   * True if the device has read the account's events from the relay, and has followed every removal
   * that the relay knows of.
   */
  get knowsMembers(): boolean {
    const { relay, account } = this.#open;
    return (
      relay?.isBehind() === false &&
      partsOf(account).outcomes.unfollowedRemoval() === undefined &&
      relay.accountChannel.board.aheadOfDevice().length === 0
    );
  }

  /**
   * Like `knowsMembers`, but first checks with the relay unless it has just answered. A connection
   * that looks open may be long dead, and anything posted to it would be sent on the next one,
   * under a key that a removed device has.
   */
  confirmMembers(): boolean {
    return this.knowsMembers && partsOf(this.#open.account).backlog?.isUnread() !== true;
  }

  /** The read positions to save, or `undefined` while reading could not resume at the cursors. */
  get positions(): Positions | undefined {
    const canResume = this.all.every((log) => log.isBetweenUploads);
    return canResume && !this.#isEvicting && !this.all.some((log) => log.needsRereading)
      ? this.#positions()
      : undefined;
  }

  /** Opens the logs of new keys or of a new relay, and applies the pages that have arrived. */
  update(keys: readonly DataKey[], currentIds: readonly string[]): void {
    const [id] = keys
      .map((key) => key.id)
      .filter((one) => currentIds.includes(one))
      .toSorted();
    const keptOld = this.keepsOld;
    if (id !== undefined) this.keepsOld = this.#canRelyOnOld(id);
    const isNew = id !== undefined && !this.keepsOld && (keptOld || id !== this.#currentId);
    this.#currentId = id ?? this.#currentId;
    for (const key of keys) this.#follow(key, isNew && key.id === id);
    this.current = id === undefined ? undefined : this.#logs.get(id);
    if (isNew) this.#survey();
    if (this.knowsMembers) for (const log of this.all) this.#read(log);
    if (this.all.some(({ lastForeignAt }) => lastForeignAt > -Infinity)) this.#hasReadOthers = true;
    this.mayHaveLost &&= this.#library.unsent().length > 0;
  }

  close(): void {
    for (const log of this.all) log.close();
    this.current = undefined;
  }

  /**
   * Rewrites the logs in place with `Eviction`, and returns true if it finished. Otherwise, and
   * after a crash, each log is read again from its start, because a cursor past the deleted
   * messages would show neither the log's size nor a missing tombstone.
   */
  async evict(current: DocumentLog, isKeyKept: () => boolean): Promise<boolean> {
    const open = this.#open;
    const library = this.#library;
    const { old } = this;
    const mayContinue = (): boolean => this.current === current;
    let isDone = false;
    try {
      library.save(rewound(this.#positions()));
      this.#isEvicting = true;
      await open.storage.disk.settle();
      isDone = await new Eviction({ library, current, old, mayContinue, isKeyKept }).run();
      return isDone;
    } finally {
      if (this.#isEvicting && !isDone) this.readAgain();
      this.#isEvicting = false;
      current.segments = undefined;
    }
  }

  /** Forgets what the relay has, and reads all logs again from their start. */
  readAgain(): void {
    this.mayHaveLost = true;
    this.#library.forgetPosted();
    this.close();
    this.#options.wake();
  }

  /**
   * Returns true if the documents should stay in the old logs for now, because a recovery would not
   * obtain the key `id`. Never if an old log has a fence, since the removed device could delete
   * that log.
   */
  #canRelyOnOld(id: string): boolean {
    if (isRecoverableWith(partsOf(this.#open.account), id)) return false;
    const positions = Object.values(this.#positions().logs);
    return positions.every(({ bytes, fenced }) => bytes === 0 || fenced.length === 0);
  }

  #positions(): Positions {
    // Omit logs that have never had a message, since a saved empty cursor means that the log must
    // be read and compared again.
    const used = this.all.filter(
      ({ key, cursor }) => cursor !== "" || key.id in this.#library.positions.logs,
    );
    const open = Object.fromEntries(used.map(({ key, position }) => [key.id, position]));
    const current = this.#currentId + (this.keepsOld ? WITH_OLD : "");
    return { logs: { ...this.#library.positions.logs, ...open }, current };
  }

  #follow(key: DataKey, isFromStart: boolean): void {
    const { relay } = this.#open;
    const logs = relay?.client.logs?.();
    const before = this.#logs.get(key.id);
    if (logs === undefined || (before?.logs === logs && !before.needsRereading && !isFromStart))
      return;
    before?.close();
    const last = before?.position ?? this.#library.positions.logs[key.id];
    const isResumed = before === undefined && !isFromStart;
    const position = isResumed ? last : last && { cursor: "", bytes: 0, fenced: last.fenced };
    const isBlank = (id: string): boolean => this.#isBlank(id);
    this.#logs.set(key.id, new DocumentLog({ ...this.#options, key, logs, position, isBlank }));
    this.mayHaveLost ||= before !== undefined && before.logs !== logs;
    if (key.id !== this.#currentId && !this.keepsOld) return;
    if (!isResumed) this.#survey();
    else if (position?.cursor === "") {
      this.#library.forgetPosted();
      this.mayHaveLost = true;
    }
  }

  /**
   * Returns true if this device replaced `lost` in a recovery and found no documents at the relay,
   * which may only mean that the relay's database was lost.
   */
  #isBlank(lost: string): boolean {
    const { recoveries } = partsOf(this.#open.account);
    const { id } = this.#open.device;
    const isRecovered = (): boolean =>
      recoveries.sessions
        .all()
        .map((one) => recoveries.request(one))
        .some(({ add, remove }) => add.includes(id) && remove.includes(lost));
    return !this.#hasReadOthers && this.old.every(({ bytes }) => bytes === 0) && isRecovered();
  }

  #read(log: DocumentLog): void {
    const isCurrent = log.key.id === this.#currentId || this.keepsOld;
    log.read({
      onGap: () => {
        this.mayHaveLost = true;
        if (isCurrent) this.#survey();
      },
      onPart: (document) => {
        this.#library.add(document, "relay");
        if (isCurrent) this.#library.confirm(document);
      },
    });
  }

  #survey(): void {
    this.isSurveying ||= this.#library.documents.size > 0 || this.#logs.size > 1;
    this.#library.forgetPosted();
  }
}
