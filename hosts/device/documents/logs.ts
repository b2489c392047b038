/**
 * Manages a device's document logs at the relay. Each data key (a symmetric key of the account,
 * rotated when a device is removed) has one log. All logs are read into the local library, and only
 * the current key's log is written to. A change counts as *posted* once it has been read from the
 * current log, so after a rotation every document is posted again.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { DataKey } from "../account/secrets/data-keys.ts";
import { knownLoss } from "../account/known-loss.ts";
import type { DeviceContext } from "../context/device-context.ts";
import { Eviction } from "./eviction.ts";
import type { Positions } from "./journal.ts";
import { rewindPositions } from "./library.ts";
import type { DocumentLibrary } from "./library.ts";
import { DocumentLog } from "./log.ts";

interface LogsOptions {
  readonly open: DeviceContext;
  readonly library: DocumentLibrary;
  /** Schedules an iteration of the sync loop, at once or in the given epoch. */
  readonly wake: (epoch?: number) => void;
  /** Called whenever a page of messages arrives, as a sign of progress. */
  readonly onPage: () => void;
}

/** A suffix of the key id in `Positions.current`, which records that `keepsOld` is true. */
const KEEPS_OLD_SUFFIX = " and earlier";

export class DocumentLogs {
  /**
   * The log of the current data key. Absent between a device's removal and the arrival of the next
   * key.
   */
  current: DocumentLog | undefined;
  /**
   * True when the device has started a *survey*: it has marked all its changes as not posted, and
   * reads the log to learn which of them the relay has. The uploader clears it when it schedules
   * the next post.
   */
  isSurveying = false;
  /**
   * True if the unsent changes may include some that a relay had acknowledged and then lost. After
   * a restart, this is assumed.
   */
  mayHaveLost: boolean;
  /**
   * True while the documents stay in the logs of earlier keys, and count as posted there. After
   * `replaceKey`, the guardians may be unable to recover the current key for months. The old logs
   * must stay until then, and posting everything again would need space for a second copy.
   */
  keepsOld: boolean;
  readonly #options: LogsOptions;
  readonly #openDevice: DeviceContext;
  readonly #library: DocumentLibrary;
  readonly #logs = new Map<string, DocumentLog>();
  /**
   * The id of the key whose log is written to. It keeps its last value while `current` is absent.
   */
  #currentId: string;
  /** True once one of the relay's document logs has had a change by another device. */
  #hasSeenOtherAuthor = false;
  #isEvicting = false;

  constructor(options: LogsOptions) {
    const { open, library } = options;
    this.#options = options;
    this.#openDevice = open;
    this.#library = library;
    this.mayHaveLost = library.unsent().length > 0;
    this.#currentId = library.positions.current.replace(KEEPS_OLD_SUFFIX, "");
    this.keepsOld = library.positions.current.endsWith(KEEPS_OLD_SUFFIX);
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

  /**
   * True if the device has a current log, every log has been read to its end, and the account is not
   * about to move to another relay or channel key.
   */
  get isCurrent(): boolean {
    if (this.#openDevice.relay?.mayHaveMoved() === true) return false;
    return this.current !== undefined && this.all.every((log) => log.isCurrent);
  }

  /** The error to report if some log has a message that only a later release can read. */
  get outdated(): ProtocolError | undefined {
    return this.all.find(({ outdated }) => outdated !== undefined)?.outdated;
  }

  /**
   * True if the device has read the account's events from the relay, and has followed every removal
   * and loss that the relay knows of.
   */
  get knowsMembers(): boolean {
    const { relay, account } = this.#openDevice;
    return (
      relay?.isBehind() === false &&
      knownLoss(account, account.recovering.outcomes) === undefined &&
      relay.accountChannel.board.aheadOfDevice().length === 0
    );
  }

  /**
   * Like `knowsMembers`, but first checks with the relay unless it has just answered. A connection
   * that looks open may be long dead, and a device may have been removed meanwhile. A post would
   * then go out on the next connection, encrypted under a key that the removed device has.
   */
  confirmMembers(): boolean {
    return this.knowsMembers && this.#openDevice.account.backlog?.isUnread() !== true;
  }

  /**
   * The read positions in the document logs to save, or `undefined` while reading could not resume
   * at their cursors.
   */
  get positions(): Positions | undefined {
    const canResume = this.all.every((log) => log.isBetweenUploads);
    return canResume && !this.#isEvicting && !this.all.some((log) => log.needsRereading)
      ? this.#positions()
      : undefined;
  }

  /**
   * Chooses the document log to write to, opens the logs of new data keys or of a new relay, and
   * applies the pages that have arrived.
   * @param currentIds the ids of the keys that may encrypt now. The smallest is chosen, so that
   * devices that rotated at once agree.
   */
  update(keys: readonly DataKey[], currentIds: readonly string[]): void {
    const [id] = keys
      .map((key) => key.id)
      .filter((one) => currentIds.includes(one))
      .toSorted();
    const keptOld = this.keepsOld;
    if (id !== undefined) this.keepsOld = this.#shouldKeepOldLogs(id);
    const mustRepostAll = id !== undefined && !this.keepsOld && (keptOld || id !== this.#currentId);
    this.#currentId = id ?? this.#currentId;
    for (const key of keys) this.#openLog(key, mustRepostAll && key.id === id);
    this.current = id === undefined ? undefined : this.#logs.get(id);
    if (mustRepostAll) this.#startSurvey();
    if (this.knowsMembers) for (const log of this.all) this.#read(log);
    if (this.all.some(({ lastForeignAt }) => lastForeignAt > -Infinity))
      this.#hasSeenOtherAuthor = true;
    this.mayHaveLost &&= this.#library.unsent().length > 0;
  }

  close(): void {
    for (const log of this.all) log.close();
    this.current = undefined;
  }

  /**
   * Frees quota by rewriting the logs in place (an *eviction*), and returns true if it finished. If
   * it does not finish, or the device crashes, each log is read again from its start: a cursor past
   * the deleted messages would show neither the log's size nor that a removed document's tombstone
   * is missing.
   * @param isKeyRecoverable returns true if a recovery would obtain the current data key
   */
  async evict(current: DocumentLog, isKeyRecoverable: () => boolean): Promise<boolean> {
    const open = this.#openDevice;
    const library = this.#library;
    const { old } = this;
    const mayContinue = (): boolean => this.current === current;
    let isDone = false;
    try {
      library.save(rewindPositions(this.#positions()));
      this.#isEvicting = true;
      await open.storage.disk.settle();
      isDone = await new Eviction({ library, current, old, mayContinue, isKeyRecoverable }).run();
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
   * obtain the key `id`. Returns false if an old log has a fence (the marker of a device's
   * removal), since the removed device could delete that log.
   */
  #shouldKeepOldLogs(id: string): boolean {
    if (this.#openDevice.account.rewrap.escrow.isRecoverableWith(id)) return false;
    const positions = Object.values(this.#positions().logs);
    return positions.every(({ bytes, fenced }) => bytes === 0 || fenced.length === 0);
  }

  #positions(): Positions {
    // Omit logs that have never had a message. After a restart, a saved empty cursor would mark
    // every change as not posted.
    const used = this.all.filter(
      ({ key, cursor }) => cursor !== "" || key.id in this.#library.positions.logs,
    );
    const open = Object.fromEntries(used.map(({ key, position }) => [key.id, position]));
    const current = this.#currentId + (this.keepsOld ? KEEPS_OLD_SUFFIX : "");
    return { logs: { ...this.#library.positions.logs, ...open }, current };
  }

  /**
   * Opens a key's log, or reopens it from its start if the relay has changed or the log must be
   * read again. Reading the current log from its start resets the record of what is posted.
   */
  #openLog(key: DataKey, isFromStart: boolean): void {
    const { relay } = this.#openDevice;
    const logs = relay?.client.logs?.();
    const before = this.#logs.get(key.id);
    if (logs === undefined || (before?.logs === logs && !before.needsRereading && !isFromStart))
      return;
    before?.close();
    const last = before?.position ?? this.#library.positions.logs[key.id];
    const isResumed = before === undefined && !isFromStart;
    const position = isResumed ? last : last && { cursor: "", bytes: 0, fenced: last.fenced };
    const isFenceProvisional = (id: string): boolean => this.#mayHaveLostDatabase(id);
    this.#logs.set(
      key.id,
      new DocumentLog({ ...this.#options, key, logs, position, isFenceProvisional }),
    );
    this.mayHaveLost ||= before !== undefined && before.logs !== logs;
    if (key.id !== this.#currentId && !this.keepsOld) return;
    if (!isResumed) this.#startSurvey();
    else if (position?.cursor === "") {
      this.#library.forgetPosted();
      this.mayHaveLost = true;
    }
  }

  /**
   * Returns true if this device replaced `lost` in a recovery and found no documents at the relay,
   * which may only mean that the relay's database was lost.
   */
  #mayHaveLostDatabase(lost: string): boolean {
    const { recoveries } = this.#openDevice.account;
    const { id } = this.#openDevice.device;
    const isRecovered = (): boolean =>
      recoveries.sessions
        .all()
        .map((one) => recoveries.request(one))
        .some(({ add, remove }) => add.includes(id) && remove.includes(lost));
    return !this.#hasSeenOtherAuthor && this.old.every(({ bytes }) => bytes === 0) && isRecovered();
  }

  /**
   * Adds a relay log's new changes to the local documents. They count as posted, and so need no
   * upload, only if they come from the current data key's log, or `keepsOld` is true.
   */
  #read(log: DocumentLog): void {
    const countsAsPosted = log.key.id === this.#currentId || this.keepsOld;
    log.read({
      onGap: () => {
        this.mayHaveLost = true;
        if (countsAsPosted) this.#startSurvey();
      },
      onPart: (document) => {
        this.#library.add(document, "relay");
        if (countsAsPosted) this.#library.confirm(document);
      },
    });
  }

  /**
   * Marks all document changes as missing from the relay, so that reading its log shows again which
   * of them it has.
   */
  #startSurvey(): void {
    this.isSurveying ||= this.#library.documents.size > 0 || this.#logs.size > 1;
    this.#library.forgetPosted();
  }
}
