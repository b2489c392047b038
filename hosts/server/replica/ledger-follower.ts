/**
 * Keeps an in-memory ledger, which validates and indexes events, in step with a session's log,
 * which is the list of events in the store. It also appends the ledger's own new events to that
 * log.
 */
import { assumeSigned } from "../../../runtime/event/envelope.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { recordStep } from "../../../runtime/event/record.ts";
import { PartyLedger } from "../../wire/ledger.ts";
import { SERVER } from "../../wire/roles.ts";
import { partiesOf } from "../state/gathering.ts";
import { isOwnParty } from "../state/manifest.ts";
import type { Manifest } from "../state/manifest.ts";
import { withSaveDone } from "../state/progress.ts";
import { withoutCrashes } from "../state/stall.ts";
import type { SessionReplica } from "./session-replica.ts";

/** Lets running roles hold an event back, and notifies them of each one that is delivered. */
interface EventGate {
  readonly mustWait: (event: SignedEvent) => boolean;
  readonly onEvent: () => void;
}

export class LedgerFollower {
  readonly party: PartyLedger;
  readonly #replica: SessionReplica;
  /**
   * The number of log events that the ledger has, and the version at which that log was last
   * compacted.
   */
  #position = { count: 0, replacedAt: 0 };

  constructor(replica: SessionReplica, serverKey: Uint8Array) {
    const { manifest } = (this.#replica = replica);
    // The server's completion record shows that `save` has returned, since a role completes only
    // afterwards.
    const isCompletion = (event: SignedEvent): boolean =>
      event.author === SERVER && isRecord("completed", event, replica.draft);
    this.party = new PartyLedger(partiesOf(manifest, serverKey), SERVER, (added) => {
      replica.append(added);
      if (added.some(({ author }) => isOwnParty(manifest, author))) replica.update(withoutCrashes);
      if (added.some(isCompletion)) replica.update(withSaveDone);
    });
    if (manifest.dropped !== undefined) this.party.ledger.hasGaps = true;
    if (manifest.room !== undefined) this.party.expected = manifest.session;
  }

  /** True if the log has events that the ledger lacks. */
  get isBehind(): boolean {
    return this.#replica.events
      .slice(this.#followedCount)
      .some((event) => !this.party.knows(event));
  }

  /** Adds the log's new events to the ledger, up to the first that the reader holds back. */
  follow(reader?: EventGate): PartyLedger {
    const { party } = this;
    const { events, hasStreams } = this.#replica;
    if (hasStreams) party.dropPassed();
    for (const event of events.slice(this.#followedCount)) {
      const isKnown = party.knows(event);
      if (!isKnown && reader?.mustWait(event) === true) break;
      this.#position = { count: this.#followedCount + 1, replacedAt: this.#compactedAt };
      if (isKnown) continue;
      if (reader === undefined) this.#restore(event);
      else if (party.receive([event])) reader.onEvent();
    }
    return party;
  }

  /**
   * Rebuilds the ledger for roles that resume after the application's `save` has begun. The result
   * may already be saved, so they must not see an abort that came later. From the first such abort
   * on, other parties' newer events are left out.
   */
  followUntilAbort(): void {
    const { draft, events } = this.#replica;
    const left = { ...draft.saved };
    for (const [author, count] of Object.entries(draft.dropped?.counts ?? {}))
      left[author] = (left[author] ?? 0) - count;
    let isHeld = false;
    for (const event of events) {
      const { author } = event;
      left[author] = (left[author] ?? 0) - 1;
      const wasKnown = isOwnParty(draft, author) || left[author] >= 0;
      isHeld ||= !wasKnown && isRecord("aborted", event, draft);
      if (wasKnown || !isHeld) this.#restore(event);
    }
  }

  /**
   * The number of log events already followed. It is 0 after a compaction, so that the log is read
   * from its start again.
   */
  get #followedCount(): number {
    const { count, replacedAt } = this.#position;
    return replacedAt === this.#compactedAt ? count : 0;
  }

  get #compactedAt(): number {
    return this.#replica.manifest.dropped?.version ?? 0;
  }

  /**
   * Adds a logged event without verifying its signature. The log has only admitted events, and is
   * under the server's own encryption.
   */
  #restore(event: SignedEvent): void {
    assumeSigned(event, this.party.ledger.state.member(event.author)?.signingKey);
    this.party.restore(event.bytes);
  }
}

/**
 * Returns true if the event is a record of this kind for the session itself, not for one of its
 * calls.
 */
export function isRecord(
  kind: string,
  { session, step }: SignedEvent,
  manifest: Manifest,
): boolean {
  return session === manifest.session && recordStep(step)?.kind === kind;
}
