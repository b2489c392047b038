/** Proposes that old history is deleted, and votes on such a proposal. */
import { present } from "../../../../dsl/present.ts";
import { toHex } from "../../../../runtime/crypto/hash.ts";
import { signEvent } from "../../../../runtime/event/envelope.ts";
import type { EventBody, SignedEvent } from "../../../../runtime/event/envelope.ts";
import { MANIFEST, MAX_LEAVES } from "../../../../runtime/ledger/archive/expiry.ts";
import type { History } from "../../../../runtime/ledger/archive/history.ts";
import { formatOf } from "../../../../runtime/ledger/format-support.ts";
import { recentEvents } from "../../../../runtime/ledger/live.ts";
import { requireAdmitted } from "../../../../runtime/membership/cast-vote.ts";
import { voterIds } from "../calls.ts";
import { type AccountContext, onClose, onlineMembers } from "../context.ts";
import type { DueWork } from "../reconcile.ts";
import { keptByAccount } from "./keep.ts";
import { choiceOf } from "./retention.ts";
import {
  canExpire,
  expirable,
  expiryVote,
  manifestFor,
} from "../../../../runtime/ledger/archive/expirable.ts";

const [HOUR, DAY] = [3600, 86_400];

/** The work of a voting device that has chosen a retention. */
export class Expiry {
  readonly #context: AccountContext;
  readonly #history: History;
  #nextProposal = 0;
  #cancelTimer = (): void => undefined;

  constructor(context: AccountContext, history: History) {
    [this.#context, this.#history] = [context, history];
    onClose(context.signal, () => this.#cancelTimer());
  }

  due(): readonly DueWork[] {
    const { ledger, device, time } = this.#context;
    const { members, quorum } = ledger.state.constitution;
    const ids = voterIds(this.#context);
    const waitingFor = members
      .map(({ id }) => id)
      .filter((id) => formatOf(ledger, id) < 2 || (ids.includes(id) && choiceOf(ledger, id) === 0));
    if (waitingFor.length > 0) return [{ subject: "choice", waitingFor }];
    const before = time.epoch() - Math.max(...ids.map((id) => choiceOf(ledger, id)));
    const open = this.#history
      .manifests()
      .filter(({ author, epoch }) => ids.includes(author) && Math.abs(time.epoch() - epoch) < DAY);
    if (open.length > 0)
      return open
        .filter((manifest) => !this.#hasVotedAt(manifest))
        .map((manifest) => ({
          subject: manifest.hash,
          waitingFor: [],
          run: () => voteToExpire(this.#context, this.#history, manifest, before),
        }));
    const online = onlineMembers(this.#context).filter((id) => ids.includes(id));
    if (online.length < quorum || online[0] !== device.id || time.epoch() < this.#nextProposal)
      return [];
    // The margin lets a voter with a slower clock agree.
    return [{ subject: "history", waitingFor: [], run: async () => this.#propose(before - HOUR) }];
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

  #propose(before: number): void {
    const { ledger, time, reconciler } = this.#context;
    const events = expirable(this.#history, before, keptByAccount(ledger, time.epoch()));
    // A backlog is worked off at once.
    this.#nextProposal = time.epoch() + (events.length > MAX_LEAVES / 2 ? 1 : DAY);
    this.#cancelTimer();
    this.#cancelTimer = time.at(this.#nextProposal, () => reconciler.wake());
    if (events.length > 0) writeManifest(this.#context, before, events);
  }
}

function writeManifest(
  { ledger, device, time }: AccountContext,
  before: number,
  events: readonly SignedEvent[],
): void {
  const body: EventBody = {
    version: 1,
    account: ledger.account,
    session: toHex(device.random(32)),
    step: MANIFEST,
    iteration: before,
    author: device.id,
    nonce: 0,
    ...present({ previous: ledger.ends(device.id)[0] }),
    parents: [],
    epoch: time.epoch(),
    type: MANIFEST,
    payload: manifestFor(events),
    authorization: { kind: "device" },
  };
  requireAdmitted(ledger, signEvent(body, device.signing.secretKey, device.signing));
}

async function voteToExpire(
  { ledger, time, keeper }: AccountContext,
  history: History,
  manifest: SignedEvent,
  before: number,
): Promise<void> {
  await keeper.vote(() =>
    canExpire(history, manifest, before, keptByAccount(ledger, time.epoch()))
      ? { type: "CommitSnapshot", payload: expiryVote(manifest) }
      : undefined,
  );
}
