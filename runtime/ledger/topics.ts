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

/** The cost of an event grows with the listeners of its own session and step only. */
export class EventTopics {
  readonly #topics = new Map<string, Set<{ readonly listener: EventListener }>>();
  readonly #queue: Change[] = [];
  #draining = false;

  /** Calls back once for each change of this kind from now on. Returns how to stop. */
  subscribe(kind: Change["kind"], listener: EventListener, scope?: Scope): () => void {
    const topic = topicOf(kind, scope);
    const entry = { listener };
    const entries = getOrMake(this.#topics, topic, () => new Set());
    entries.add(entry);
    return () => {
      entries.delete(entry);
      if (entries.size === 0 && this.#topics.get(topic) === entries) this.#topics.delete(topic);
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
    const { session, step } = event;
    // The narrowest first: who listens to all events finds those who follow one step up to date.
    for (const scope of [{ session, step }, { session }, undefined]) {
      for (const { listener } of [...(this.#topics.get(topicOf(kind, scope)) ?? [])]) {
        try {
          listener(event);
        } catch (error) {
          errors.push(error);
        }
      }
    }
  }
}

/** A session is hexadecimal, so a blank cannot be part of it. */
function topicOf(kind: Change["kind"], scope: Scope | undefined): string {
  return [kind, scope?.session ?? "", scope?.step ?? ""].join(" ");
}
