/**
 * Keeps an in-memory ledger, which validates and indexes events, in step with a session's log,
 * which is the list of events in the store. It also appends the ledger's own new events to that
 * log.
 *
 * Other processes can append to the log too, and the ledger may lag on purpose while the server's
 * roles must not see an event yet. The `SessionReplica` is this process's copy of the stored
 * session: the log, the `manifest` (the rest of its stored state), and a `draft` of the manifest
 * with the unwritten changes. `save` is the application's function that stores the result.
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
  /** The in-memory ledger, as the party `"server"` sees it. */
  readonly party: PartyLedger;
  readonly #replica: SessionReplica;
  /**
   * The number of log events that the ledger has (`count`), and the session's write version at the
   * log's last compaction (`replacedAt`).
   */
  #position = { count: 0, replacedAt: 0 };

  constructor(replica: SessionReplica, serverKey: Uint8Array) {
    const { manifest } = (this.#replica = replica);
    // A role completes only after the application's `save` has returned, so the server's completion
    // record proves that it has.
    const isCompletion = (event: SignedEvent): boolean =>
      event.author === SERVER && isSessionRecord("completed", event, replica.draft);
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

  /**
   * Adds the log's new events to the ledger, up to the first that `gate` holds back. Without a
   * gate, no role is running, and the events are added without being verified again.
   */
  follow(gate?: EventGate): PartyLedger {
    const { party } = this;
    const { events, hasSegments } = this.#replica;
    if (hasSegments) party.dropPassed();
    for (const event of events.slice(this.#followedCount)) {
      const isKnown = party.knows(event);
      if (!isKnown && gate?.mustWait(event) === true) break;
      this.#position = { count: this.#followedCount + 1, replacedAt: this.#compactedAt };
      if (isKnown) continue;
      if (gate === undefined) this.#restore(event);
      else if (party.receive([event])) gate.onEvent();
    }
    return party;
  }

  /**
   * Rebuilds the ledger for roles that resume after the application's `save` has begun. The result
   * may already be saved, so the roles must not see an abort that came later. `draft.saved` counts
   * each party's events at the time when `save` began. Those events and the server's own are always
   * added. Later events are added only up to the first abort among them.
   */
  followUntilAbort(): void {
    const { draft, events } = this.#replica;
    const remainingBeforeSave = { ...draft.saved };
    for (const [author, count] of Object.entries(draft.dropped?.counts ?? {}))
      remainingBeforeSave[author] = (remainingBeforeSave[author] ?? 0) - count;
    let hasReachedAbort = false;
    for (const event of events) {
      const { author } = event;
      remainingBeforeSave[author] = (remainingBeforeSave[author] ?? 0) - 1;
      const isAlwaysAdded = isOwnParty(draft, author) || remainingBeforeSave[author] >= 0;
      hasReachedAbort ||= !isAlwaysAdded && isSessionRecord("aborted", event, draft);
      if (isAlwaysAdded || !hasReachedAbort) this.#restore(event);
    }
  }

  /**
   * The number of the stored log's events that this ledger has read. It is 0 after a compaction, so
   * that the log is read from its start again.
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
 * Returns true if the event records that a role has ended in this way (`kind` is `"completed"` or
 * `"aborted"`), in the session itself and not in one of its calls.
 */
export function isSessionRecord(
  kind: string,
  { session, step }: SignedEvent,
  manifest: Manifest,
): boolean {
  return session === manifest.session && recordStep(step)?.kind === kind;
}
