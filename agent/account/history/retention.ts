/** Deletes old history once every voting device has chosen a retention. See `runtime/ledger/archive/expiry.ts`. */
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { formatOf } from "../../../runtime/ledger/format-support.ts";
import { MemoryLedger } from "../../../runtime/ledger/memory.ts";
import { MANIFEST, MAX_LEAVES } from "../../../runtime/ledger/archive/expiry.ts";
import type { History } from "../../../runtime/ledger/archive/history.ts";
import { recentEvents } from "../../../runtime/ledger/live.ts";
import { noteType } from "../../../runtime/ledger/notes.ts";
import { integer, record } from "../../../runtime/schema.ts";
import { epochsOf } from "../../../runtime/time/durations.ts";
import { type AccountContext, onClose, onlineMembers } from "../context.ts";
import type * as expire from "./expire.ts";
import type { DueWork } from "../reconcile.ts";

const [HOUR, DAY] = [3600, 86_400];

/** 0 keeps everything. */
const choices = noteType(
  "retention",
  "ChooseRetention",
  record<{ readonly epochs: number }>({ epochs: integer({ min: 0 }) }),
);

/**
 * The retention in epochs, or 0 to keep everything.
 *
 * @throws ProtocolError `InvalidInput`
 */
export function retentionOf({
  retention = Infinity,
  time,
}: Pick<AccountContext, "retention" | "time">): number {
  return retention === Infinity ? 0 : epochsOf("retention", retention, time, { min: DAY });
}

export function startRetention(context: AccountContext, load: () => Promise<typeof expire>): void {
  const { ledger, reconciler, signal } = context;
  if (!(ledger instanceof MemoryLedger)) return;
  const work = new Retention(context, ledger.history, retentionOf(context), load);
  reconciler.add({ kind: "retention", due: () => work.due() });
  onClose(
    signal,
    ledger.subscribe(
      ({ type, session }) =>
        (type === MANIFEST || session === choices.session) && reconciler.wake(),
    ),
  );
}

class Retention {
  readonly #context: AccountContext;
  readonly #history: History;
  readonly #epochs: number;
  readonly #load: () => Promise<typeof expire>;
  #nextProposal = 0;
  #cancelTimer = (): void => undefined;

  constructor(
    context: AccountContext,
    history: History,
    epochs: number,
    load: () => Promise<typeof expire>,
  ) {
    [this.#context, this.#history, this.#epochs, this.#load] = [context, history, epochs, load];
    onClose(context.signal, () => this.#cancelTimer());
  }

  due(): readonly DueWork[] {
    const { ledger, device, time } = this.#context;
    const { members, voters, quorum } = ledger.state.constitution;
    const ids = voters.map(({ id }) => id);
    if (!ids.includes(device.id)) return [];
    if (this.#choiceOf(device.id) !== this.#epochs)
      return [
        {
          subject: "choice",
          waitingFor: [],
          run: async () => choices.write(this.#context, { epochs: this.#epochs }),
        },
      ];
    if (this.#epochs === 0) return [];
    const waitingFor = members
      .map(({ id }) => id)
      .filter((id) => formatOf(ledger, id) < 2 || (ids.includes(id) && this.#choiceOf(id) === 0));
    if (waitingFor.length > 0) return [{ subject: "choice", waitingFor }];
    const before = time.epoch() - Math.max(...ids.map((id) => this.#choiceOf(id)));
    const open = this.#history
      .manifests()
      .filter(({ author, epoch }) => ids.includes(author) && Math.abs(time.epoch() - epoch) < DAY);
    if (open.length > 0)
      return open
        .filter((manifest) => !this.#hasVotedAt(manifest))
        .map((manifest) => ({
          subject: manifest.hash,
          waitingFor: [],
          run: async () =>
            (await this.#load()).voteToExpire(this.#context, this.#history, manifest, before),
        }));
    const online = onlineMembers(this.#context).filter((id) => ids.includes(id));
    if (online.length < quorum || online[0] !== device.id || time.epoch() < this.#nextProposal)
      return [];
    // The margin lets a voter with a slower clock agree.
    return [{ subject: "history", waitingFor: [], run: () => this.#propose(before - HOUR) }];
  }

  #choiceOf(id: string): number {
    const own = choices.read(this.#context.ledger).filter(({ author }) => author === id);
    return own.toSorted((a, b) => b.nonce - a.nonce)[0]?.payload.epochs ?? 0;
  }

  #ownVotes(): readonly SignedEvent[] {
    const { ledger, device } = this.#context;
    return recentEvents(ledger, {
      session: ledger.account,
      step: "CommitSnapshot",
      authors: [device.id],
    });
  }

  #hasVotedAt({ iteration }: SignedEvent): boolean {
    return this.#ownVotes().some((vote) => vote.iteration === iteration);
  }

  async #propose(before: number): Promise<void> {
    const { time, reconciler, signal } = this.#context;
    const { expirableEvents, writeManifest } = await this.#load();
    if (signal.aborted) return;
    const events = expirableEvents(this.#context, this.#history, before);
    // A backlog is worked off at once.
    this.#nextProposal = time.epoch() + (events.length > MAX_LEAVES / 2 ? 1 : DAY);
    this.#cancelTimer();
    this.#cancelTimer = time.at(this.#nextProposal, () => reconciler.wake());
    if (events.length > 0) writeManifest(this.#context, before, events);
  }
}
