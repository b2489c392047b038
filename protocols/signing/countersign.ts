/**
 * Obtains the account's group signature for events that are declared with `"threshold"`
 * authorization. The author asks the other devices in a separate signing session, which it
 * coordinates. Each signs only an event that its own roles would accept, and only one content per
 * *slot* (author, session, step and iteration). So a single device can neither get an invalid event
 * signed nor equivocate. If only one receiver can validate the event, that receiver is its *judge*,
 * and the other signers wait for its verdict.
 */
import type { Awaitable } from "../../dsl/model/action.ts";
import { ProtocolError, accepted, rejected } from "../../dsl/index.ts";
import type { Verdict } from "../../dsl/index.ts";
import { equalBytes, toHex } from "../../runtime/crypto/hash.ts";
import { groupEventBytes } from "../../runtime/event/group-signed.ts";
import type { GroupEvent, GroupSigned } from "../../runtime/event/group-signed.ts";
import { isEncrypted } from "../../runtime/event/origin-keys.ts";
import type { Session } from "../../runtime/event/session.ts";
import { fits } from "../../runtime/schema.ts";
import type { DeviceAgent } from "../../runtime/session/open/agent.ts";
import { answerInvitations } from "../../runtime/session/open/answer-invitations.ts";
import type { SessionRun } from "../../runtime/session/host/run.ts";
import { DRAFT_WAIT_EPOCHS } from "../../runtime/session/send/draft-approval.ts";
import type { DraftVerdict } from "../../runtime/session/send/draft-approval.ts";
import type { Group } from "../../runtime/session/send/group.ts";
import { anySignal } from "../../runtime/time/signals.ts";
import { aboutKey, unstored } from "../shared-key.ts";
import type { KeyShare, PublicPackage } from "../shared-key.ts";
import { signingPackage } from "./signing-package.ts";
import type { SigningDevice } from "./context.ts";
import { APPROVED_WITHOUT_SHARE, endorsementBy } from "./endorsement.ts";
import { askedBefore, eventSigning } from "./event-signing.ts";
import { finalizeSignature, retrySigning } from "./events.ts";
import type { FinalizeSignature } from "./events.ts";
import type { NonceVault } from "./nonce-vault.ts";
import { attemptsOf, forgetNonces, signByOne } from "./sign-threshold.ts";

/**
 * Epochs to wait for the verdict of an event's receiver. Equal to the coordinator's deadline for
 * commitments.
 */
const JUDGE_WAIT_EPOCHS = 30;

/**
 * The number of approved slots to remember in memory, more than a device ever signs concurrently.
 */
const MAX_AGREED_SLOTS = 1000;

/**
 * For this many epochs after a signer has failed, it is asked only if the threshold cannot be met
 * without it.
 */
const AVOID_EPOCHS = 100;

export interface CountersigningOptions {
  /** Returns this device's share of the account's current `sig` key. */
  readonly key: () => Awaitable<KeyShare | undefined>;
  /** The device's nonce vault. Use one instance per process. */
  readonly nonces: NonceVault;
  /** An extra check before this device signs an event that its own roles would accept. */
  readonly approve?: (event: GroupEvent) => Awaitable<Verdict>;
  /**
   * Receives errors that keep this device from answering signing requests, such as a disk failure
   * or a version mismatch.
   */
  readonly onError: (error: unknown) => void;
  /** Stops this device from answering signing requests. */
  readonly signal?: AbortSignal;
}

/**
 * Lets a device sign group events for its account: `new DeviceAgent({ …, group: countersigning({ …
 * }) })`.
 * @tier advanced
 */
export function countersigning(options: CountersigningOptions): (agent: DeviceAgent) => Group {
  return (agent) => {
    const signer = new Countersigner(agent, options);
    void signer.serve();
    return signer;
  };
}

class Countersigner implements Group {
  readonly #agent: DeviceAgent;
  readonly #options: CountersigningOptions;
  /**
   * The content that this device has agreed to sign for each slot (author, session, step and
   * iteration), which the ledger may not show yet.
   */
  readonly #agreed = new Map<string, string>();
  /** Device id → the epoch until which that signer is avoided, because it failed in an attempt. */
  readonly #avoidedUntil = new Map<string, number>();

  constructor(agent: DeviceAgent, options: CountersigningOptions) {
    this.#agent = agent;
    this.#options = options;
  }

  /**
   * Answers invitations to sign events, and ignores any that the session's coordinator did not send
   * itself. A device without a key share only validates the event, and then declines.
   */
  serve(): Promise<void> {
    const { signal, onError } = this.#options;
    const stopping = signal === undefined ? {} : { signal };
    return answerInvitations(this.#agent, eventSigning, {
      answer: async (invitation) => {
        const { from, session } = invitation;
        if (from !== session.participants.coordinator) return;
        const key = await this.#options.key();
        if (key === undefined) {
          const leave = (reason: string): void => this.#agent.decline(invitation, reason);
          this.#judgeWithoutShare(session, from).then(leave).catch(onError);
          return;
        }
        const inputs = this.#inputs(key, () => session);
        forgetNonces(inputs.nonces, this.#agent.join(invitation, { inputs, ...stopping }));
      },
      onError,
      signal,
      isSequential: true,
    });
  }

  /**
   * Obtains the group signature for an event from the participants of its session, since only they
   * can validate it. It first leaves out signers that failed recently, and asks all of them if that
   * attempt fails.
   * @returns the payload as `says`, and the signature as `group`
   */
  async sign(
    event: GroupEvent,
    session: Session,
    signal: AbortSignal,
    judge?: string,
  ): Promise<GroupSigned> {
    const key = await this.#options.key();
    signal.throwIfAborted();
    if (key === undefined || !usesKey(session, key.publicPackage)) {
      throw refused("this device has no share of the key that the session names", event);
    }
    const shared = key.publicPackage;
    const players = new Set(Object.values(session.participants).flat());
    const signers = shared.members.filter((member) => players.has(member));
    if (signers.length < shared.threshold) {
      const few = `${signers.length} of the ${shared.threshold} required share holders`;
      throw refused(`the session has only ${few}`, event);
    }
    const { time, ledger, device } = this.#agent;
    if (shared.threshold === 1) {
      const group = signByOne(groupEventBytes(event), key, device.random);
      return { says: event.payload, group };
    }
    // After a restart, repeat the content first requested for this step and iteration, because the
    // other signers will sign no other.
    const [first = event] = askedBefore(ledger, event).values();
    const reliable = signers.filter((one) => (this.#avoidedUntil.get(one) ?? 0) <= time.epoch());
    const asked = reliable.length < shared.threshold ? signers : reliable;
    // The signing session's params hold the event's payload.
    const terms = { judge, isEncrypted: isEncrypted(session.origin) };
    try {
      return await this.#runSigningSession(first, asked, key, signal, terms);
    } catch (error) {
      if (signal.aborted || asked.length === signers.length) throw error;
      return this.#runSigningSession(first, signers, key, signal, terms);
    }
  }

  /**
   * Runs one signing session with the devices `asked`. The judge is always invited, because the
   * signers need its verdict.
   */
  async #runSigningSession(
    { session, step, iteration, type, payload, author: coordinator }: GroupEvent,
    asked: readonly string[],
    key: KeyShare,
    signal: AbortSignal,
    { judge, ...privacy }: { readonly judge: string | undefined; readonly isEncrypted: boolean },
  ): Promise<GroupSigned> {
    const { publicPackage: shared } = key;
    const signer = judge === undefined || asked.includes(judge) ? asked : [...asked, judge];
    const inputs: SigningDevice = this.#inputs(key, () => run.session, judge);
    const event = { session, step, iteration, type, payload };
    const params = { ...aboutKey(shared), attempts: attemptsOf(shared, signer), event };
    const participants = { coordinator, signer };
    const run = this.#agent.start(eventSigning, { participants, params, inputs, ...privacy });
    forgetNonces(inputs.nonces, run);
    const cancel = (): void => run.cancel();
    signal.addEventListener("abort", cancel);
    try {
      return { says: payload, group: await this.#signatureOf(run) };
    } finally {
      signal.removeEventListener("abort", cancel);
      this.#recordFailedSigners(run.session.id);
    }
  }

  /**
   * Returns the signature as soon as this device has published it in the step `Finalize`, without
   * waiting for the signing session to end.
   */
  async #signatureOf(run: SessionRun<FinalizeSignature>): Promise<Uint8Array> {
    const { ledger, device } = this.#agent;
    for await (const { kind, step } of run.events()) {
      if (kind !== "wrote" || step !== "Finalize") continue;
      const [own] = ledger.events({ session: run.session.id, step, authors: [device.id] });
      if (fits(finalizeSignature, own?.payload)) return own.payload.signature;
    }
    return (await run.result).signature;
  }

  /**
   * Records the signers that failed in a session, so that the next event does not wait for them
   * too.
   */
  #recordFailedSigners(session: string): void {
    const { ledger, time, device } = this.#agent;
    for (const { payload } of ledger.events({ session, step: "Retry", authors: [device.id] })) {
      if (!fits(retrySigning, payload)) continue;
      for (const one of payload.without) this.#avoidedUntil.set(one, time.epoch() + AVOID_EPOCHS);
    }
  }

  /**
   * Validates the event on a device that has no key share, and returns the reason with which it
   * declines the signing session. If this device is the event's judge (its only validating
   * receiver), the signers read its verdict from that reason.
   */
  async #judgeWithoutShare(signing: Session, author: string): Promise<string> {
    const { params, account } = signing;
    const { signal = new AbortController().signal } = this.#options;
    if (!fits(eventSigning.params, params)) return "it cannot read the event";
    const verdict = await this.#validateDraft(
      { ...params.event, account, author },
      signing,
      signal,
    );
    return verdict.accepted ? APPROVED_WITHOUT_SHARE : "it does not accept the event";
  }

  /**
   * Returns this device's inputs to an event-signing session.
   * @param judge the receiver that must validate the event. Given only on the author; other signers
   * find it in their scripts
   */
  #inputs(key: KeyShare, signing: () => Session, judge?: string): SigningDevice {
    return {
      key: unstored(key),
      nonces: this.#options.nonces,
      approve: () => rejected("NoStatements", "this session signs events, not statements"),
      approveEvent: (event, signal) => this.#approve(event, signing(), signal, judge),
    };
  }

  /**
   * Decides whether this device signs an event. The event must be valid, pass the application's
   * `approve`, and not conflict with one that this device has agreed to sign.
   */
  async #approve(
    event: GroupEvent,
    signing: Session,
    signal: AbortSignal,
    judge?: string,
  ): Promise<Verdict> {
    const verdict = await this.#validateDraft(event, signing, signal, judge);
    if (!verdict.accepted) return verdict;
    const own = (await this.#options.approve?.(event)) ?? accepted;
    return own.accepted ? this.#agreeOncePerSlot(event) : own;
  }

  /**
   * Returns this device's verdict on an event that is yet to be signed. Its roles validate the
   * event, except that the author accepts its own. If only another device (the judge) can validate
   * the event, waits for that device's verdict instead. Either wait ends in a rejection if it times
   * out.
   */
  async #validateDraft(
    event: GroupEvent,
    signing: Session,
    signal: AbortSignal,
    ownJudge?: string,
  ): Promise<Verdict> {
    const { device, time, ledger } = this.#agent;
    const draftTimeout = new AbortController();
    const cancel = time.at(time.epoch() + DRAFT_WAIT_EPOCHS, () => draftTimeout.abort());
    const verdict: DraftVerdict | undefined =
      event.author === device.id && ownJudge !== device.id
        ? accepted
        : await this.#agent.foresee(event, anySignal([signal, draftTimeout.signal]));
    cancel();
    if (verdict === undefined) return rejected("NotExpected", "no role of this device expects it");
    const { judge = ownJudge ?? device.id } = verdict;
    if (judge === device.id) return verdict;
    const judgeTimeout = new AbortController();
    const stop = time.at(time.epoch() + JUDGE_WAIT_EPOCHS, () => judgeTimeout.abort());
    return endorsementBy(judge, signing, ledger, anySignal([signal, judgeTimeout.signal])).finally(
      stop,
    );
  }

  /**
   * Agrees to sign an event unless this device has agreed to other content for the same author,
   * session, step and iteration.
   */
  #agreeOncePerSlot(event: GroupEvent): Verdict {
    const { ledger, device } = this.#agent;
    const slot = [event.author, event.session, event.step, event.iteration].join(" ");
    const content = toHex(groupEventBytes(event));
    // A closed session's events may be deleted, so assume that this device signed in it.
    const hasSignedIn = (session: string): boolean =>
      ledger.closed(session) !== undefined ||
      ledger.events({ session, step: "Commit", authors: [device.id] }).length > 0;
    const before = [...askedBefore(ledger, event)].find(([session]) => hasSignedIn(session));
    const agreed =
      this.#agreed.get(slot) ??
      (before === undefined ? content : toHex(groupEventBytes(before[1])));
    this.#agreed.set(slot, agreed);
    const [oldest] = this.#agreed.keys();
    if (oldest !== undefined && this.#agreed.size > MAX_AGREED_SLOTS) this.#agreed.delete(oldest);
    if (agreed === content) return accepted;
    return rejected("SignedAnother", "this device has signed different content for this slot");
  }
}

function usesKey({ groupKey }: Session, shared: PublicPackage): boolean {
  return groupKey !== undefined && equalBytes(signingPackage(shared).groupKey, groupKey);
}

function refused(what: string, { author: device, step }: GroupEvent): ProtocolError {
  return new ProtocolError({
    code: "InvalidState",
    what: `the group cannot be asked to sign: ${what}`,
    todo: "Start the session with enough devices that hold a share of the account's current key",
    where: { step, device },
  });
}
