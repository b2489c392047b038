/** What one server process sees of its clock, its connections and its database. */
import { EventEmitter, once } from "node:events";
import type { Duplex } from "node:stream";
import type { openSessionTables } from "../../../hosts/server/store/open-tables.ts";
import type { SessionTables, SessionWrite } from "../../../hosts/server/store/session-tables.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { TimeSource } from "../../../runtime/index.ts";

export const databaseCalls = { begun: 0, running: new Set<Promise<unknown>>() };

/** The store and service of each open table. */
const listening = new Map<SessionTables, string>();
const notifications = new EventEmitter();
/** Real time, after which a notification counts as lost. */
const LOST_MS = 2000;

const DOWN = { code: "Storage", what: "the database is down", todo: "Start it" } as const;

export class Machine {
  readonly time: TimeSource;
  readonly streams: Duplex[] = [];
  readonly writes: SessionWrite[] = [];
  tables: SessionTables | undefined;
  isDead = false;
  /** `mute`: a write takes effect, and then fails. */
  database: "up" | "down" | "mute" = "up";
  /** The process is killed at this write: before it is sent, or before its answer. */
  killAt: { readonly write: number; readonly isStored: boolean } | undefined;
  #held: (() => void)[] | undefined;

  constructor(time: TimeSource) {
    const at: TimeSource["at"] = (epoch, callback, order) => {
      let isCancelled = false;
      const cancel = time.at(epoch, () => this.#run(() => isCancelled || callback()), order);
      return () => ((isCancelled = true), cancel());
    };
    this.time = { epoch: () => time.epoch(), at };
  }

  pause(): void {
    this.#held ??= [];
    for (const stream of this.streams) stream.pause();
  }

  resume(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const stream of this.streams) stream.resume();
    for (const task of held) task();
  }

  kill(): void {
    this.isDead = true;
    this.pause();
    for (const stream of this.streams) stream.destroy();
  }

  async closeTables(): Promise<void> {
    if (this.tables !== undefined) listening.delete(this.tables);
    await this.tables?.close();
  }

  async open(real: typeof openSessionTables, ...given: Parameters<typeof real>) {
    const [store, service, { onWrite, onReconnect }] = given;
    const tables = (this.tables = await real(store, service, {
      onWrite: (id, version) => {
        this.#run(() => onWrite(id, version));
        notifications.emit(`${id} ${version}`);
      },
      onReconnect: () => this.#run(onReconnect),
    }));
    listening.set(tables, `${store} ${service}`);
    const call = <Result>(work: () => Promise<Result>) => this.#call(work);
    return {
      ...tables,
      write: (write) => call(() => this.#write(tables, write)),
      read: (id, after) => call(() => tables.read(id, after)),
      truncate: (id, version, stamp) => call(() => tables.truncate(id, version, stamp)),
      delete: (id, stamp) => call(() => tables.delete(id, stamp)),
      find: (by, value) => call(() => tables.find(by, value)),
      due: (kind, after, limit) => call(() => tables.due(kind, after, limit)),
      sizes: (ids) => call(() => tables.sizes(ids)),
      list: (after, limit) => call(() => tables.list(after, limit)),
      unsettled: (after, limit) => call(() => tables.unsettled(after, limit)),
      all: (after, limit) => call(() => tables.all(after, limit)),
      indexed: (range) => call(() => tables.indexed(range)),
      addKeys: (keys) => call(() => tables.addKeys(keys)),
      setting: (name, initial) => call(() => tables.setting(name, initial)),
      counts: () => call(() => tables.counts()),
      endedKinds: () => call(() => tables.endedKinds()),
      hasSessions: (hash) => call(() => tables.hasSessions(hash)),
      ofOtherServices: () => call(tables.ofOtherServices),
      countOf: (owner) => call(() => tables.countOf(owner)),
      expire: (now) => call(() => tables.expire(now)),
      withoutEndTime: () => call(tables.withoutEndTime),
      storeEndTimes: (sessions) => call(() => tables.storeEndTimes(sessions)),
      announceRetention: (seconds, now) => call(() => tables.announceRetention(seconds, now)),
      retentions: () => call(() => tables.retentions()),
      close: () => call(() => (listening.delete(tables), tables.close())),
    } satisfies SessionTables;
  }

  async #write(tables: SessionTables, write: SessionWrite): Promise<boolean> {
    const isLast = this.writes.push(write) === this.killAt?.write;
    if (isLast) this.kill();
    const isWritten =
      (!isLast || this.killAt?.isStored === true) && (await notifying(tables, write));
    if (this.database !== "mute") return isWritten;
    this.database = "up";
    throw new ProtocolError(DOWN);
  }

  #run(task: () => unknown): void {
    if (this.#held === undefined) task();
    else this.#held.push(task);
  }

  async #call<Result>(work: () => Promise<Result>): Promise<Result> {
    await new Promise<void>((resolve) => this.#run(resolve));
    if (this.database === "down") throw new ProtocolError(DOWN);
    const running = work();
    databaseCalls.begun += 1;
    databaseCalls.running.add(running);
    await Promise.allSettled([running]);
    databaseCalls.running.delete(running);
    await new Promise<void>((resolve) => this.#run(resolve));
    return running;
  }
}

/** Writes. PostgreSQL notifies other processes in real time, so that counts as a running call, for which the clock waits. */
async function notifying(tables: SessionTables, write: SessionWrite): Promise<boolean> {
  const place = listening.get(tables);
  const hasListener = [...listening].some(([other, its]) => other !== tables && its === place);
  if (!tables.isShared || !hasListener) return tables.write(write);
  const stop = new AbortController();
  const heard = once(notifications, `${write.id} ${write.version}`, stop).catch(() => undefined);
  let isWritten = false;
  try {
    return (isWritten = await tables.write(write));
  } finally {
    const timer = setTimeout(() => stop.abort(), isWritten ? LOST_MS : 0);
    if (isWritten) {
      databaseCalls.begun += 1;
      databaseCalls.running.add(heard);
    }
    void heard.then(() => (clearTimeout(timer), databaseCalls.running.delete(heard)));
  }
}
