/**
 * Deletes old ledger events once every voting device has chosen a retention period. One device
 * publishes an *expiry list* (`manifest` in the code) of the events older than the longest of those
 * periods, and they are deleted when a quorum has voted for it. See
 * `runtime/ledger/archive/expiry.ts`.
 */
import { present } from "../../../../dsl/support/defined-fields.ts";
import { toHex } from "../../../../runtime/crypto/hash.ts";
import { signEvent } from "../../../../runtime/event/envelope.ts";
import type { EventBody, SignedEvent } from "../../../../runtime/event/envelope.ts";
import {
  canExpire,
  chooseEventsToExpire,
  expiryVote,
  expiryListFor,
} from "../../../../runtime/ledger/archive/expirable.ts";
import type { History } from "../../../../runtime/ledger/archive/history.ts";
import { OLDEST_RELEASE, releaseOf } from "../../../../runtime/ledger/format-support.ts";
import type { Ledger } from "../../../../runtime/ledger/ledger.ts";
import { recentEvents } from "../../../../runtime/ledger/live.ts";
import { MemoryLedger } from "../../../../runtime/ledger/memory.ts";
import { EXPIRY_LIST, MAX_LEAVES } from "../../../../runtime/ledger/archive/expiry.ts";
import { noteType } from "../../../../runtime/ledger/notes.ts";
import { requireAdmitted } from "../../../../runtime/membership/cast-vote.ts";
import { integer, record } from "../../../../runtime/schema.ts";
import { epochsOfDuration } from "../../../../runtime/time/durations.ts";
import { voterIds } from "../calls.ts";
import { onClose, onlineMembers, type AccountContext } from "../context.ts";
import type { DueWork } from "../follow-up.ts";
import { keptByAccount } from "./keep.ts";
import { ON_VOTERS } from "../follow-up.ts";

const HOUR = 3600;
const DAY = 86_400;

/** Notes in which each device publishes its retention, in epochs. 0 keeps everything. */
const retentionNotes = noteType(
  "retention",
  "ChooseRetention",
  record<{ readonly epochs: number }>({ epochs: integer({ min: 0 }) }),
);

/**
 * Validates the `retention` option and returns it in epochs, or 0 to keep everything.
 * @throws ProtocolError `InvalidInput`
 */
export function retentionOf({
  retention,
  time,
}: Pick<AccountContext, "retention" | "time">): number {
  return retention === undefined ? 0 : epochsOfDuration("retention", retention, time, { min: DAY });
}

/** Returns the latest retention that a device has published, or 0 if it has published none. */
function publishedRetention(ledger: Ledger, id: string): number {
  const own = retentionNotes.read(ledger).filter(({ author }) => author === id);
  return own.toSorted((a, b) => b.nonce - a.nonce)[0]?.payload.epochs ?? 0;
}

/**
 * Registers the background work that publishes this device's retention period, and that proposes
 * and votes on deletions.
 */
export function startRetention(context: AccountContext): void {
  const { ledger, device, reconciler, signal } = context;
  if (!(ledger instanceof MemoryLedger)) return;
  const epochs = retentionOf(context);
  const expiry = new Expiry(context, ledger.history);
  const choose = async (): Promise<unknown> => retentionNotes.write(context, { epochs });
  const due = (): readonly DueWork[] => {
    if (publishedRetention(ledger, device.id) !== epochs)
      return [{ subject: "choice", waitingFor: [], run: choose }];
    return epochs === 0 ? [] : expiry.due();
  };
  reconciler.add({ kind: "retention", on: ON_VOTERS, due });
  onClose(
    signal,
    ledger.subscribe(
      ({ type, session }) =>
        (type === EXPIRY_LIST || session === retentionNotes.session) && reconciler.wake(),
    ),
  );
}

/** Proposes and votes on expiry lists, on a voting device that has chosen a retention. */
class Expiry {
  readonly #context: AccountContext;
  readonly #history: History;
  #nextProposal = 0;
  #cancelTimer = (): void => undefined;

  constructor(context: AccountContext, history: History) {
    this.#context = context;
    this.#history = history;
    onClose(context.signal, () => this.#cancelTimer());
  }

  /**
   * Returns this device's next task: to vote on the last day's expiry lists or, if there is none
   * and it is the first online voter, to propose one. Nothing expires until every member runs
   * version 0.5 or later and every voter has chosen a retention.
   */
  due(): readonly DueWork[] {
    const { ledger, device, time } = this.#context;
    const { members, quorum } = ledger.state.constitution;
    const ids = voterIds(this.#context);
    const waitingFor = members
      .map(({ id }) => id)
      .filter(
        (id) =>
          releaseOf(ledger, id) < OLDEST_RELEASE ||
          (ids.includes(id) && publishedRetention(ledger, id) === 0),
      );
    if (waitingFor.length > 0) return [{ subject: "choice", waitingFor }];
    const cutoff = time.epoch() - Math.max(...ids.map((id) => publishedRetention(ledger, id)));
    const recentLists = this.#history
      .expiryLists()
      .filter(({ author, epoch }) => ids.includes(author) && Math.abs(time.epoch() - epoch) < DAY);
    if (recentLists.length > 0)
      return recentLists
        .filter((manifest) => !this.#hasVotedForCutoff(manifest))
        .map((manifest) => ({
          subject: manifest.hash,
          waitingFor: [],
          run: () => voteToExpire(this.#context, this.#history, manifest, cutoff),
        }));
    const online = onlineMembers(this.#context).filter((id) => ids.includes(id));
    if (online.length < quorum || online[0] !== device.id || time.epoch() < this.#nextProposal)
      return [];
    // Propose a cutoff an hour earlier, so that a voter with a slower clock can agree.
    return [{ subject: "history", waitingFor: [], run: async () => this.#propose(cutoff - HOUR) }];
  }

  #ownVotes(): readonly SignedEvent[] {
    const { ledger, device } = this.#context;
    return recentEvents(ledger, {
      session: ledger.account,
      step: "CommitSnapshot",
      authors: [device.id],
    });
  }

  /**
   * Returns true if this device has voted for any expiry list (a list of old events to delete) with
   * the same cutoff epoch, which is the list's `iteration`.
   */
  #hasVotedForCutoff({ iteration }: SignedEvent): boolean {
    return this.#ownVotes().some((vote) => vote.iteration === iteration);
  }

  #propose(cutoff: number): void {
    const { ledger, time, reconciler } = this.#context;
    const events = chooseEventsToExpire(this.#history, cutoff, keptByAccount(ledger, time.epoch()));
    // A large expiry list suggests that more events have expired, so propose the next list in the
    // next epoch instead of the next day.
    this.#nextProposal = time.epoch() + (events.length > MAX_LEAVES / 2 ? 1 : DAY);
    this.#cancelTimer();
    this.#cancelTimer = time.at(this.#nextProposal, () => reconciler.wake());
    if (events.length > 0) writeExpiryList(this.#context, cutoff, events);
  }
}

/**
 * Publishes an expiry list, which proposes to delete `events`. They are older than the epoch
 * `cutoff`.
 */
function writeExpiryList(
  { ledger, device, time }: AccountContext,
  cutoff: number,
  events: readonly SignedEvent[],
): void {
  const body: EventBody = {
    version: 1,
    account: ledger.account,
    session: toHex(device.random(32)),
    step: EXPIRY_LIST,
    iteration: cutoff,
    author: device.id,
    nonce: 0,
    ...present({ previous: ledger.ends(device.id)[0] }),
    parents: [],
    epoch: time.epoch(),
    type: EXPIRY_LIST,
    payload: expiryListFor(events),
    authorization: { kind: "device" },
  };
  requireAdmitted(ledger, signEvent(body, device.signing.secretKey, device.signing));
}

async function voteToExpire(
  { ledger, time, keeper }: AccountContext,
  history: History,
  manifest: SignedEvent,
  cutoff: number,
): Promise<void> {
  await keeper.vote(() =>
    canExpire(history, manifest, cutoff, keptByAccount(ledger, time.epoch()))
      ? { type: "CommitSnapshot", payload: expiryVote(manifest) }
      : undefined,
  );
}
