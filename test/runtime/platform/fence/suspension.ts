/**
 * Suspends a page at one of its writes, as WebKit's back/forward cache does: the page loses its Web
 * Locks and its sockets.
 */
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import { TabDatabase } from "../../../../runtime/platform/tab-database.ts";

export interface Moment {
  /** The write's number, from 1. */
  readonly write: number;
  /**
   * Before the write, the page is told nothing, so that only the write's own check protects it.
   * After the commit, it gets WebKit's events.
   */
  readonly side: "before" | "after";
}

const sockets = new Set<WebSocket>();
/** Each function releases a lock, and returns a function that reports the loss. */
const locks = new Set<() => () => void>();

/** An event that the window's listeners take for the browser's own. */
class BrowserEvent extends PageTransitionEvent {
  constructor(type: string) {
    super(type, { persisted: true });
  }
}

export class Suspension {
  isSuspended = false;
  /** The number of messages that the page has sent on its sockets. */
  sent = 0;
  /** If true, the next request for a lock fails as one does that waits during a suspension. */
  abortsNextRequest = false;
  /** If true, the page is suspended just before it next takes a generation. */
  atNextClaim = false;
  /** The `once` steps that have answered since the start of the latest write that has committed. */
  unstored: string[] = [];
  /** If false, a page that gets the events is not told that it has lost its locks. */
  reportsLocks = true;
  /** Writes and requests for locks wait for this, since a suspended page makes none. */
  resumed: Promise<void> = Promise.resolve();
  #moment: Moment | undefined;
  #writes = 0;
  #onSuspended: () => void = () => undefined;
  #resume: () => void = () => undefined;

  /** Resolves once the page is suspended. */
  at(moment: Moment | undefined): Promise<void> {
    [this.#moment, this.#writes, this.unstored] = [moment, 0, []];
    return new Promise((resolve) => (this.#onSuspended = resolve));
  }

  async around(write: () => Promise<void>): Promise<void> {
    const side = (this.#writes += 1) === this.#moment?.write ? this.#moment.side : undefined;
    const covered = this.unstored.length;
    if (side === "before") await this.suspend(false);
    await this.resumed;
    await write();
    this.unstored.splice(0, covered);
    if (side === "after") await this.suspend(true);
  }

  async suspend(isTold: boolean): Promise<void> {
    const tell = (type: string): boolean => isTold && dispatchEvent(new BrowserEvent(type));
    tell("pagehide");
    this.isSuspended = true;
    for (const socket of sockets) socket.close();
    sockets.clear();
    const reports = [...locks].map((release) => release());
    this.#onSuspended();
    await (this.resumed = new Promise<void>((resolve) => (this.#resume = resolve)));
    this.isSuspended = false;
    if (tell("pageshow") && this.reportsLocks) for (const report of reports) report();
  }

  resume(): void {
    this.#resume();
  }

  /** Makes every opening read without taking a generation, so that no write is checked. */
  switchFenceOff(): void {
    TabDatabase.prototype.claim = function (this: TabDatabase) {
      return this.read();
    };
  }
}

export const suspension = new Suspension();

// A script cannot set `isTrusted`, so the listeners get a stand-in for a `BrowserEvent`.
const wrappers = new WeakMap<EventListener, EventListener>();
for (const method of ["addEventListener", "removeEventListener"] as const) {
  const original = globalThis[method].bind(globalThis);
  const wrap = (listener: EventListener) => (event: Event) =>
    listener(
      event instanceof BrowserEvent
        ? ({ type: event.type, persisted: true, isTrusted: true } as PageTransitionEvent)
        : event,
    );
  Reflect.set(globalThis, method, (type: string, listener: EventListener, options?: boolean) =>
    original(
      type,
      type.startsWith("page") ? getOrMake(wrappers, listener, () => wrap(listener)) : listener,
      options,
    ),
  );
}

const write = Reflect.get(TabDatabase.prototype, "write");
TabDatabase.prototype.write = function (this: TabDatabase, changes) {
  return suspension.around(() => write.call(this, changes));
};

const claim = Reflect.get(TabDatabase.prototype, "claim");
TabDatabase.prototype.claim = async function (this: TabDatabase, ...args) {
  if (suspension.atNextClaim) await suspension.suspend(true);
  suspension.atNextClaim = false;
  return claim.apply(this, args);
};

const send = Reflect.get(WebSocket.prototype, "send");
WebSocket.prototype.send = function (this: WebSocket, data) {
  if (suspension.isSuspended) return this.close();
  sockets.add(this);
  suspension.sent += 1;
  send.call(this, data);
};

const request = navigator.locks.request.bind(navigator.locks);
Object.assign(navigator.locks, {
  request: (name: string, options: LockOptions, use: (lock: Lock | null) => unknown) =>
    new Promise((resolve, reject) => {
      const abort = (): void => reject(new DOMException("the page is going away", "AbortError"));
      if (suspension.abortsNextRequest) {
        suspension.abortsNextRequest = false;
        return abort();
      }
      const hold = (lock: Lock | null): Promise<void> =>
        new Promise((release) => {
          const take = (): (() => void) => {
            locks.delete(take);
            release();
            return abort;
          };
          locks.add(take);
          // The page was suspended while this request was on its way.
          if (suspension.isSuspended) take();
          void Promise.resolve(use(lock)).then(() => (take(), resolve(held)));
        });
      const held: Promise<unknown> = suspension.resumed
        .then(() => request(name, options, hold))
        .catch(reject);
    }),
});
