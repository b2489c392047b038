/**
 * Events that the account's group signs. Who writes one asks the others in a session of its own; they sign what their
 * own roles would count, and one content for a place. So no device alone has nonsense signed, or two stories.
 */
import type { Awaitable } from "../../dsl/action.ts";
import { accepted, rejected } from "../../dsl/index.ts";
import type { Verdict } from "../../dsl/index.ts";
import { toHex } from "../../runtime/crypto/hash.ts";
import { groupEventBytes } from "../../runtime/event/group-signed.ts";
import type { GroupEvent, GroupSigned } from "../../runtime/event/group-signed.ts";
import type { Session } from "../../runtime/event/session.ts";
import { fits } from "../../runtime/schema.ts";
import type { DeviceAgent } from "../../runtime/session/open/agent.ts";
import { answerInvitations } from "../../runtime/session/open/answer-invitations.ts";
import { DRAFT_PATIENCE } from "../../runtime/session/send/draft-approval.ts";
import type { DraftVerdict } from "../../runtime/session/send/draft-approval.ts";
import type { Group } from "../../runtime/session/send/group.ts";
import type { KeyShare } from "../shared-key.ts";
import type { SigningDevice } from "./context.ts";
import { APPROVED_WITHOUT_SHARE, endorsementBy } from "./endorsement.ts";
import { askedBefore, eventSigning } from "./event-signing.ts";
import type { GroupRequests } from "./group-requests.ts";
import type { NonceVault } from "./nonce-vault.ts";

/** As long as the coordinator waits for commitments. */
const JUDGE_PATIENCE = 30;

/** No device answers so many at once. */
const KEPT = 1000;

export interface CountersigningOptions {
  /** This device's share of the account's key `sig`, as it is now. */
  readonly key: () => Awaitable<KeyShare | undefined>;
  /** One for as long as the process lives. */
  readonly nonces: NonceVault;
  /** What more this device asks before it signs an event that its own roles would count. */
  readonly approve?: (event: GroupEvent) => Awaitable<Verdict>;
  /** Hears of what keeps the device from answering the others: a disk that fails, one of another version. */
  readonly onError: (error: unknown) => void;
  /** From when it fires, this device answers nobody any more. */
  readonly signal?: AbortSignal;
}

type LoadRequests = () => Awaitable<{ readonly GroupRequests: typeof GroupRequests }>;

/** Like `countersigning`. It calls `load` only for an event of its own, so that a page can defer that code. */
export function countersigner(
  options: CountersigningOptions,
  load: LoadRequests,
): (agent: DeviceAgent) => Group {
  return (agent) => {
    const signer = new Countersigner(agent, options, load);
    void signer.serve();
    return signer;
  };
}

class Countersigner implements Group {
  readonly #agent: DeviceAgent;
  readonly #options: CountersigningOptions;
  readonly #load: LoadRequests;
  /** Place → what this device has agreed to sign there, before the ledger shows it. */
  readonly #agreed = new Map<string, string>();
  #requests: GroupRequests | undefined;

  constructor(agent: DeviceAgent, options: CountersigningOptions, load: LoadRequests) {
    [this.#agent, this.#options, this.#load] = [agent, options, load];
  }

  /** Answers whoever asks for itself. */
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
        const { result } = this.#agent.join(invitation, { inputs, ...stopping });
        const forget = (): void => inputs.nonces.forget(session.id);
        result.then(forget, forget);
      },
      onError,
      signal,
      isSequential: true,
    });
  }

  async sign(
    event: GroupEvent,
    session: Session,
    signal: AbortSignal,
    judge?: string,
  ): Promise<GroupSigned> {
    const key = await this.#options.key();
    const code = await this.#load();
    // The step may have ended during a download.
    signal.throwIfAborted();
    this.#requests ??= new code.GroupRequests(this.#agent, (...given) => this.#inputs(...given));
    return this.#requests.sign(event, session, key, signal, judge);
  }

  /** The reason with which a device without a share leaves: the signers may wait for its verdict. */
  async #judgeWithoutShare(signing: Session, author: string): Promise<string> {
    const { params, account } = signing;
    const { signal = new AbortController().signal } = this.#options;
    if (!fits(eventSigning.params, params)) return "it cannot read the event";
    const verdict = await this.#foresee({ ...params.event, account, author }, signing, signal);
    return verdict.accepted ? APPROVED_WITHOUT_SHARE : "it does not accept the event";
  }

  /** @param judge given if this device is the author; other signers find it in their scripts */
  #inputs(key: KeyShare, signing: () => Session, judge?: string): SigningDevice {
    return {
      key,
      nonces: this.#options.nonces,
      approve: () => rejected("NoStatements", "this device is asked about events here"),
      approveEvent: (event, signal) => this.#approve(event, signing(), signal, judge),
    };
  }

  async #approve(
    event: GroupEvent,
    signing: Session,
    signal: AbortSignal,
    judge?: string,
  ): Promise<Verdict> {
    const verdict = await this.#foresee(event, signing, signal, judge);
    if (!verdict.accepted) return verdict;
    const own = (await this.#options.approve?.(event)) ?? accepted;
    return own.accepted ? this.#agree(event) : own;
  }

  /** The verdict of this device's roles, or of the event's judge if they do not receive it. */
  async #foresee(
    event: GroupEvent,
    signing: Session,
    signal: AbortSignal,
    ownJudge?: string,
  ): Promise<Verdict> {
    const { device, time, ledger } = this.#agent;
    const late = new AbortController();
    const cancel = time.at(time.epoch() + DRAFT_PATIENCE, () => late.abort());
    const verdict: DraftVerdict | undefined =
      event.author === device.id && ownJudge !== device.id
        ? accepted
        : await this.#agent.foresee(event, AbortSignal.any([signal, late.signal]));
    cancel();
    if (verdict === undefined) return rejected("NotExpected", "no role of this device expects it");
    const { judge = ownJudge ?? device.id } = verdict;
    if (judge === device.id) return verdict;
    const silent = new AbortController();
    const stop = time.at(time.epoch() + JUDGE_PATIENCE, () => silent.abort());
    return endorsementBy(judge, signing, ledger, AbortSignal.any([signal, silent.signal])).finally(
      stop,
    );
  }

  /** One content for a place, whatever its author asks for. */
  #agree(event: GroupEvent): Verdict {
    const { ledger, device } = this.#agent;
    const place = [event.author, event.session, event.step, event.iteration].join(" ");
    const content = toHex(groupEventBytes(event));
    // What it wrote in a session that the account has dropped is gone: it may have signed there.
    const isSigned = (session: string): boolean =>
      ledger.closed(session) !== undefined ||
      ledger.events({ session, step: "Commit", authors: [device.id] }).length > 0;
    const before = [...askedBefore(ledger, event)].find(([session]) => isSigned(session));
    const agreed =
      this.#agreed.get(place) ??
      (before === undefined ? content : toHex(groupEventBytes(before[1])));
    this.#agreed.set(place, agreed);
    const [oldest] = this.#agreed.keys();
    if (oldest !== undefined && this.#agreed.size > KEPT) this.#agreed.delete(oldest);
    if (agreed === content) return accepted;
    return rejected("SignedAnother", "this device has signed something else in its place");
  }
}
