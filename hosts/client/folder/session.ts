/**
 * The state that a client with a `folder` stores for one session, so that a later run (call of
 * `connect`) can resume it. It is a key-value store on top of a log, which is appended to and
 * occasionally compacted.
 */
import * as v from "valibot";
import { isError } from "../../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { fileFault, remedyOf } from "../../../dsl/errors/file-error.ts";
import { fromHex, toHex } from "../../../runtime/crypto/hash.ts";
import type { Device } from "../../../runtime/event/device.ts";
import type { ErasableSecrets } from "../../../runtime/event/erasable.ts";
import { SessionHost } from "../../../runtime/session/host/session-host.ts";
import type { Settlement } from "../../../runtime/session/host/settlement.ts";
import { sessionOn } from "../../../runtime/session/journal/opened-session.ts";
import { PRESETS } from "../../../runtime/session/journal/hosting.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { WriteBehind } from "../../../runtime/platform/write-behind.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { sameValue } from "../../../runtime/value/canonical.ts";
import { encode } from "../../../runtime/value/cbor.ts";
import { credentialHash } from "../../wire/credential.ts";
import { SERVER } from "../../wire/roles.ts";
import { VERSION, binary, readAs } from "../../wire/encoding.ts";
import { PartyLedger, countsOf, droppedShape, readEvents } from "../../wire/ledger.ts";
import type { Dropped } from "../../wire/ledger.ts";
import { secondAfter } from "../../wire/seconds.ts";
import { cancelled } from "../errors.ts";
import type { ClientOptions } from "../options.ts";
import { readFrame, readStoredWelcome, writeFrame } from "../../wire/web-frames.ts";
import type { Frame, Welcome } from "../../wire/web-frames.ts";
import { DAY_MS, ENDLESS_DAYS, WAIT_DAYS, recordShape } from "./expiry.ts";
import { alreadyOpen, damaged, stillUndoing } from "./log.ts";
import type { OpenLog, SessionLog } from "./log.ts";

export interface StoredSessionOptions {
  readonly folder: string;
  readonly time: TimeSource;
  /** The epoch until which opening waits for an earlier run to finish undoing its steps. */
  readonly deadline: number;
  /** Cancels the wait for an earlier run of the same session. */
  readonly signal: AbortSignal;
  /**
   * Returns true once the run is closed or cancelled. A new run of the same session then waits for
   * it instead of failing.
   */
  readonly isLeaving: () => boolean;
  /** Called when a write fails. Nothing is written or sent afterwards. */
  readonly onError: (error: ProtocolError) => void;
  /**
   * Called when the browser has deleted the folder's database, a later release has upgraded it, or
   * another page has taken the session over.
   */
  readonly onLoss: (error: ProtocolError) => void;
}

/** A client's secrets for one session, and the digest of the protocol version that it runs. */
export interface Identity {
  /** The secret with which the client resumes its session on the server. */
  readonly token: Uint8Array;
  /** The seed of the client's signing key. */
  readonly seed: Uint8Array;
  /** The secret of the key to which other parties encrypt messages for this client. */
  readonly sealingSecret: Uint8Array;
  readonly digest: string;
}

/** The run in this process that has a stored session open. */
interface Holder extends Pick<StoredSessionOptions, "isLeaving"> {
  stored?: StoredSession;
}

const EVENT = "event ";
const identityShape = v.object({
  token: binary(32),
  seed: binary(32),
  sealingSecret: binary(32),
  digest: v.string(),
});
/**
 * The log is compacted when superseded values take more than this many bytes, and more than the
 * live values.
 */
const MAX_WASTE = 256 * 1024;

/**
 * How long an ended run keeps its stored session open for an action that is still running.
 * Compensation waits equally long for it.
 */
const ACTION_SECONDS = 30;

/** The stored sessions that are open in this process or page, by folder and key. */
const holders = new Map<string, Holder>();
/** Notified whenever a stored session in `holders` is closed. */
const releases = new Notifier();

/**
 * Opens and locks a stored session, first waiting for an earlier run in this process that is
 * shutting down.
 * @throws ProtocolError `Storage` if the session is locked, damaged or cannot be stored; `Outdated`
 * if a later release wrote it
 */
export async function openStored(
  openLog: OpenLog,
  key: string,
  options: StoredSessionOptions,
): Promise<StoredSession> {
  const { folder, time, deadline, signal, isLeaving } = options;
  const place = `${folder}/${key}`;
  for (let holder = holders.get(place); holder !== undefined; holder = holders.get(place)) {
    if (!holder.isLeaving()) throw alreadyOpen("another call of connect", folder);
    const { watch } = releases;
    const isFree = (): boolean => holders.get(place) !== holder;
    if (await waitUntil(isFree, { watch, signal, deadline: { time, epoch: deadline } })) continue;
    if (holder.stored?.isUndoing === true)
      throw signal.aborted ? cancelled(signal) : stillUndoing(folder);
    // The earlier run is only closing, with nothing to undo, so wait for it past the deadline.
    await waitUntil(isFree, { watch });
  }
  const own: Holder = { isLeaving };
  holders.set(place, own);
  let log: SessionLog | undefined;
  const close = async (isRemoved: boolean): Promise<void> => {
    // Ignore a failed removal: the next run that opens the session finds that it has ended.
    await log?.close(isRemoved).catch(() => undefined);
    holders.delete(place);
    releases.notify();
  };
  try {
    log = await openLog(folder, key, time, { isClosing: isLeaving, onLoss: options.onLoss });
    return (own.stored = new StoredSession({ ...log, close }, key, options));
  } catch (error) {
    await close(false);
    throw error;
  }
}

/**
 * One session in a client's folder, opened and locked. Values change in memory at once, and are
 * written to the log in the background.
 */
export class StoredSession {
  readonly key: string;
  /**
   * The identity that an earlier run stored. Like `welcome`, `roster`, `refusal`, `events` and
   * `dropped`, it holds the value read at opening, and is not updated.
   */
  readonly identity: Identity | undefined;
  readonly welcome: Welcome | undefined;
  readonly roster: Frame<"roster"> | undefined;
  /**
   * The server's report that its roles failed. It is stored because the server may have forgotten
   * the session since.
   */
  readonly refusal: Frame<"refusal"> | undefined;
  readonly events: readonly Uint8Array[];
  /** The record of old events that were pruned from a stream, with their count per author. */
  readonly dropped: Dropped | undefined;
  /**
   * Stores the roles' secrets and journals (the recorded answers of their actions). `erase` does
   * nothing, because a run that missed the result recomputes it from the journal. The data goes
   * when the whole session is removed.
   */
  readonly erasable: ErasableSecrets;
  /** True if the run has ended, but keeps the session open until its steps are undone. */
  isUndoing = false;
  readonly #log: SessionLog;
  readonly #time: TimeSource;
  readonly #values = new Map<string, Uint8Array>();
  readonly #writing: WriteBehind<Uint8Array>;
  /** The total size in bytes of the values in `#values`. */
  #size = 0;
  /** The bytes of the values in the log that were overwritten or deleted. */
  #waste = 0;
  /**
   * True if the next write must replace the log instead of appending to it: the session is new (it
   * has no identity yet), or its events were pruned.
   */
  #mustRewrite: boolean;
  /** The sequence number in the key of the next stored event. */
  #serial = 0;
  /** The most days until a deadline that this run has stored. */
  #waitDays = -1;
  #isClosed = false;

  constructor(log: SessionLog, key: string, { folder, time, onError }: StoredSessionOptions) {
    const read = <Value>(shape: v.GenericSchema<Value>, bytes: Uint8Array): Value => {
      const value = readAs(shape, bytes, `the stored ${key} in ${folder}`);
      if (value === undefined) throw damaged(folder, key);
      return value;
    };
    for (const record of log.records) {
      const { name, value } = read(recordShape, record);
      this.#set(name, value);
      if (name.startsWith(EVENT))
        this.#serial = Math.max(this.#serial, Number(name.slice(EVENT.length)) + 1);
    }
    const [identity, dropped, welcome] = ["identity", "dropped", "welcome"].map((name) =>
      this.#values.get(name),
    );
    const [rosterFrame, refusalFrame] = ["roster", "refusal"]
      .map((name) => this.#values.get(name))
      .map((bytes) => bytes && readFrame(bytes));
    this.key = key;
    this.identity = identity && read(identityShape, identity);
    this.dropped = dropped && read(v.object({ dropped: droppedShape }), dropped).dropped;
    this.welcome = welcome && readStoredWelcome(welcome);
    this.roster = rosterFrame?.type === "roster" ? rosterFrame : undefined;
    this.refusal = refusalFrame?.type === "refusal" ? refusalFrame : undefined;
    this.events = [...this.#values].flatMap(([name, value]) =>
      name.startsWith(EVENT) ? [value] : [],
    );
    this.#log = log;
    this.#time = time;
    this.#mustRewrite = identity === undefined;
    this.#writing = new WriteBehind(
      (records) => this.#write(records),
      (error) => onError(writeError(folder, error)),
      log.fence,
    );
    this.erasable = {
      load: (name) => this.#values.get(name),
      save: (name, secret) => (this.#put(name, secret), this.#writing.settle()),
      erase: () => undefined,
      discard: (name) => this.#delete(name),
      fence: this.#writing.fence,
    };
  }

  /** Stores the client's identity, and resolves once it is durable. */
  keepIdentity(identity: Identity): Promise<void> {
    this.#put("identity", encode({ ...identity }));
    return this.#writing.settle();
  }

  /** The number of other parties' events that earlier runs have received. */
  get received(): number {
    const counts = Object.entries(countsOf(readEvents(this.events), this.dropped?.counts));
    return counts.reduce(
      (sum, [id, count]) => (id === this.welcome?.client ? sum : sum + count),
      0,
    );
  }

  /**
   * Returns true if this is the credential that the server last accepted for the session. It is
   * false for a `credential` function, whose value is unknown until a connection calls it.
   */
  hasCredential(credential: ClientOptions["credential"]): boolean {
    const kept = this.#values.get("credential");
    if (!kept || !this.identity || typeof credential === "function") return false;
    return toHex(kept) === credentialHash({ token: this.identity.token, credential });
  }

  /** Stores a hash of the greeting's credential, never the credential itself. */
  keepCredential(greeting: Frame<"hello" | "resume">): void {
    this.#putIfChanged("credential", fromHex(credentialHash(greeting)));
  }

  keepFrame(frame: Welcome | Frame<"roster" | "refusal">): void {
    this.#putIfChanged(frame.type, writeFrame(frame));
  }

  /** Keeps other runs from deleting the session as abandoned while it may wait for this epoch, which can be infinite. */
  keepUntil(deadline: number): void {
    const { epochMs = 1000 } = this.#time;
    const days = Math.max(0, Math.round(((deadline - this.#time.epoch()) * epochMs) / DAY_MS));
    if (days <= this.#waitDays || Number.isNaN(days)) return;
    this.#waitDays = days;
    this.#putIfChanged(WAIT_DAYS, encode({ days: Math.min(days, ENDLESS_DAYS) }));
  }

  /** Lets the next `keepUntil` replace the stored deadline, even with an earlier one. */
  resetDeadline(): void {
    this.#waitDays = -1;
  }

  keepEvent(bytes: Uint8Array): void {
    this.#put(EVENT + this.#serial, bytes);
    this.#serial += 1;
  }

  /**
   * Replaces the stored events after the ledger has pruned some. The log is rewritten atomically,
   * so the counts of dropped events always match the events that remain.
   */
  replaceEvents({ events, dropped }: PartyLedger): void {
    for (const name of this.#values.keys()) if (name.startsWith(EVENT)) this.#delete(name);
    for (const [at, { bytes }] of events.entries()) this.#set(EVENT + at, bytes);
    this.#serial = events.length;
    this.#mustRewrite = true;
    this.#put("dropped", encode({ version: VERSION, dropped }));
  }

  /** Calls `send` once all writes so far are durable. If one fails, `send` is never called. */
  afterWriting(send: () => void): void {
    this.#writing.after(send);
  }

  /** Resolves when all writes so far are durable or have failed. */
  written(): Promise<void> {
    return this.#writing.settle().catch(() => undefined);
  }

  /**
   * Aborts a stored session whose protocol version this client does not have, and reports its
   * `once` actions as orphans: side effects that no result accounts for. Returns the client's own
   * events, including the abort, for delivery to the server. Returns no events if the session never
   * began.
   */
  async decline(
    { device, version }: { readonly device: Omit<Device, "id">; readonly version: AnyProtocol },
    { time, onOrphan, keepOrphan, onError }: ClientOptions,
  ): Promise<readonly SignedEvent[]> {
    const { roster, welcome } = this;
    if (roster === undefined || welcome === undefined) return [];
    const party = new PartyLedger(roster.parties, welcome.client, (events) =>
      events.forEach(({ bytes }) => this.keepEvent(bytes)),
    );
    for (const bytes of this.events) party.restore(bytes);
    party.dropped = this.dropped;
    const { ledger } = party;
    // Any script serves, even of another version, since it only supplies the abort event's name.
    const [script] = Object.values(version.scripts);
    const session = sessionOn(ledger, party.session?.id ?? "");
    if (session === undefined || script === undefined) return [];
    const host = new SessionHost(
      { device: { ...device, id: welcome.client }, ledger, time, onOrphan, keepOrphan, onError },
      { rule: { decider: "server", server: SERVER }, settings: PRESETS.folder },
    );
    // The roles cannot run again to undo their steps, so those steps go to `onOrphan`.
    host.settlement.endJoining();
    await host.declineVersion(session, script);
    return party.events.filter(({ author }) => author === welcome.client);
  }

  /**
   * Flushes pending writes, removes the session if `isRemoved`, and releases the lock. Never
   * rejects. If steps remain to be undone, removal and unlocking wait for that in the background.
   * The next run can then finish the undoing if this process stops first.
   */
  async close(isRemoved: boolean, settlement?: Settlement): Promise<void> {
    if (isRemoved && settlement?.hasUndo === true) {
      this.isUndoing = true;
      const deadline = { time: this.#time, epoch: secondAfter(this.#time, ACTION_SECONDS) };
      void settlement.drain({ deadline }).then((isDone) => this.close(isDone));
      return this.written();
    }
    this.#isClosed = true;
    await this.written();
    await this.#log.close(isRemoved);
  }

  /** Sets a value in memory only, and counts the bytes that it supersedes. */
  #set(name: string, value: Uint8Array): void {
    const replaced = this.#values.get(name)?.length ?? 0;
    this.#waste += replaced;
    this.#size += value.length - replaced;
    this.#values.set(name, value);
  }

  /** Deletes a value from memory. It stays in the log until the next compaction. */
  #delete(name: string): void {
    this.#set(name, new Uint8Array());
    this.#values.delete(name);
  }

  #putIfChanged(name: string, value: Uint8Array): void {
    if (!sameValue(this.#values.get(name), value)) this.#put(name, value);
  }

  /** Sets a value, and queues its record for the log. */
  #put(name: string, value: Uint8Array): void {
    this.#set(name, value);
    if (!this.#isClosed) this.#writing.add(recordOf([name, value]));
  }

  /**
   * Appends records to the log, or rewrites the log from the current values if it is new or mostly
   * superseded.
   */
  #write(records: readonly Uint8Array[]): Promise<void> {
    if (!this.#mustRewrite && this.#waste <= Math.max(MAX_WASTE, this.#size))
      return this.#log.write(records, false);
    this.#mustRewrite = false;
    this.#waste = 0;
    return this.#log.write([...this.#values].map(recordOf), true);
  }
}

function recordOf([name, value]: readonly [string, Uint8Array]): Uint8Array {
  return encode({ version: VERSION, name, value });
}

function writeError(folder: string, error: unknown): ProtocolError {
  const cause = isError(error) ? (error.cause ?? error) : error;
  if (cause instanceof ProtocolError) return cause;
  const fault = fileFault(cause);
  return new ProtocolError({
    code: "Storage",
    what: `the session cannot be written to ${folder} (${fault.what})`,
    todo: remedyOf(fault),
    cause,
  });
}
