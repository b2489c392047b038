/** Dispatches a ledger's admissions and retractions to its subscribers, by session and step. */

import type { SignedEvent } from "../event/envelope.ts";
import { getOrMake } from "../get-or-make.ts";

export type EventListener = (event: SignedEvent) => void;

/**
 * Limits a subscription to one session, or one of its steps. Without a scope, it covers every event
 * of the account.
 */
export interface Scope {
  /** Hex id of the session. */
  readonly session: string;
  /**
   * The path of the step to subscribe to. If absent, the subscription covers all steps of the
   * session.
   */
  readonly step?: string | undefined;
}

/**
 * A change to the ledger: an event was admitted, was retracted, or arrived too late for its closed
 * session and does not count.
 */
export interface Change {
  readonly kind: "admitted" | "late" | "retracted";
  readonly event: SignedEvent;
}

interface Subscription {
  readonly listener: EventListener;
}

/** Subscriptions by session, then by step. The empty key stands for all. */
type Subscriptions = Map<string, Map<string, Set<Subscription>>>;

/**
 * A ledger's subscriptions, indexed so that delivering an event does not visit the listeners of
 * other sessions and steps.
 */
export class EventTopics {
  readonly #topics: Readonly<Record<Change["kind"], Subscriptions>> = {
    admitted: new Map(),
    late: new Map(),
    retracted: new Map(),
  };
  readonly #queue: Change[] = [];
  #draining = false;

  /**
   * Calls back once for each change of this kind from now on. Returns a function that unsubscribes.
   */
  subscribe(kind: Change["kind"], listener: EventListener, scope?: Scope): () => void {
    const session = scope?.session ?? "";
    const step = scope?.step ?? "";
    const sessions = this.#topics[kind];
    const steps = getOrMake(sessions, session, () => new Map<string, Set<Subscription>>());
    const entries = getOrMake(steps, step, () => new Set<Subscription>());
    const entry = { listener };
    entries.add(entry);
    return () => {
      if (!entries.delete(entry) || entries.size > 0) return;
      steps.delete(step);
      if (steps.size === 0) sessions.delete(session);
    };
  }

  /**
   * Delivers changes in order. Changes that a listener causes are queued, so all listeners see the
   * same order. Every listener is called even if one throws, and the first error is rethrown at the
   * end.
   */
  publish(changes: readonly Change[]): void {
    for (const change of changes) this.#queue.push(change);
    if (this.#draining) return;
    this.#draining = true;
    const errors: unknown[] = [];
    for (let next = this.#queue.shift(); next !== undefined; next = this.#queue.shift()) {
      this.#deliver(next, errors);
    }
    this.#draining = false;
    if (errors.length > 0) throw errors[0];
  }

  #deliver({ kind, event }: Change, errors: unknown[]): void {
    const sessions = this.#topics[kind];
    // Notify the narrowest scope first, so that a listener to all events finds the step listeners
    // up to date.
    notify(sessions.get(event.session)?.get(event.step), event, errors);
    notify(sessions.get(event.session)?.get(""), event, errors);
    notify(sessions.get("")?.get(""), event, errors);
  }
}

function notify(
  entries: Set<Subscription> | undefined,
  event: SignedEvent,
  errors: unknown[],
): void {
  if (entries === undefined) return;
  for (const { listener } of [...entries]) {
    try {
      listener(event);
    } catch (error) {
      errors.push(error);
    }
  }
}
