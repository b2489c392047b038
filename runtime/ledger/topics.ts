/** Delivery of new events to those who asked for them, and to nobody else. */

import type { SignedEvent } from "../event/envelope.ts";
import { getOrMake } from "../get-or-make.ts";

export type EventListener = (event: SignedEvent) => void;

/** Narrows a subscription. Without it, every event of the account. */
export interface Scope {
  /** Hex id of the session. */
  readonly session: string;
  /** Path of a step; all steps where absent. */
  readonly step?: string | undefined;
}

/** An event that came in, that came too late for its session and does not count, or that was taken back. */
export interface Change {
  readonly kind: "admitted" | "late" | "retracted";
  readonly event: SignedEvent;
}

interface Subscription {
  readonly listener: EventListener;
}

/** By session, then by step. The empty key stands for all. */
type Subscriptions = Map<string, Map<string, Set<Subscription>>>;

/** The cost of an event grows with the listeners of its own session and step only. */
export class EventTopics {
  readonly #topics: Readonly<Record<Change["kind"], Subscriptions>> = {
    admitted: new Map(),
    late: new Map(),
    retracted: new Map(),
  };
  readonly #queue: Change[] = [];
  #draining = false;

  /** Calls back once for each change of this kind from now on. Returns how to stop. */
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
   * Tells of changes, in their order. What a listener changes waits until all have heard of what is under
   * way, so that everybody sees one order. Every listener is called even if one throws; the first error is
   * thrown at the end.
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
    // The narrowest first: who listens to all events finds those who follow one step up to date.
    tell(sessions.get(event.session)?.get(event.step), event, errors);
    tell(sessions.get(event.session)?.get(""), event, errors);
    tell(sessions.get("")?.get(""), event, errors);
  }
}

function tell(entries: Set<Subscription> | undefined, event: SignedEvent, errors: unknown[]): void {
  if (entries === undefined) return;
  for (const { listener } of [...entries]) {
    try {
      listener(event);
    } catch (error) {
      errors.push(error);
    }
  }
}
