/**
 * Reads the messages of a session and of its calls from the ledger. It implements `history` on
 * every host.
 *
 * The ledger holds events that a role must not be shown, such as other members' contributions to a
 * step at which it can still choose its own. A history is therefore read for *viewers*, each a role
 * on one device, and withholds a message until some viewer knows it (`isKnownTo`). The calls, and
 * the segments in which an unbounded loop (a stream) runs, are nested sessions. The reader finds
 * them by the caller that their opening records name, and keeps a `HistoryScope` for each.
 */
import type { HistoryEntry, MessageStatus } from "../../../dsl/application/history.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import { scriptsUnder } from "../../interpreter/legacy-digest.ts";
import { addresseeOf } from "../../event/addressed.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { openedStep } from "../../event/record.ts";
import { callerOf } from "../../event/session.ts";
import type { Session } from "../../event/session.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { recentSessions } from "../../ledger/live.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";
import { sessionOn } from "../journal/opened-session.ts";
import { messageOf, valueOf } from "./message.ts";
import type { Message } from "./message.ts";
import { inHistoryOrder } from "./order.ts";
import { HistoryScope } from "./scope.ts";
import { concerns, isKnownTo, statusOf } from "./status.ts";
import type { Viewer, HostKnowledge } from "./status.ts";

export interface HistorySource {
  readonly ledger: Ledger;
  readonly session: Session;
  readonly scripts: ScriptsByRole;
  /** The length of an epoch in milliseconds, as in `TimeSource`. */
  readonly epochMs: number | undefined;
  /** The roles whose messages the history shows. If `undefined`, it shows every message. */
  readonly viewers: readonly Viewer[] | undefined;
  /** The host's own record of which messages its roles continued with. */
  readonly host: HostKnowledge;
  /** Returns the value of a sealed message, or `undefined` if the host cannot read it. */
  readonly unseal: (message: Message) => unknown;
  /** The ids of calls that the ledger may have archived. */
  readonly calls?: Iterable<string>;
}

export class HistoryReader {
  readonly source: HistorySource;
  /** The sessions of this history by id: the outermost, its calls and its streams' segments. */
  readonly #scopes = new Map<string, HistoryScope>();
  /** The sessions whose caller is not known yet, and which may be unrelated. */
  #unattached: readonly Session[];
  /**
   * The events not yet processed, by hash. An event stays here while its causal past is incomplete.
   */
  readonly #unread = new Map<string, SignedEvent>();
  /**
   * The messages that a viewer (a role whose history is read) sends or waits for, but that are left
   * out of the history until some viewer knows them, as by accepting them.
   */
  readonly #withheld: Message[] = [];
  /** The number of events read so far, which numbers them in history order. */
  #position = 0;

  constructor(source: HistorySource) {
    const { ledger, session, scripts, calls = [] } = (this.source = source);
    this.#add(new HistoryScope(ledger, session, scriptsUnder(scripts, session.digest)));
    const ids = new Set([...recentSessions(ledger).map(({ id }) => id), ...calls]);
    this.#unattached = [...ids].flatMap((id) => sessionOn(ledger, id) ?? []);
    this.#attachCalls();
  }

  /**
   * Queues an event to be read into the history. Call it for each event that the ledger admits
   * after the reader was created.
   */
  take(event: SignedEvent): void {
    if (this.#scopes.has(event.session)) return void this.#unread.set(event.hash, event);
    // An event of an unknown session matters only if it opens that session, which may be a call of
    // this history.
    if (event.step !== openedStep) return;
    this.#unattached = this.#unattached.concat(sessionOn(this.source.ledger, event.session) ?? []);
    this.#attachCalls();
  }

  /** Returns the messages that have become known to a viewer since the last call. */
  news(): readonly Message[] {
    const { viewers, host } = this.source;
    this.#read();
    const messages = this.#withheld.splice(0).filter((message) => this.isKept(message));
    return messages.filter((message) => {
      const isKnown = viewers?.some((viewer) => isKnownTo(message, viewer, host)) ?? true;
      if (!isKnown) this.#withheld.push(message);
      return isKnown;
    });
  }

  /**
   * Checks that the ledger still holds the message, since the ledger drops a stream's old segments.
   */
  isKept({ event }: Message): boolean {
    return this.source.ledger.get(event.hash) !== undefined;
  }

  statusOf(message: Message): MessageStatus {
    this.#read();
    this.source.ledger.syncDeferred?.();
    return statusOf(message, this.source.host);
  }

  /**
   * Builds a message's history entry. Returns `undefined` if the payload does not have its schema's
   * type, in which case no role can have read it.
   */
  async entryOf(message: Message): Promise<HistoryEntry | undefined> {
    const { event, scope, node, role, turn } = message;
    const { epochMs = 1000, unseal } = this.source;
    const status = this.statusOf(message);
    const parsed =
      node.sealedTo === undefined ? await valueOf(message) : { value: await unseal(message) };
    if ("issue" in parsed) return undefined;
    return {
      role: scope.outerRole(role),
      step: scope.pathOf(node.label),
      turn,
      at: new Date(event.epoch * epochMs),
      value: parsed.value,
      status,
      author: event.author,
      ...present({ to: addresseeOf(event.step) }),
    };
  }

  /**
   * Processes the queued events in history order, and collects the messages among them that concern
   * a viewer.
   */
  #read(): void {
    if (this.#unread.size === 0) return;
    const { ledger, viewers } = this.source;
    const depthOf = ({ session }: SignedEvent): number => this.#scopes.get(session)?.depth ?? 0;
    for (const event of inHistoryOrder(ledger, [...this.#unread.values()], depthOf)) {
      // The scope is `undefined` if the ledger has dropped the event or its session since it was
      // queued.
      const scope = ledger.get(event.hash) && this.#scopes.get(event.session);
      if (scope?.follow(event).status === "waiting") continue;
      this.#unread.delete(event.hash);
      if (scope === undefined) continue;
      scope.positions.set(event.hash, (this.#position += 1));
      scope.position = Math.min(scope.position, this.#position);
      const message = messageOf(event, scope);
      if (message && (viewers?.some((viewer) => concerns(message, viewer)) ?? true))
        this.#withheld.push(message);
    }
  }

  #add(scope: HistoryScope): void {
    const { ledger, session } = scope;
    this.#scopes.set(session.id, scope);
    for (const event of ledger.events({ session: session.id })) this.#unread.set(event.hash, event);
  }

  /**
   * Adds each nested session whose caller is part of this history, and removes those that the
   * ledger has dropped.
   */
  #attachCalls(): void {
    const { ledger } = this.source;
    const isKept = (id: string): boolean => ledger.heads(id).length > 0;
    for (const [id, { caller }] of this.#scopes) if (caller && !isKept(id)) this.#scopes.delete(id);
    // Repeat until nothing changes, because an attached session may be the caller of another.
    for (let count = Infinity; this.#unattached.length < count;) {
      count = this.#unattached.length;
      this.#unattached = this.#unattached.filter((session) => {
        const parent = callerOf(session.origin);
        const caller = this.#scopes.get(parent ?? "");
        const scope = caller?.enter(session);
        if (scope !== undefined && !this.#scopes.has(session.id)) this.#add(scope);
        return parent !== undefined && caller === undefined && isKept(session.id);
      });
    }
  }
}
