/**
 * A role's journal: a durable key-value log of its answers and observations, so that it continues
 * from the same facts after a restart.
 *
 * It is stored with the device's erasable secrets, as numbered pages of JSON lines. A flush extends
 * or rewrites the last page. After a compaction, page 0 has only a header, which names the page
 * where the entries begin.
 */
import * as v from "valibot";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { textLogsOf, unguarded } from "../../event/erasable.ts";
import type { ErasableSecrets } from "../../event/erasable.ts";
import { FORMAT, refuseNewer } from "../../format.ts";
import { isPromise, settled, stored } from "../../task.ts";
import type { Task } from "../../task.ts";
import { checkBeforeRepeat } from "../../wait/aborts.ts";

/** A journal page with this many characters is full. */
const PAGE_LENGTH = 4 * 1024;
/**
 * The page length for a store that can append. A compacted journal keeps the short length, because
 * compaction frees only whole pages.
 */
const LOG_PAGE_LENGTH = 64 * 1024;
/**
 * Longer entries are split into parts of this many characters, so that a page fits a key store's
 * record even if JSON escapes each character to six bytes.
 */
const PART_LENGTH = 128 * 1024;

const HEADER = JSON.stringify({ version: FORMAT });
/**
 * One line of a page: the key, the offset of this part, the length of the whole entry, and the
 * part.
 */
const lineShape = v.strictTuple([v.string(), v.number(), v.number(), v.string()]);

const encoder = new TextEncoder();

export class Journal {
  /** True for a revoked role, which may have gone on after the backup that this journal is from. */
  mayBeBehind = false;
  readonly #store: ErasableSecrets;
  readonly #name: string;
  /** The journal entries that earlier runs of the role wrote. */
  readonly #recovered = new Map<string, string>();
  /**
   * The recovered keys that this run has overwritten. For any other key, `record` skips an entry
   * that equals the recovered one.
   */
  readonly #replaced = new Set<string>();
  /**
   * The journal entries that this run of the role has recorded, kept only if the journal may be
   * compacted.
   */
  readonly #recorded: Map<string, string> | undefined;
  /** The lines that the next flush writes. */
  readonly #unsaved: string[] = [];
  /** The journal's last page, as it is stored. */
  #page = { index: 0, text: HEADER };
  /** The write in progress, if the store is asynchronous. */
  #saving: Promise<void> | undefined;
  #isUnsynced = false;
  readonly #afterSync: (() => void)[] = [];
  /**
   * The entries begin at page `first`. A crash during a compaction may have left obsolete pages
   * from `stale` up to there.
   */
  #start = { first: 0, stale: 1 };
  /** The total length of all keys and entries, including those that later entries have replaced. */
  #size = 0;
  /**
   * Prevents concurrent compactions, because a stream in another parallel block shares the journal.
   */
  #isCompacting = false;

  constructor(store: ErasableSecrets, name: string, mayCompact = false) {
    this.#recorded = mayCompact ? new Map() : undefined;
    this.#store = unguarded(store);
    this.#name = name;
  }

  /** The keys of the entries from earlier runs. */
  get keys(): readonly string[] {
    return [...this.#recovered.keys()];
  }

  /**
   * Reads the entries of earlier runs. An entry that a crash truncated is ignored, because nothing
   * depended on it yet.
   * @throws ProtocolError `Storage` for a damaged page, `Outdated` for one of a newer format
   */
  *recover(): Task<void> {
    let entry = "";
    for (let index = 0; ; index = Math.max(index + 1, this.#start.first)) {
      const text = yield* this.#load(index);
      if (text === undefined) {
        // A killed process may have appended to the last page without syncing it.
        if (index > 0) textLogsOf(this.#store)?.sync(this.#pageName(this.#page.index));
        return;
      }
      // A page's header has the previous page's length. A mismatch means damage, because only the
      // last page can be torn.
      const [, after] = /^\{[^\n]*"after":(\d+)\}/.exec(text) ?? [];
      if (after !== undefined && Number(after) !== this.#page.text.length)
        throw damaged(this.#pageName(index - 1));
      for (const [key, offset, length, part] of linesOf(text, this.#pageName(index))) {
        entry = offset === 0 ? part : entry + part;
        this.#size += part.length + (offset === 0 ? key.length : 0);
        if (entry.length === length) this.#recovered.set(key, entry);
      }
      this.#page = { index, text };
    }
  }

  /** Returns the entry that an earlier run recorded under this key. */
  recovered(key: string): string | undefined {
    return this.#recovered.get(key);
  }

  /** Adds an entry, which is durable after the next {@link flush}. */
  record(key: string, entry: string): void {
    if (this.#recovered.get(key) === entry && !this.#replaced.has(key)) return;
    if (this.#recovered.has(key)) this.#replaced.add(key);
    this.#recorded?.set(key, entry);
    this.#write(key, entry);
  }

  /** Queues an entry like {@link record}, even if the journal already has it. */
  #write(key: string, entry: string): void {
    this.#size += key.length + entry.length;
    for (let offset = 0; offset === 0 || offset < entry.length; offset += PART_LENGTH) {
      const part = entry.slice(offset, offset + PART_LENGTH);
      this.#unsaved.push(JSON.stringify([key, offset, entry.length, part]));
    }
  }

  /**
   * Writes all queued journal entries to storage.
   * @param mayDefer skips the sync: the entries survive a crash of the process, but a power cut
   * perhaps only after the next flush
   */
  *flush(mayDefer = false): Task<void> {
    while (!this.#isFlushed(mayDefer)) {
      // Parallel blocks share the journal, so only one write runs at a time.
      this.#saving ??= this.#savePage(mayDefer);
      yield* stored(this.#saving);
    }
    if (!this.#isUnsynced) for (const callback of this.#afterSync.splice(0)) callback();
    yield* this.awaitFence();
  }

  /** Waits while it is in doubt whether another page has taken the store over. Throws if one has. */
  *awaitFence(): Task<void> {
    for (let doubt; (doubt = this.#store.fence?.doubt()) !== undefined;) yield* stored(doubt);
  }

  /**
   * Asks the store whether another page has taken it over, and rejects if one has. Returns
   * `undefined` where that cannot happen.
   */
  checkFence(): Promise<void> | undefined {
    return this.#store.fence?.check();
  }

  /**
   * Calls back once the flushed entries would survive a power cut: immediately, unless their sync
   * was deferred.
   */
  whenSynced(callback: () => void): void {
    if (this.#isUnsynced) this.#afterSync.push(callback);
    else callback();
  }

  /**
   * True if a flush has deferred its sync. `run/deferred-sync.ts` decides how long that may last.
   */
  get isUnsynced(): boolean {
    return this.#isUnsynced;
  }

  /**
   * Drops the entries that are not needed, if they are a third of the journal and at least a page.
   * That depends only on the journal's content, so a restart causes no compaction. The remaining
   * entries are first written to new pages, so a crash loses none.
   * @param isNeeded decides whether to keep a key; its `has` tests whether the journal has another
   * key
   */
  *compact(isNeeded: (key: string, has: (key: string) => boolean) => boolean): Task<void> {
    yield* this.flush();
    if (this.#recorded === undefined || this.#isCompacting) return;
    const all = new Map([...this.#recovered, ...this.#recorded]);
    const kept = new Map([...all].filter(([key]) => isNeeded(key, (other) => all.has(other))));
    const size = [...kept].reduce((sum, [key, entry]) => sum + key.length + entry.length, 0);
    if (this.#size - size < Math.max(PAGE_LENGTH, this.#size / 3)) return;
    const first = this.#page.index + 1;
    this.#isCompacting = true;
    this.#page = { index: first, text: HEADER };
    this.#size = 0;
    for (const [key, entry] of all) {
      if (kept.has(key)) this.#write(key, entry);
      else for (const entries of [this.#recovered, this.#recorded]) entries.delete(key);
    }
    yield* this.flush();
    const store = this.#store;
    const { stale } = this.#start;
    const header = JSON.stringify({ version: FORMAT, first, stale });
    yield* stored(store.save(this.#pageName(0), encoder.encode(header)));
    for (let index = stale; index < first; index += 1) {
      const old = this.#pageName(index);
      yield* settled(store.discard === undefined ? store.erase(old) : store.discard(old));
    }
    this.#start = { first, stale: first };
    this.#isCompacting = false;
  }

  /** Erases the journal, last page first, so that the pages left by a crash are found again. */
  *erase(): Task<void> {
    const hasPages = yield* isStored(this.#store, this.#pageName(0));
    try {
      if (hasPages) yield* this.#load(0);
    } catch (error) {
      // A damaged page must not stop the journal's erasure.
      if (!(error instanceof ProtocolError) || error.code !== "Storage") throw error;
    }
    let count = hasPages ? Math.max(1, this.#start.first) : 0;
    while (count > 0 && (yield* isStored(this.#store, this.#pageName(count)))) count += 1;
    // Start one page past the end, because an interrupted write may have left a temporary file
    // there.
    for (let index = count; index >= this.#start.stale; index -= 1)
      yield* settled(this.#store.erase(this.#pageName(index)));
    yield* settled(this.#store.erase(this.#pageName(0)));
  }

  #isFlushed(mayDefer: boolean): boolean {
    return this.#unsaved.length === 0 && (mayDefer || !this.#isUnsynced);
  }

  /**
   * Writes as many queued lines as fit to the last page, or to a new page if that is full. Returns
   * a promise only if the store is asynchronous.
   */
  #savePage(mayDefer: boolean): Promise<void> | undefined {
    const logs = textLogsOf(this.#store);
    const length = logs && !this.#recorded ? LOG_PAGE_LENGTH : PAGE_LENGTH;
    // A deferred sync must be completed on its own page, before a new page begins.
    const isFull = this.#page.text.length >= length && !this.#isUnsynced;
    const header = logs ? `${HEADER.slice(0, -1)},"after":${this.#page.text.length}}` : HEADER;
    const page = isFull ? { index: this.#page.index + 1, text: header } : { ...this.#page };
    const name = this.#pageName(page.index);
    const before = page.text;
    let count = 0;
    let added = "";
    for (; count < this.#unsaved.length && before.length + added.length < length; count += 1)
      added += `\n${this.#unsaved[count]}`;
    page.text += added;
    // Only a store that appends synchronously (it has no `written` promise) can defer the sync to
    // disk, and only for a journal that is never compacted. It never does so twice in a row.
    const isDeferred =
      mayDefer && length === LOG_PAGE_LENGTH && !this.#isUnsynced && !logs?.written;
    const commit = (): undefined => {
      this.#isUnsynced = isDeferred;
      this.#page = page;
      this.#unsaved.splice(0, count);
    };
    logs?.append(name, before, added, !isDeferred);
    const saved = logs ? logs.written?.() : this.#store.save(name, encoder.encode(page.text));
    if (!isPromise(saved)) return commit();
    return saved.then(commit).finally(() => (this.#saving = undefined));
  }

  /** Reads a page. If it is the header that a compaction left on page 0, also sets `#start`. */
  *#load(index: number): Task<string | undefined> {
    const page = yield* settled(this.#store.load(this.#pageName(index)));
    const text = page && new TextDecoder().decode(page);
    const [, first, stale] = /^\{.*"first":(\d+),"stale":(\d+)\}$/.exec(text ?? "") ?? [];
    if (first !== undefined) this.#start = { first: Number(first), stale: Number(stale) };
    return text;
  }

  #pageName(index: number): string {
    return `${this.#name}-journal-${index}`;
  }
}

/**
 * Checks whether a record that is about to be erased exists. A damaged record is erased at once,
 * and counts as stored, so that the caller's erasure continues.
 */
export function* isStored(secrets: ErasableSecrets, name: string): Task<boolean> {
  const store = unguarded(secrets);
  try {
    return textLogsOf(store)?.has(name) ?? (yield* settled(store.load(name))) !== undefined;
  } catch (error) {
    if (!(error instanceof ProtocolError) || error.code !== "Storage") throw error;
    yield* settled(store.erase(name));
    // This load throws again if the store itself is failing.
    return (yield* settled(store.load(name))) === undefined;
  }
}

function linesOf(page: string, name: string): readonly v.InferOutput<typeof lineShape>[] {
  const [header = "", ...lines] = page.split("\n");
  try {
    refuseNewer(`the session journal "${name}"`, JSON.parse(header));
    return lines.map((line) => v.parse(lineShape, JSON.parse(line)));
  } catch (error) {
    if (error instanceof ProtocolError) throw error;
    // Omit the parser's error as `cause`, because it quotes the page.
    throw damaged(name);
  }
}

function damaged(name: string): ProtocolError {
  return new ProtocolError({
    code: "Storage",
    what: `the session journal "${name}" is damaged`,
    todo: `Cancel the session on another device. ${checkBeforeRepeat}`,
  });
}
