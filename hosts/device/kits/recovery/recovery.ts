/**
 * Runs a recovery from a kit on the new device that has its seed. The kit has no memory, so it
 * reads the relay before it opens its session and before it commits. The device adopts the commit
 * only once the seed is erased, since adopting it rotates the channel and deletes what the seed opens.
 */
import { ProtocolError, accepted, rejected } from "../../../../dsl/index.ts";
import type { Verdict } from "../../../../dsl/index.ts";
import { equalBytes } from "../../../../runtime/crypto/hash.ts";
import type { SessionRun, SignedEvent } from "../../../../runtime/index.ts";
import { cooldownOfKit } from "../../../../runtime/account/kit.ts";
import { anySignal } from "../../../../runtime/time/signals.ts";
import { ROUND_TRIP } from "../../account/key-change/context.ts";
import { kitSecrets } from "../paper/secrets.ts";
import type { KitSecrets } from "../paper/secrets.ts";
import type { RecoveryAttempt } from "../../account/recovery-log.ts";
import { beforeAdmission } from "../../account/recovery/admission.ts";
import { isVetoed } from "../../account/recovery/progress.ts";
import { isSuperseded } from "../../account/recovery/superseded.ts";
import { idsOf } from "../../account/sharing.ts";
import type { DeviceContext } from "../../context/device-context.ts";
import { withKitView } from "../reading/look-up.ts";
import type { KitView } from "../reading/look-up.ts";
import { KitSponsor } from "./sponsor.ts";
import { eraseSeed, hasSeed, loadSeed, saveSeed } from "./seed.ts";
import type { StoredSeed } from "./seed.ts";
import { backoff } from "../../../../runtime/time/backoff.ts";
import type { DueWork } from "../../account/follow-up.ts";
import { isIssued, issuedKits } from "../../account/kit-records.ts";
import { switchesNotYetAt } from "../../account/recovery-set/relay-switches.ts";
import { ON_MEMBERS } from "../../account/follow-up.ts";
import { hasReadRelay, until, untilRead } from "../../context/waits.ts";
import { isConnectionError } from "../../transport/relay-errors.ts";
import { takeKeys } from "./take-keys.ts";

/** Epochs before the second attempt to read the relay. The pause then grows. */
const RETRY = { first: 4, max: 600 };
/** Epochs that `Home.open` waits for the session, so that the status does not show an earlier attempt as the latest. */
const START_WAIT = 5;
/** Epochs for the steps of the session that follow the commit. Nothing depends on them. */
const WIND_DOWN = 5;
/** Epochs after the longest cooldown until the kit's roles are resumed. If a full disk stops one, the other waits for it. */
const STALL = 600;

const CHANGED = {
  reason: "Conflict",
  what: "the account's members or keys have changed since the words were entered",
} as const;
const VETOED = { reason: "Vetoed", what: "one of the account's devices has vetoed it" } as const;
const WITHDRAWN = { reason: "Cancelled", what: "the recovery was withdrawn" } as const;
const EXPIRED = {
  reason: "Expired",
  what: "it has expired, since this device was not online in the two weeks after the cooldown",
} as const;
type Failure = Pick<ProtocolError, "reason" | "what">;

/** How one run of the kit's roles has ended. After `stalled`, they are resumed. */
type Ending = "over" | "stalled" | Failure;

/** A restart finds `unopened` or `open`, by whether the stored seed names a session. */
type State =
  | { readonly name: "unopened" }
  | { readonly name: "open"; readonly session: string }
  /** The commit has begun. It may succeed even if the session fails meanwhile, and otherwise gives its `refusal`. */
  | {
      readonly name: "committing";
      readonly session: string;
      readonly refusal: Promise<Failure | undefined>;
    }
  /** The recovery has committed or failed, and the seed is erased. */
  | { readonly name: "over" };

/** Continues this device's recovery from a kit, if it has one. Resolves once that has begun, or after a short wait. */
export async function resumeKitRecovery(open: DeviceContext): Promise<KitRecovery | undefined> {
  const { store } = open.storage;
  if (!hasSeed(store)) return undefined;
  const recovery = new KitRecovery(open, loadSeed(store));
  open.reconciler.add({
    kind: "recovery",
    on: [...ON_MEMBERS, "removed"],
    watch: (wake) => open.watch(wake),
    // The status shows the session, and the waits for the relay.
    pending: () => [],
    due: () => (recovery.isOver() ? [] : recovery.due()),
  });
  await until(open, () => recovery.hasBegun, START_WAIT);
  return recovery;
}

export class KitRecovery {
  readonly #open: DeviceContext;
  readonly #secrets: KitSecrets;
  readonly #stored: Omit<StoredSeed, "session">;
  /** The user's request to withdraw, which can come in any state. */
  readonly #withdrawal = new AbortController();
  #state: State;

  constructor(open: DeviceContext, { session, ...stored }: StoredSeed) {
    this.#open = open;
    this.#stored = stored;
    this.#secrets = kitSecrets(stored.seed);
    this.#state = session === undefined ? { name: "unopened" } : { name: "open", session };
  }

  isOver(): boolean {
    return this.#state.name === "over";
  }

  get hasBegun(): boolean {
    return this.#state.name !== "unopened";
  }

  due(): readonly DueWork[] {
    const work = [{ subject: "kit", waitingFor: [], run: () => this.#run() }];
    if (this.#open.relay?.state() !== "locked-out") return work;
    // A device that announces a channel key does not know this one, but seals the key to the kit.
    const run = (): Promise<void> => this.#visit((view) => this.#finishIfCommitted(view));
    return [...work, { subject: "channel key", waitingFor: [], run }];
  }

  /** Ends the attempt, unless the succession shows that it has committed. */
  async cancel(): Promise<void> {
    if (this.isOver()) return;
    this.#withdrawal.abort();
    if (await untilRead(this.#open, () => this.isOver())) return;
    const todo = "Connect this device, and call cancelRecovery again";
    throw this.#open.error("Timeout", "withdrawing the recovery needs the relay", todo);
  }

  /** Throws if it must be repeated, as on a full disk. */
  async #run(): Promise<void> {
    const stop = new AbortController();
    try {
      const ending = await this.#play(anySignal([stop.signal, this.#open.closing]));
      if (typeof ending !== "string" && !this.isOver()) this.#fail(ending);
    } catch (error) {
      if (!(error instanceof ProtocolError) || error.code !== "NotAdmitted") throw error;
      if (!this.isOver()) this.#fail(error, error.todo);
    } finally {
      stop.abort();
    }
    if (!this.isOver()) return this.#run();
  }

  /** Runs the kit's roles. */
  async #play(off: AbortSignal): Promise<Ending> {
    const open = this.#open;
    const id = await this.#visit((view) => this.#finishIfCommitted(view).then(() => view.id));
    if (this.isOver()) return "over";
    await untilRead(open, () => hasReadRelay(open), undefined, Infinity);
    open.requireOpen();
    this.#warnOfOtherRelay();
    const run = await this.#startRoles(id, off);
    const withdraw = (): void => run.cancel(WITHDRAWN.what);
    const { signal } = this.#withdrawal;
    if (signal.aborted) withdraw();
    else signal.addEventListener("abort", withdraw, { signal: off });
    return this.#awaitEnd(run, 3 * cooldownOfKit(id) + STALL);
  }

  /** Resumes the stored session. If the ledger lacks that, it opens and stores another. */
  async #startRoles(id: string, off: AbortSignal): Promise<SessionRun<unknown>> {
    const sponsor: KitSponsor = new KitSponsor(this.#open, {
      id,
      secrets: this.#secrets,
      off,
      publish: () => this.#untilStored(Infinity),
      commit: (attempt) => this.#beginCommit(sponsor, attempt),
    });
    const resumed = "session" in this.#state ? sponsor.resume(this.#state.session) : undefined;
    if (resumed !== undefined) return resumed;
    const run = await sponsor.start(this.#stored.lost);
    if (this.isOver()) return run;
    const { id: session } = run.session;
    this.#state = { name: "open", session };
    saveSeed(this.#open.storage.store, { ...this.#stored, session });
    return run;
  }

  /** Waits for the roles and their commit. */
  async #awaitEnd(run: SessionRun<unknown>, epochs: number): Promise<Ending> {
    const open = this.#open;
    let outcome: PromiseSettledResult<unknown> | undefined;
    void Promise.allSettled([run.result])
      .then(([settled]) => (outcome = settled))
      .finally(() => open.notify());
    open.notify();
    const hasEnded = (): boolean => outcome !== undefined || this.isOver();
    await until(open, hasEnded, epochs);
    const state = this.#state;
    const refusal =
      state.name === "committing" ? await state.refusal.catch(() => undefined) : undefined;
    open.requireOpen();
    if (!hasEnded() && refusal === undefined) return "stalled";
    await until(open, () => outcome !== undefined, WIND_DOWN);
    open.requireOpen();
    if (!this.isOver()) await this.#visit((view) => this.#finishIfCommitted(view));
    if (this.isOver()) return "over";
    if (open.time.epoch() >= (run.session.expires ?? Infinity)) return EXPIRED;
    const cause: unknown = outcome?.status === "rejected" ? outcome.reason : undefined;
    return refusal ?? (cause instanceof ProtocolError ? cause : CHANGED);
  }

  async #beginCommit(sponsor: KitSponsor, attempt: RecoveryAttempt | undefined): Promise<Verdict> {
    const refusal = this.#commit(sponsor, attempt);
    if ("session" in this.#state)
      this.#state = { name: "committing", session: this.#state.session, refusal };
    const failure = await refusal;
    return failure === undefined ? accepted : rejected("NotCommitted", failure.what);
  }

  /** Only warns, since one stolen device could otherwise prevent every recovery by pretending to leave. */
  #warnOfOtherRelay(): void {
    const open = this.#open;
    const left = this.#stored.lost.filter(
      (id) => switchesNotYetAt(open.ledger, id, "arrived").length > 0,
    );
    if (left.length === 0) return;
    const what = `${left.join(", ")} had left for another relay, so this one may lack later data`;
    const todo = "To get that data, call recoverAccount in a new folder with the other URL";
    open.options.onError(open.error("InvalidState", what, todo));
  }

  /** Appends the kit's endorsement to the succession. It is the commit if no rival is before it. */
  #commit(sponsor: KitSponsor, attempt: RecoveryAttempt | undefined): Promise<Failure | undefined> {
    const { ledger, time, account } = this.#open;
    const { recoveries, recoverySet } = account;
    return this.#visit(async (view) => {
      await this.#finishIfCommitted(view);
      if (this.isOver()) return undefined;
      if (this.#withdrawal.signal.aborted) return WITHDRAWN;
      const base = beforeAdmission(ledger)?.constitution;
      if (attempt === undefined || base?.hash !== view.ledger.state.constitution.hash)
        return CHANGED;
      if (isSuperseded(ledger, attempt, base) || recoveries.hasRival(attempt)) return CHANGED;
      if (cooldownOfKit(view.id) > 0 && isVetoed(ledger, attempt)) return VETOED;
      // The maker's record of this may not have reached the relay.
      if (!isIssued(ledger, view.id))
        issuedKits.write({ ledger, time, device: sponsor.device }, {});
      recoverySet.copyAs({ ledger, time, device: sponsor.device });
      await this.#untilStored(ROUND_TRIP);
      // The commit can remove the announcement's author, and members and kits would then stay behind.
      const { departure } = view;
      if (departure !== undefined && departure.to === this.#open.relay?.place().url)
        await departure.repeat(this.#open.device);
      await this.#finishIfCommitted({
        ...view,
        path: await view.extend(sponsor.endorse(attempt, base)),
      });
      return this.isOver() ? undefined : CHANGED;
    });
  }

  /** Gives the ledger what the kit has read. If that has this device's commit, it takes the keys and erases the seed. */
  async #finishIfCommitted(view: KitView): Promise<void> {
    const open = this.#open;
    const { ledger, device, relay } = open;
    const own = view.path.find(({ result }) =>
      result.voters.some(({ signingKey }) => equalBytes(signingKey, device.signing.publicKey)),
    );
    const events: readonly SignedEvent[] = [...view.events, ...(own?.proof ?? [])];
    open.requireOpen();
    ledger.receive(
      events.map(({ bytes }) => bytes),
      [],
    );
    relay?.accountChannel.offerKeys(view.channelKeys);
    if (own === undefined || this.isOver()) return;
    await takeKeys(open, view, idsOf(own.result.members));
    await open.storage.disk.settle();
    this.#end();
    relay?.accountChannel.storedSets.flush();
  }

  /** Without the seed, `RecoveryOutcomes` adopts the recovery or undoes the admission. */
  #end(): void {
    const open = this.#open;
    open.requireOpen();
    eraseSeed(open.storage.store);
    this.#state = { name: "over" };
    open.reconciler.retry();
    open.notify();
  }

  #fail(
    { reason = "Failed", what }: Failure,
    todo: string = "Close this device, and call recoverAccount again with the same folder and name",
  ): void {
    this.#end();
    if (this.#withdrawal.signal.aborted) return;
    this.#open.options.onError(
      this.#open.aborted(reason, `the recovery has failed: ${what}`, todo),
    );
  }

  /** Waits until the relay has the recovery set, unless it is full or this device lacks the latest channel key. */
  async #untilStored(epochs: number): Promise<void> {
    const open = this.#open;
    const isStored = (): boolean => {
      if (open.relay === undefined) return true;
      const { accountChannel } = open.relay;
      const { storedSets } = accountChannel;
      storedSets.flush();
      return storedSets.isComplete || storedSets.isRefused || accountChannel.isSuperseded;
    };
    await untilRead(open, isStored, undefined, epochs);
    open.requireOpen();
  }

  /**
   * Reads the relay as the kit, and waits for as long as it is unreachable. Once the session is open,
   * it also waits for a relay that has lost the account, since the recovery may have committed.
   */
  async #visit<Result>(use: (view: KitView) => Promise<Result>): Promise<Result> {
    const open = this.#open;
    const options = { connect: open.connectTo.bind(open), time: open.time, signal: open.closing };
    let obstacle = "Waiting for the relay";
    const hide = open.reconciler.show(() => ({
      kind: "recovery",
      subject: "kit",
      waitingFor: [],
      error: obstacle,
    }));
    try {
      for (let tries = 0; ; tries += 1) {
        // The device may have been opened with another relay since.
        const url = tries % 2 === 0 ? this.#stored.url : open.relay?.place().url;
        try {
          return await withKitView(url ?? this.#stored.url, this.#secrets, options, use);
        } catch (error) {
          if (!(error instanceof ProtocolError)) throw error;
          // A revocation with `missing` devices is unproven, so a thief may have deleted the account.
          const isLost = error.reason === "UnknownKit" || error.missing.length > 0;
          if (!isConnectionError(error) && !(isLost && this.hasBegun)) throw error;
          obstacle = error.message;
        }
        const wasConnected = open.relay?.isConnected();
        open.notify();
        await until(open, () => open.relay?.isConnected() !== wasConnected, backoff(tries, RETRY));
        open.requireOpen();
      }
    } finally {
      hide();
    }
  }
}
