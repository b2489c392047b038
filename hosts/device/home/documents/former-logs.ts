/**
 * Reads the documents at the relays that this device has left. `moveRelay` copies them first, but it can lack a key or
 * the space, another device may post meanwhile, and neither `Home.open` with `relay` nor version 0.2 copies anything.
 */
import type { ProtocolError } from "../../../../dsl/errors.ts";
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import type { NegotiatedClient } from "../../../wire/log-client.ts";
import type { FormerRelay } from "../../disk/former-relays.ts";
import { connectClient } from "../../network/connect.ts";
import type { OpenDevice } from "../lifecycle.ts";
import { relayAccess } from "../platform.ts";
import type { Positions } from "./journal.ts";
import type { KeyRing } from "./key-ring.ts";
import type { DocumentLibrary } from "./library.ts";
import { DocumentLog } from "./log.ts";

/** Epochs of silence after which a relay counts as unreachable: without a connection, and with one. */
const [CONNECT_WAIT, PAGE_WAIT] = [5, 60];
/** Epochs after a move until an unreachable relay is taken to be gone. */
const GONE_AFTER = 30 * 86_400;

interface Visit {
  readonly relay: FormerRelay;
  /** The cursors of another relay only make the device read from the start. */
  readonly positions: Positions["logs"];
  readonly logs: Map<string, DocumentLog>;
  readonly connecting: Promise<unknown>;
  client?: NegotiatedClient;
  heardAt: number;
  error?: ProtocolError;
}

interface FormerLogsOptions {
  readonly open: OpenDevice;
  readonly library: DocumentLibrary;
  readonly keys: KeyRing;
  readonly wake: (epoch?: number) => void;
  readonly onPage: () => void;
}

export class FormerLogs {
  readonly #options: FormerLogsOptions;
  readonly #visits = new Map<FormerRelay, Visit>();

  constructor(options: FormerLogsOptions) {
    this.#options = options;
  }

  /** The logs whose unverified changes are nowhere else. */
  get uncopied(): readonly DocumentLog[] {
    return this.#all.flatMap(({ relay, logs }) => (relay.hasOnlyCopy ? [...logs.values()] : []));
  }

  /** A relay that has never answered may be gone for good, so it holds the device up only just after the move. */
  get isReading(): boolean {
    const now = this.#options.open.time.epoch();
    return this.#all.some((visit) => {
      const isExpected =
        visit.client?.isConnected() === true || now < visit.relay.leftAt + CONNECT_WAIT;
      return isExpected && !isAtEnd(visit) && !this.#isSilent(visit);
    });
  }

  get hasOnlyCopy(): boolean {
    return this.#due.some(({ hasOnlyCopy }) => hasOnlyCopy);
  }

  get error(): ProtocolError | undefined {
    const visit = this.#all.find((one) => one.relay.hasOnlyCopy && this.#isSilent(one));
    if (visit === undefined) return undefined;
    return (visit.error ??= this.#options.open.error(
      "InvalidState",
      "documents may be left at the account's previous relay, which does not answer",
      "Make its URL work again. The device keeps trying for 30 days after the move",
    ));
  }

  /**
   * Returns whether the library got a part.
   *
   * @param mayRead whether the membership is up to date
   */
  update(mayRead: boolean): boolean {
    const { open, library, wake } = this.#options;
    const due = this.#due;
    let isAdded = false;
    for (const visit of this.#all) if (!due.includes(visit.relay)) void this.#end(visit);
    for (const relay of due) {
      const visit = getOrMake(this.#visits, relay, () => this.#begin(relay));
      this.#follow(visit);
      for (const log of mayRead ? visit.logs.values() : [])
        log.read({
          onPart: (document) => void (isAdded = !!library.add(document, "relay") || isAdded),
        });
      const now = open.time.epoch();
      const next = [visit.heardAt + CONNECT_WAIT, visit.heardAt + PAGE_WAIT];
      for (const epoch of [...next, relay.leftAt + GONE_AFTER]) if (epoch > now) wake(epoch);
    }
    return isAdded;
  }

  /**
   * Forgets the relays that have nothing more. Call it when the library is saved, and the device has all keys.
   *
   * @throws ProtocolError `Storage`
   */
  forgetRead(): void {
    const { storage, time } = this.#options.open;
    for (const visit of this.#all) {
      const { relay, logs } = visit;
      const isDone =
        isAtEnd(visit) &&
        (!relay.hasOnlyCopy || [...logs.values()].every((log) => log.isUnderstood));
      const isGone = this.#isSilent(visit) && time.epoch() >= relay.leftAt + GONE_AFTER;
      if (!isDone && !isGone) continue;
      storage.formerRelays.delete(relay.url);
      void this.#end(visit);
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.#all.map((visit) => this.#end(visit)));
  }

  get #due(): readonly FormerRelay[] {
    const { storage, relay } = this.#options.open;
    return storage.formerRelays.except(relay?.place().url);
  }

  get #all(): readonly Visit[] {
    return [...this.#visits.values()];
  }

  #isSilent(visit: Visit): boolean {
    const wait = visit.client?.isConnected() === true ? PAGE_WAIT : CONNECT_WAIT;
    return !isAtEnd(visit) && this.#options.open.time.epoch() >= visit.heardAt + wait;
  }

  #begin(relay: FormerRelay): Visit {
    const { open, library, wake } = this.#options;
    const ignore = (): void => undefined;
    const access = { ...relayAccess(open.options, open.storage.disk), onError: ignore };
    const visit: Visit = {
      relay,
      positions: library.positions.logs,
      logs: new Map(),
      heardAt: open.time.epoch(),
      connecting: connectClient(relay.url, access).then((client) => {
        visit.client = client;
        client.onFallback?.(() => wake());
        return wake();
      }, ignore),
    };
    return visit;
  }

  #follow(visit: Visit): void {
    const { open, keys, wake } = this.#options;
    const logs = visit.client?.logs?.();
    if (logs === undefined) return;
    const onPage = (): void => {
      visit.heardAt = open.time.epoch();
      this.#options.onPage();
    };
    const lacksFence = (id: string): boolean => !visit.relay.removed.includes(id);
    for (const key of keys.all) {
      const position = visit.positions[key.id];
      const options = { open, key, logs, position, wake, onPage, lacksFence };
      getOrMake(visit.logs, key.id, () => new DocumentLog(options));
    }
  }

  async #end(visit: Visit): Promise<void> {
    this.#visits.delete(visit.relay);
    for (const log of visit.logs.values()) log.close();
    await visit.connecting;
    await visit.client?.close().catch(this.#options.open.options.onError);
  }
}

/** An Automerge sync server has no logs. */
function isAtEnd({ client, logs }: Visit): boolean {
  if (client === undefined) return false;
  return client.logs?.() === undefined || [...logs.values()].every(({ isCurrent }) => isCurrent);
}
