/**
 * Plays a recovery kit's roles on the new device: the sponsor and only guardian of a recovery
 * session. The session reshares a key that the seed gives, so the account needs no key of its own.
 */
import type { Verdict } from "../../../../dsl/index.ts";
import { recoveryProtocol } from "../../../../protocols/index.ts";
import { planRecovery } from "../../../../protocols/recovery/plan.ts";
import type { KeyShare, RecoveryDevice } from "../../../../protocols/index.ts";
import { publicPackageOf, unstored } from "../../../../protocols/shared-key.ts";
import { scalarFrom, scalars } from "../../../../runtime/crypto/ristretto.ts";
import { commitmentsTo } from "../../../../runtime/crypto/secret-sharing.ts";
import { openedStep } from "../../../../runtime/event/record.ts";
import { DeviceAgent } from "../../../../runtime/index.ts";
import { votingKeyMade } from "../../../../runtime/membership/voting-memory.ts";
import type { Constitution, Device, SessionRun } from "../../../../runtime/index.ts";
import { endorse, endorsements } from "../../../../runtime/membership/endorsement.ts";
import { cooldownOfKit } from "../../../../runtime/account/kit.ts";
import { WEEK } from "../../account/key-change/context.ts";
import type { KitSecrets } from "../paper/secrets.ts";
import type { SuccessionLink } from "../stored/succession.ts";
import { rosterAfter } from "../../account/recovery-log.ts";
import type { RecoveryAttempt } from "../../account/recovery-log.ts";
import { kitSleepsSince } from "../../account/recovery/cooldown.ts";
import { abortedBy } from "../../account/session-log.ts";
import type { DeviceContext } from "../../context/device-context.ts";

interface SponsorOptions {
  /** The kit's id. */
  readonly id: string;
  readonly secrets: KitSecrets;
  /** Stops the kit's roles without a record, so that they can resume. */
  readonly off: AbortSignal;
  /** Resolves once the account's devices can read the request. */
  readonly publish: () => Promise<void>;
  /** Commits the attempt, after its cooldown. */
  readonly commit: (attempt: RecoveryAttempt | undefined) => Promise<Verdict>;
}

export class KitSponsor {
  /** The kit as an author. Its roles' journals share the new device's key store. */
  readonly device: Device;
  readonly #open: DeviceContext;
  readonly #options: SponsorOptions;
  readonly #agent: DeviceAgent;
  readonly #key: KeyShare;
  #session = "";

  constructor(open: DeviceContext, options: SponsorOptions) {
    const { ledger, time } = open;
    const { id, secrets, off } = options;
    this.#open = open;
    this.#options = options;
    this.device = { ...open.device, id, signing: secrets.signing };
    this.#agent = new DeviceAgent({ device: this.device, ledger, time, off });
    const secret = scalarFrom(secrets.sessionKey);
    const about = { account: ledger.account, keyset: "kit", members: [id] };
    const publicPackage = publicPackageOf(about, commitmentsTo([secret]));
    this.#key = { secret: scalars.toBytes(secret), publicPackage };
  }

  /** Resumes the kit's roles in the session. Returns `undefined` if the ledger lacks it. */
  resume(session: string): SessionRun<unknown> | undefined {
    const invitation = this.#agent.invitations(recoveryProtocol).to(session);
    this.#session = session;
    return invitation && this.#supervised(this.#agent.join(invitation, this.#runOptions()));
  }

  /** Withdraws the kit's open attempts, which would make it refuse another, and opens a session. */
  async start(lost: readonly string[]): Promise<SessionRun<unknown>> {
    const { ledger, device, time, account } = this.#open;
    const { recoveries } = account;
    const invitations = this.#agent.invitations(recoveryProtocol);
    for (const other of recoveries.sessions.all()) {
      const isOpen =
        other.leader === this.device.id &&
        !recoveries.isCommitted(other) &&
        abortedBy(ledger, other, "guardian").length === 0;
      const invitation = isOpen ? invitations.to(other.id) : undefined;
      if (invitation !== undefined) this.#agent.decline(invitation, "the words were used again");
    }
    await Promise.allSettled(this.#agent.playing.map(({ result }) => result));
    const votingKey = await votingKeyMade(device);
    const options = this.#runOptions();
    const plan = planRecovery(this.device.id, {
      ledger,
      shared: this.#key.publicPackage,
      add: votingKey === undefined ? {} : { [device.id]: votingKey },
      remove: lost,
      threshold: 1,
      cooldown: options.inputs.cooldown,
    });
    const expires = time.epoch() + plan.params.cooldown + 2 * WEEK;
    const run = this.#agent.start(recoveryProtocol, { ...plan, ...options, expires });
    this.#session = run.session.id;
    return this.#supervised(run, {
      ...run.session,
      ...plan,
      leader: this.device.id,
      caller: undefined,
    });
  }

  /** Signs the link that commits the attempt, without writing it to the ledger. */
  endorse({ id: session, params }: RecoveryAttempt, base: Constitution): SuccessionLink {
    const { ledger, time } = this.#open;
    const { device } = this;
    const { constitution: result } = rosterAfter(ledger, params, base);
    const { commitments } = this.#key.publicPackage;
    const claim = { session, base: base.hash, recovered: result.hash, commitments, number: 1 };
    const proof = [
      endorsements.sign({ ledger, time, device }, endorse(claim, this.#key.secret, device)),
      ...ledger.events({ session, step: openedStep, authors: [device.id] }),
    ];
    return { admitted: ledger.state.constitution, result, proof };
  }

  #attempt(): RecoveryAttempt | undefined {
    return this.#open.account.recoveries.sessions.get(this.#session);
  }

  /** Lets a veto or a change of the account end the run early. Without a cooldown, a thief's veto must not. */
  #supervised(run: SessionRun<unknown>, attempt = this.#attempt()): SessionRun<unknown> {
    if (attempt !== undefined && cooldownOfKit(this.device.id) > 0)
      this.#open.account.recovering.supervise(run, attempt);
    return run;
  }

  #runOptions() {
    const { ledger, account } = this.#open;
    const cooldown = cooldownOfKit(this.device.id);
    const inputs: RecoveryDevice = {
      account: ledger.account,
      ledger,
      key: unstored(this.#key),
      cooldown: Math.max(cooldown, 1),
      // The cooldown counts from this approval.
      confirm: async () => cooldown === 0 || this.#options.publish().then(() => true),
      approve: () => this.#options.commit(this.#attempt()),
      save: () => undefined,
    };
    const sleepsSince = (): number | undefined => {
      const attempt = this.#attempt();
      return attempt && kitSleepsSince(account, attempt);
    };
    return { inputs, untilExpiry: true, sleepsSince };
  }
}
