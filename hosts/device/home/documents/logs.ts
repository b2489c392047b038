/** The logs of all data keys that a device has. It reads each into the library, and writes to that of the current key. */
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

/** Follows the id in `Positions.current` while `keepsOld` holds. */
const WITH_OLD = " and earlier";

export class DocumentLogs {
  /** Absent between a removal and the arrival of the next key. */
  current: DocumentLog | undefined;
  /** Set when the device starts to find out afresh what the relay has. The uploader clears it. */
  isSurveying = false;
  /** Whether the unsent changes may include some that a relay had acknowledged. After a restart, that is unknown. */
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

  /** The logs of earlier keys, and of one that two devices' rotations have made superfluous. */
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

  /** Whether the device has read the account's own messages, and has followed every removal that the relay knows of. */
  get knowsMembers(): boolean {
    const { relay, account } = this.#open;
    return (
      relay?.isBehind() === false &&
      partsOf(account).outcomes.unfollowedRemoval() === undefined &&
      relay.accountChannel.board.aheadOfDevice().length === 0
    );
  }

  /**
   * As `knowsMembers`, but first asks the relay again unless it has just answered. A connection that looks open may have
   * died long ago, and what is posted to it would be sent on the next one, under a key that a removed device has.
   */
  confirmMembers(): boolean {
    return this.knowsMembers && partsOf(this.#open.account).backlog?.isUnread() !== true;
  }

  /** Nothing while reading could not resume at the cursors. */
  get positions(): Positions | undefined {
    const canResume = this.all.every((log) => log.isBetweenUploads);
    return canResume && !this.#isEvicting && !this.all.some((log) => log.needsRereading)
      ? this.#positions()
      : undefined;
  }

  /** Follows new keys and a move of the relay, and applies what has arrived. */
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
   * Returns whether it has rewritten every log. If not, or after a crash, the device reads each log from its start,
   * because a cursor behind the deleted messages would show neither the log's size nor a missing tombstone.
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

  /** Finds out afresh what the relay has. */
  readAgain(): void {
    this.mayHaveLost = true;
    this.#library.forgetPosted();
    this.close();
    this.#options.wake();
  }

  /** A removed device could delete a log that has its fence. */
  #canRelyOnOld(id: string): boolean {
    if (isRecoverableWith(partsOf(this.#open.account), id)) return false;
    const positions = Object.values(this.#positions().logs);
    return positions.every(({ bytes, fenced }) => bytes === 0 || fenced.length === 0);
  }

  #positions(): Positions {
    // A saved start means that the log has to be surveyed again, which one that never had a message does not.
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

  /** A device that a recovery has added may have found the relay empty only because its database was lost. */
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
