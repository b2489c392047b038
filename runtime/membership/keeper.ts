/**
 * `AccountKeeper`, a device's voter. It proposes changes of members and keys, asks its user about
 * other devices' proposals, runs the consensus, and casts the votes that lock and counter sessions
 * request.
 * A constitution is one version of the account's membership, and its height is its sequence number.
 * The device has one voting key per height, and erases it on voting for the next constitution, so
 * that it cannot vote for a second one.
 */
import type { Duration } from "../../dsl/model/duration.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { Awaitable, Verdict } from "../../dsl/model/action.ts";
import { isObject } from "../../dsl/support/built-ins.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import { amendConstitution } from "../account/amendment.ts";
import type { Constitution, ConstitutionChange } from "../account/constitution.ts";
import type { Device } from "../event/device.ts";
import type { VotingSecret } from "../crypto/voting-key.ts";
import { oneByOne } from "../event/one-by-one.ts";
import type { Ledger } from "../ledger/ledger.ts";
import { factEvent, voteEvent } from "./propose.ts";
import { deadlineOf } from "../time/durations.ts";
import type { TimeSource } from "../time/time-source.ts";
import type { SignedEvent } from "../event/envelope.ts";
import {
  agreedAgain,
  renewals,
  blockedBy,
  expiries,
  notAgreed,
  reasonsFor,
  refusalReasons,
  refusals,
  refusedBy,
  stillOpen,
  withdrawals,
} from "./proposal-notes.ts";
import { proposalEventsIn, nextMoveIn, votedBy } from "./proceedings.ts";
import type { Proposal, ProposalEvent } from "./proceedings.ts";
import { castVote, missingHistoryError, hasOwnHistory, requireAdmitted } from "./cast-vote.ts";
import type { Motion } from "./cast-vote.ts";
import { awaitsReporter, lossReports, lossesIn } from "./loss.ts";
import { VotingMemory } from "./voting-memory.ts";
import { successorPayload } from "../account/successor.ts";
import { anySignal } from "../time/signals.ts";
import { waitUntil } from "../time/wait-until.ts";

export interface KeeperOptions {
  /** This device, which needs a voting key; see `makeMember`. */
  readonly device: Device;
  readonly ledger: Ledger;
  readonly time: TimeSource;
  /**
   * Asks this device's user whether to agree to a proposal. Called again after a restart. The
   * signal fires when the proposal is closed.
   */
  readonly approve: (
    proposal: Proposal,
    asking: { readonly signal: AbortSignal },
  ) => Awaitable<boolean | Verdict>;
  /**
   * Receives errors such as a policy that throws or a full disk. `AccountKeeper` retries a failed
   * write in the next epoch.
   */
  readonly onError: (error: unknown) => void;
  /** @internal */
  readonly rival?: RivalRecovery;
}

/** A recovery replaces the constitution without a vote, so electing a successor beside it splits the account. @internal */
export interface RivalRecovery {
  /** Returns true if a recovery has replaced this device's constitution, or may have. */
  readonly isPossible: (successor?: Constitution) => boolean;
  /** Calls `wake` when `isPossible` may have changed. Returns a function that unsubscribes. */
  readonly watch: (wake: () => void) => () => void;
}

export interface ChangeOptions {
  /** Withdraws the proposal. A change that a quorum has already approved may still take effect. */
  readonly signal?: AbortSignal | undefined;
  /**
   * When devices stop approving the proposal: a duration from now such as `"1h"`, or an epoch. With
   * `expires` set, the proposal is also withdrawn if this device restarts.
   */
  readonly expires?: number | Duration | undefined;
  /**
   * Set if the caller will repeat this call after a restart. The restart then does not withdraw the
   * proposal, which keeps the agreement that it has collected.
   * @internal
   */
  readonly resumable?: boolean;
}

/**
 * The maximum number of one device's proposals per constitution that the user is asked about, which
 * limits spam.
 */
const MAX_QUESTIONS = 64;

/** @tier advanced */
export class AccountKeeper {
  readonly #options: KeeperOptions;
  readonly #memory: VotingMemory;
  /** Hashes of the proposed constitutions that this device's user has agreed to. */
  readonly #wanted = new Set<string>();
  /** Hashes of the proposal events that the user has already been asked about or has refused. */
  readonly #asked = new Set<string>();
  /** The open requests for the user's approval, by the hash of the proposed constitution. */
  readonly #asking = new Map<string, AbortController>();
  /** Hashes of the events that this keeper has proposed. */
  readonly #proposed = new Set<string>();
  /** Proposer and constitution → the number of its proposals that the user has been asked about. */
  readonly #questions = new Map<string, number>();
  readonly #stop: () => void;
  readonly #closing = new AbortController();
  #isScheduled = false;
  #cancelRetry: () => void = () => undefined;
  #stopWatchingRival: (() => void) | undefined;
  /**
   * Serialises the keeper's work, so that a vote is stored before the ledger is evaluated again.
   */
  readonly #serially = oneByOne();

  constructor(options: KeeperOptions) {
    this.#options = options;
    this.#memory = new VotingMemory(options.device.erasable);
    this.#stop = this.#subscribe(() => this.#scheduleEvaluation());
    this.#scheduleEvaluation();
  }

  /**
   * Proposes a change of the account's members or keys, and waits until a quorum adopts it. Without
   * `expires` or `signal` there is no time limit. With two or three devices, all must agree.
   * @returns the new constitution
   * @throws ProtocolError `InvalidInput` for an invalid change; `Aborted` if another change came
   * first, too many devices refused, the proposal was withdrawn, or this keeper was closed;
   * `NotAdmitted` if this device may not propose, or no device has a vote
   */
  async change(change: ConstitutionChange, options: ChangeOptions = {}): Promise<Constitution> {
    const { ledger, time } = this.#options;
    const expires = deadlineOf("expires", options.expires, time);
    const before = ledger.state.constitution;
    if (before.voters.length === 0) throw noVotersError();
    const next = amendConstitution(before, change, (id) => ledger.ends(id));
    if (options.signal?.aborted === true) throw withdrawnError([], options);
    const proposal = successorPayload(before, next);
    this.#wanted.add(next.hash);
    const event =
      (options.resumable === true ? this.#ownOpenProposal(next) : undefined) ??
      this.#propose(proposal, expires, options.resumable);
    this.#proposed.add(event);
    this.#scheduleEvaluation();
    const isDecided = (): boolean => ledger.state.constitution.hash !== before.hash;
    await waitUntil(() => isDecided() || blockedBy(ledger, event).length > 0, {
      watch: (wake) => this.#subscribe(wake),
      deadline: { time, epoch: expires ?? Infinity },
      signal: anySignal([this.#closing.signal, options.signal ?? []].flat()),
    });
    if (ledger.state.past(next.hash) !== undefined) return next;
    if (!isDecided() && !this.#closing.signal.aborted) {
      this.#wanted.delete(next.hash);
      withdrawals.write(this.#options, { event });
      const refusers = blockedBy(ledger, event);
      if (refusers.length > 0) throw refusedError(refusers, reasonsFor(ledger, event, refusers));
      const answered = refusedBy(ledger, event);
      const missing = notAgreed(ledger, next.hash).filter((id) => !answered.includes(id));
      throw withdrawnError(missing, options);
    }
    throw new ProtocolError({
      code: "Aborted",
      reason: isDecided() ? "Conflict" : "Closed",
      what: isDecided()
        ? "the account's devices have agreed on another change first"
        : "this device's keeper was closed before the account's devices had agreed",
      todo: "Check the current membership, and propose the change again if needed",
    });
  }

  /** The device's replica. */
  get ledger(): Ledger {
    return this.#options.ledger;
  }

  /**
   * Casts this device's vote on behalf of a lock or counter session, after the keeper's queued
   * work.
   * @param choose returns the motion to vote for, or `undefined` to abstain. A motion is a decision
   * that needs no user, such as a lock grant. No other vote is cast while `choose` runs
   * @returns this device's vote in the motion's ballot, which may be an earlier one; `undefined` if
   * it abstains or has no vote
   * @throws ProtocolError `NotAdmitted` if the ledger refuses the vote, and the ledger's own errors
   */
  async vote(choose: () => Motion | undefined): Promise<SignedEvent | undefined> {
    return this.#serially(async () => {
      const { ledger, device, time } = this.#options;
      const secret = await this.#usableVotingSecret();
      const motion = secret === undefined ? undefined : choose();
      if (secret === undefined || motion === undefined) return undefined;
      const voter = { id: device.id, voting: secret };
      const vote = castVote(ledger, voter, motion, time.epoch());
      await this.#memory.noteCast(vote.hash);
      return vote;
    });
  }

  /**
   * Lets `sign` build an event with the voting key, such as a signature on a lost device's removal,
   * and appends that event. Does nothing if the key for the current height is already erased, or
   * `sign` returns `undefined`.
   * @param isFinal whether to erase the key for this height afterwards, so that the device cannot
   * also vote on the next constitution. Like a vote, such an event is not made beside a recovery
   * @internal
   */
  attest(sign: (secret: VotingSecret) => SignedEvent | undefined, isFinal: boolean): Promise<void> {
    return this.#serially(async () => {
      const { ledger } = this.#options;
      const storedKey = await this.#memory.load();
      const { height } = ledger.state.constitution;
      if (
        storedKey === undefined ||
        storedKey.secret.height > height ||
        this.#closing.signal.aborted
      )
        return;
      if (isFinal && this.#options.rival?.isPossible() === true) return;
      const event = sign(storedKey.secret);
      if (event === undefined) return;
      // Append without awaiting first. Another event of this device in between would name the same
      // predecessor, which is a fork.
      requireAdmitted(ledger, event);
      if (isFinal) await this.#memory.forgetBelow(height + 1);
    });
  }

  /**
   * Releases the lock on `operation` that was granted with this fencing token. If it has not been
   * granted, renounces the grant. A second call writes nothing.
   */
  release(operation: string, token: number): void {
    const { ledger, device, time } = this.#options;
    const payload = { operation, token };
    const event = factEvent(ledger, device, "ReleaseOperationLock", payload, time.epoch());
    const { session, step, iteration } = event;
    const earlierReleases = ledger.events({ session, step, iteration, authors: [device.id] });
    if (earlierReleases.length === 0) requireAdmitted(ledger, event);
  }

  /** Waits until this device's voter has processed all events that the device has seen. */
  async settled(): Promise<void> {
    do await this.#serially(() => Promise.resolve());
    while (this.#isScheduled);
  }

  /**
   * Stops this device's proposing and voting. Pending `change` calls reject, although the other
   * devices may still adopt their proposals.
   */
  close(): void {
    this.#stop();
    this.#stopWatchingRival?.();
    this.#cancelRetry();
    this.#closing.abort();
    for (const question of this.#asking.values()) question.abort();
  }

  /**
   * Appends a proposal for the next constitution to the ledger, and returns the hash of its event.
   */
  #propose(
    proposal: ReturnType<typeof successorPayload>,
    expires?: number,
    resumable?: boolean,
  ): string {
    const { ledger, device, time } = this.#options;
    const event = factEvent(ledger, device, "ProposeConstitution", proposal, time.epoch());
    requireAdmitted(ledger, event);
    if (expires !== undefined)
      expiries.write(this.#options, { event: event.hash, at: expires, ...present({ resumable }) });
    return event.hash;
  }

  /**
   * Returns the hash of this device's event that proposes this constitution, unless it is withdrawn
   * or expired.
   */
  #ownOpenProposal({ hash }: Constitution): string | undefined {
    const { ledger, device, time } = this.#options;
    return stillOpen(ledger, proposalEventsIn(ledger), time.epoch()).find(
      ({ proposal }) => proposal.from === device.id && proposal.next.hash === hash,
    )?.event;
  }

  #subscribe(listener: () => void): () => void {
    const { ledger } = this.#options;
    const stops = [ledger.account, refusals.session, lossReports.session].map((session) =>
      ledger.subscribe(listener, { session }),
    );
    return () => stops.forEach((stop) => stop());
  }

  /**
   * Returns the voting secret, if the device has a vote at the current height and its ledger has
   * all of its earlier votes.
   */
  async #usableVotingSecret(): Promise<VotingSecret | undefined> {
    const { ledger, device, onError } = this.#options;
    const { voters, height } = ledger.state.constitution;
    if (this.#closing.signal.aborted || !voters.some(({ id }) => id === device.id))
      return undefined;
    const last = await this.#memory.lastCast();
    if (!hasOwnHistory(ledger, device.id, last, await this.#memory.abandonedEnds())) {
      onError(missingHistoryError(device.id));
      return undefined;
    }
    const storedKey = await this.#memory.load();
    return storedKey === undefined || storedKey.secret.height > height
      ? undefined
      : storedKey.secret;
  }

  #scheduleEvaluation(): void {
    // Coalesce evaluations, because peers can send thousands of events at once.
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#serially(() => this.#evaluate()).catch((error) => this.#fail(error));
  }

  /**
   * Reports an error and retries in the next epoch. The other devices may be waiting for this one,
   * so no new event would trigger the retry.
   */
  #fail(error: unknown): void {
    const { time, onError } = this.#options;
    this.#cancelRetry();
    if (!this.#closing.signal.aborted) {
      this.#cancelRetry = time.at(time.epoch() + 1, () => this.#scheduleEvaluation());
    }
    onError(error);
  }

  /**
   * Takes this device's next step in a membership change: erases used voting keys, asks the user
   * about new proposals, and then writes one consensus message or casts its vote. Runs after each
   * relevant event.
   */
  async #evaluate(): Promise<void> {
    this.#isScheduled = false;
    this.#stopWatchingRival?.();
    const { ledger, device, time, rival } = this.#options;
    const renewal = this.#memory.prepareRenewal(ledger.state.constitution.height + 1);
    if (renewal !== undefined) {
      await renewal;
      if (this.#closing.signal.aborted) return;
    }
    const on = ledger.state.constitution;
    // Erase the key for this height too if the ledger shows that the device has used it, to vote or
    // to remove a lost device. A restored backup may still hold that key.
    const isKeyUsed =
      votedBy(ledger, device.id).length > 0 ||
      lossesIn(ledger).some(
        ({ reporter, outcome }) => reporter === device.id && outcome !== undefined,
      );
    const storedKey = await this.#memory.forgetBelow(on.height + (isKeyUsed ? 1 : 0));
    if (this.#closing.signal.aborted) return;
    // Append the stored vote again, in case the device crashed between storing and appending it.
    if (storedKey?.vote !== undefined) ledger.append(storedKey.vote);
    if (storedKey === undefined || storedKey.secret.height > on.height) return;
    const all = proposalEventsIn(ledger);
    this.#withdrawAbandoned(all);
    const open = stillOpen(ledger, all, time.epoch());
    const hashes = new Set(open.map(({ proposal }) => proposal.next.hash));
    for (const [hash, question] of this.#asking) if (!hashes.has(hash)) question.abort();
    for (const hash of this.#wanted) if (!hashes.has(hash)) this.#wanted.delete(hash);
    this.#ask(open);
    if (!on.voters.some(({ id }) => id === device.id)) return;
    const isWanted = ({ hash }: Constitution): boolean => this.#wanted.has(hash);
    const proposals = all.map(({ proposal }) => proposal);
    const closed = this.#withdrawnProposals(all, open);
    const isWithdrawn = (hash: string): boolean => closed.has(hash);
    const move = nextMoveIn(ledger, device.id, proposals, isWanted, isWithdrawn);
    if (move === undefined) return;
    const now = time.epoch();
    if (move.kind === "support") {
      ledger.append(factEvent(ledger, device, "SupportConstitution", move.support, now).bytes);
      return;
    }
    // A vote could elect a rival of a lost device's removal that this device has signed and that may
    // still be adopted.
    if (awaitsReporter(ledger, device.id)) return;
    if (rival?.isPossible(move.successor) === true) {
      this.#stopWatchingRival = rival.watch(() => this.#scheduleEvaluation());
      return;
    }
    const voter = { id: device.id, voting: storedKey.secret };
    const payload = successorPayload(on, move.successor);
    const vote = voteEvent(ledger, voter, "AdoptConstitution", payload, now);
    await this.#memory.keepVote(storedKey, on.height, vote.bytes);
    ledger.append(vote.bytes);
  }

  /**
   * Returns the hashes of the proposed constitutions that count as withdrawn: those with a
   * withdrawn or expired proposal event. If one is proposed again, it stays withdrawn until a
   * quorum has agreed anew, since a device that agreed the first time may be offline now. Also
   * writes this device's new agreement to the ledger, if its user has given it.
   */
  #withdrawnProposals(
    all: readonly ProposalEvent[],
    open: readonly ProposalEvent[],
  ): ReadonlySet<string> {
    const { ledger, device } = this.#options;
    const isOpen = new Set(open);
    const closed = new Set(
      all.filter((each) => !isOpen.has(each)).map(({ proposal }) => proposal.next.hash),
    );
    const repeated = open.filter(
      ({ proposal: { next } }) => closed.has(next.hash) && this.#wanted.has(next.hash),
    );
    for (const { event, proposal } of repeated.slice(0, MAX_QUESTIONS)) {
      // `renewals` are the notes in which devices agree to a withdrawn change that is proposed
      // again.
      const hasAgreed = renewals
        .read(ledger)
        .some(({ author, payload }) => author === device.id && payload.event === event);
      if (!hasAgreed) renewals.write(this.#options, { event });
      if (agreedAgain(ledger, event).length >= ledger.state.constitution.quorum)
        closed.delete(proposal.next.hash);
    }
    return closed;
  }

  /**
   * Withdraws the proposals that this device made with `expires` before it restarted, except the
   * `resumable` ones.
   */
  #withdrawAbandoned(all: readonly ProposalEvent[]): void {
    const { ledger, device, time } = this.#options;
    const abandoned = all.filter(
      ({ event, proposal }) => proposal.from === device.id && !this.#proposed.has(event),
    );
    for (const { event } of stillOpen(ledger, abandoned, time.epoch()))
      if (
        expiries
          .read(ledger)
          .some(
            ({ author, payload }) =>
              author === device.id && payload.event === event && payload.resumable !== true,
          )
      )
        withdrawals.write(this.#options, { event });
  }

  /**
   * Asks the user once about each proposal event. Skips changes that the user has agreed to or is
   * being asked about, and proposals beyond `MAX_QUESTIONS`.
   */
  #ask(proposals: readonly ProposalEvent[]): void {
    for (const { event, proposal } of proposals) {
      const { hash, previous } = proposal.next;
      if (this.#wanted.has(hash) || this.#asking.has(hash) || this.#asked.has(event)) continue;
      const asker = `${proposal.from} ${previous}`;
      const before = this.#questions.get(asker) ?? 0;
      if (before >= MAX_QUESTIONS) continue;
      this.#questions.set(asker, before + 1);
      this.#asked.add(event);
      // Do not wait for the user: the keeper must keep erasing old keys and casting other votes
      // meanwhile.
      this.#askAbout(proposal).catch(this.#options.onError);
    }
  }

  /**
   * Asks the user about a proposal. Agreement lets the consensus continue, and a refusal is written
   * to the ledger.
   */
  async #askAbout(proposal: Proposal): Promise<void> {
    const { ledger, device, approve } = this.#options;
    const { hash } = proposal.next;
    const question = new AbortController();
    const { signal } = question;
    this.#asking.set(hash, question);
    signal.addEventListener("abort", () => this.#asking.delete(hash), { once: true });
    try {
      const answer = await approve(proposal, { signal });
      const verdict: { readonly accepted: boolean; readonly reason?: string } =
        isObject(answer) && "accepted" in answer ? answer : { accepted: answer };
      if (signal.aborted) return;
      if (verdict.accepted) {
        this.#wanted.add(hash);
        return this.#scheduleEvaluation();
      }
      const canRefuse = ledger.state.constitution.voters.some(({ id }) => id === device.id);
      const events = proposalEventsIn(ledger).filter((each) => each.proposal.next.hash === hash);
      // Refuse every event that proposes this change and is not withdrawn. Epoch 0 includes the
      // expired ones.
      for (const { event } of stillOpen(ledger, events, 0).slice(0, MAX_QUESTIONS)) {
        this.#asked.add(event);
        if (!canRefuse) continue;
        const { reason } = verdict;
        if (reason !== undefined) refusalReasons.write(this.#options, { event, reason });
        refusals.write(this.#options, { event });
      }
    } finally {
      question.abort();
    }
  }
}

function refusedError(devices: readonly string[], reasons: string): ProtocolError {
  return new ProtocolError({
    code: "Aborted",
    reason: "Declined",
    what: `${devices.join(", ")} refused the change, so it cannot reach a quorum${reasons}`,
    todo: "Propose it again if their users have changed their minds",
  });
}

function withdrawnError(missing: readonly string[], { signal }: ChangeOptions): ProtocolError {
  const waiting = missing.length === 0 ? "" : ` while waiting for ${missing.join(", ")}`;
  return new ProtocolError({
    code: "Aborted",
    reason: signal?.aborted === true ? "Cancelled" : "Expired",
    what: `the proposed change was cancelled or expired${waiting}`,
    todo: "Bring the account's devices online and propose it again",
    missing,
  });
}

/**
 * Returns the error for an account in which no device has a vote, so that no change can ever be
 * adopted.
 */
function noVotersError(): ProtocolError {
  return new ProtocolError({
    code: "NotAdmitted",
    what: "no device of the account has a vote",
    todo: "Create the roster with accountRoster([await makeMember(device, 0)])",
  });
}
