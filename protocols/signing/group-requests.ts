/** The author's side of a group signature: it asks the other share holders in a session of its own. */
import { ProtocolError } from "../../dsl/index.ts";
import { equalBytes } from "../../runtime/crypto/hash.ts";
import { groupEventBytes } from "../../runtime/event/group-signed.ts";
import type { GroupEvent, GroupSigned } from "../../runtime/event/group-signed.ts";
import type { Session } from "../../runtime/event/session.ts";
import { fits } from "../../runtime/schema.ts";
import type { DeviceAgent } from "../../runtime/session/open/agent.ts";
import type { SessionRun } from "../../runtime/session/open/session-runner.ts";
import { aboutKey } from "../shared-key.ts";
import type { KeyShare, PublicPackage } from "../shared-key.ts";
import { signingPackage } from "./attempt.ts";
import type { SigningDevice } from "./context.ts";
import { askedBefore, eventSigning } from "./event-signing.ts";
import { finalizeSignature, retrySigning } from "./events.ts";
import type { FinalizeSignature } from "./events.ts";
import { attemptsOf, signByOne } from "./sign-threshold.ts";

/** For so many epochs, a device that fell silent is asked only where it takes it. */
const grudge = 100;

type InputsFor = (key: KeyShare, signing: () => Session, judge?: string) => SigningDevice;

export class GroupRequests {
  readonly #agent: DeviceAgent;
  readonly #inputs: InputsFor;
  /** Device id → the epoch until which it is not asked. */
  readonly #silent = new Map<string, number>();

  constructor(agent: DeviceAgent, inputs: InputsFor) {
    [this.#agent, this.#inputs] = [agent, inputs];
  }

  /** Asks the devices that take part in the session, for they can judge the event. */
  async sign(
    event: GroupEvent,
    session: Session,
    key: KeyShare | undefined,
    signal: AbortSignal,
    judge?: string,
  ): Promise<GroupSigned> {
    if (key === undefined || !isKeyOf(session, key.publicPackage)) {
      throw refused("this device has no share of the key that the session names", event);
    }
    const shared = key.publicPackage;
    const players = new Set(Object.values(session.participants).flat());
    const signers = shared.members.filter((member) => players.has(member));
    if (signers.length < shared.threshold) {
      const few = `${signers.length} of its session, and the key takes ${shared.threshold}`;
      throw refused(`those who have a share are ${few}`, event);
    }
    const { time, ledger, device } = this.#agent;
    if (shared.threshold === 1) {
      const group = signByOne(groupEventBytes(event), key, device.random);
      return { says: event.payload, group };
    }
    // A device that runs again may have asked for another content: the others stand by the first.
    const [first = event] = askedBefore(ledger, event).values();
    const heard = signers.filter((one) => (this.#silent.get(one) ?? 0) <= time.epoch());
    const asked = heard.length < shared.threshold ? signers : heard;
    try {
      return await this.#ask(first, asked, key, signal, judge);
    } catch (error) {
      if (signal.aborted || asked.length === signers.length) throw error;
      return this.#ask(first, signers, key, signal, judge);
    }
  }

  async #ask(
    { session, step, iteration, type, payload, author: coordinator }: GroupEvent,
    asked: readonly string[],
    key: KeyShare,
    signal: AbortSignal,
    judge: string | undefined,
  ): Promise<GroupSigned> {
    const { publicPackage: shared } = key;
    const signer = judge === undefined || asked.includes(judge) ? asked : [...asked, judge];
    const inputs: SigningDevice = this.#inputs(key, () => run.session, judge);
    const event = { session, step, iteration, type, payload };
    const params = { ...aboutKey(shared), attempts: attemptsOf(shared, signer), event };
    const participants = { coordinator, signer };
    const run = this.#agent.start(eventSigning, { participants, params, inputs });
    const forget = (): void => inputs.nonces.forget(run.session.id);
    run.result.then(forget, forget);
    const cancel = (): void => run.cancel();
    signal.addEventListener("abort", cancel);
    try {
      return { says: payload, group: await this.#signatureOf(run) };
    } finally {
      signal.removeEventListener("abort", cancel);
      this.#remember(run.session.id);
    }
  }

  /** The signature as soon as it is there: that the others have heard of it is for their session to wait for. */
  async #signatureOf(run: SessionRun<FinalizeSignature>): Promise<Uint8Array> {
    const { ledger, device } = this.#agent;
    for await (const { kind, step } of run.events()) {
      if (kind !== "wrote" || step !== "Finalize") continue;
      const [own] = ledger.events({ session: run.session.id, step, authors: [device.id] });
      if (fits(finalizeSignature, own?.payload)) return own.payload.signature;
    }
    return (await run.result).signature;
  }

  /** Notes who did not do its part, so that the next event does not wait for it as well. */
  #remember(session: string): void {
    const { ledger, time, device } = this.#agent;
    for (const { payload } of ledger.events({ session, step: "Retry", authors: [device.id] })) {
      if (!fits(retrySigning, payload)) continue;
      for (const one of payload.without) this.#silent.set(one, time.epoch() + grudge);
    }
  }
}

function isKeyOf({ groupKey }: Session, shared: PublicPackage): boolean {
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
