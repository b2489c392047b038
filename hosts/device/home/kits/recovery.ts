/**
 * Plays a recovery kit on the new device that has its seed: as the sponsor and only guardian of a
 * recovery session. The session reshares a key of the kit's own, and the device takes the account's
 * keys from what is sealed to the kit. The kit has no memory, so it reads the relay before each step.
 */
import { ProtocolError, accepted, rejected } from "../../../../dsl/index.ts";
import type { Verdict } from "../../../../dsl/index.ts";
import { planRecovery, recoveryProtocol } from "../../../../protocols/index.ts";
import type { KeyShare, RecoveryDevice } from "../../../../protocols/index.ts";
import { publicPackageOf, unstored } from "../../../../protocols/shared-key.ts";
import { equalBytes } from "../../../../runtime/crypto/hash.ts";
import { scalarFrom, scalars } from "../../../../runtime/crypto/ristretto.ts";
import { commitmentsTo } from "../../../../runtime/crypto/secret-sharing.ts";
import { openedStep } from "../../../../runtime/event/record.ts";
import { DeviceAgent, votingKeyMade } from "../../../../runtime/index.ts";
import type { Device, SessionRun } from "../../../../runtime/index.ts";
import { endorse, endorsements } from "../../../../runtime/membership/endorsement.ts";
import { cooldownOfKit } from "../../../../runtime/membership/kit.ts";
import { anySignal } from "../../../../runtime/time/signals.ts";
import { partsOf } from "../../account/device.ts";
import { ROUND_TRIP, WEEK } from "../../account/key-change/context.ts";
import { ableHolders } from "../../account/key-change/targets.ts";
import { openDataKeys, openKey } from "../../account/kits/open-keys.ts";
import { kitSecrets } from "../../account/kits/secrets.ts";
import type { KitSecrets } from "../../account/kits/secrets.ts";
import type { Link } from "../../account/kits/succession.ts";
import { rosterAfter } from "../../account/recovery-log.ts";
import type { Attempt } from "../../account/recovery-log.ts";
import { beforeAdmission } from "../../account/recovery/admission.ts";
import { kitSleepsSince } from "../../account/recovery/cooldown.ts";
import { isVetoed } from "../../account/recovery/progress.ts";
import { isSuperseded } from "../../account/recovery/superseded.ts";
import { abortedBy } from "../../account/session-log.ts";
import { idsOf } from "../../account/sharing.ts";
import type { OpenDevice } from "../lifecycle.ts";
import { withKitView } from "./look-up.ts";
import type { KitView } from "./look-up.ts";
import { eraseSeed, hasSeed, loadSeed, saveSeed } from "./stored-seed.ts";
import type { StoredSeed } from "./stored-seed.ts";
import { READING_RELAY } from "../lifecycle.ts";

/** Epochs between two attempts to reach the relay. */
const RETRY_AFTER = 5;
/** Epochs that `Home.open` waits for the session, so that the status does not show an earlier attempt as the latest. */
const START_WAIT = 5;
/** Epochs for the steps of the session that follow the commit. Nothing depends on them. */
const WIND_DOWN = 5;
const CHANGED = "the account's members or keys have changed since the words were entered";

/** Continues this device's recovery from a kit, if it has one. Resolves once that has begun, or after a short wait. */
export async function resumeKitRecovery(open: OpenDevice): Promise<void> {
  const { store } = open.storage;
  if (!hasSeed(store)) return;
  const recovery = new KitRecovery(open, loadSeed(store));
  open.reconciler.add({
    kind: "recovery",
    on: "all",
    due: () =>
      recovery.isOver || open.standing === "restoring"
        ? []
        : [{ subject: "kit", waitingFor: [], run: () => recovery.run() }],
  });
  await open.until(() => recovery.hasBegun, START_WAIT);
}

class KitRecovery {
  isOver = false;
  readonly #open: OpenDevice;
  readonly #secrets: KitSecrets;
  #stored: StoredSeed;
  /** The commit in progress. It may succeed even if the session fails meanwhile. */
  #committing: Promise<unknown> | undefined;
  /** True once the ledger has the commit, and the keys are stored. */
  #isCommitted = false;
  #isFollowing = false;

  constructor(open: OpenDevice, stored: StoredSeed) {
    this.#open = open;
    this.#stored = stored;
    this.#secrets = kitSecrets(stored.seed);
  }

  get hasBegun(): boolean {
    return this.isOver || this.#stored.session !== undefined;
  }

  /** Runs until the recovery has committed or failed, and erases the seed. Throws if it must be repeated. */
  async run(): Promise<void> {
    const open = this.#open;
    const stop = new AbortController();
    const unwatch = open.watch(() => this.#followRotation());
    try {
      const failure = await this.#recover(anySignal([stop.signal, open.closing])).catch(
        (error: unknown) => {
          if (error instanceof ProtocolError && error.code === "NotAdmitted") return error;
          throw error;
        },
      );
      open.requireOpen();
      this.#end(failure);
    } finally {
      unwatch();
      stop.abort();
    }
  }

  #end(failure: ProtocolError | undefined): void {
    const open = this.#open;
    eraseSeed(open.storage.store);
    this.isOver = true;
    open.notify();
    if (failure === undefined) return;
    const todo = "Close this device, and call recoverAccount again with the same folder and name";
    open.options.onError(
      new ProtocolError({
        code: "Aborted",
        reason: failure.reason ?? "Failed",
        what: `the recovery from the kit has failed: ${failure.what}`,
        todo: failure.code === "NotAdmitted" ? failure.todo : todo,
        where: { device: open.device.id },
        cause: failure,
      }),
    );
  }

  /** Returns the cause if the recovery has failed. */
  async #recover(off: AbortSignal): Promise<ProtocolError | undefined> {
    const open = this.#open;
    const { ledger, time, device } = open;
    const view = await this.#visit(async (found) => found);
    if (await this.#learn(view)) return undefined;
    const hasRead = (): boolean => !["disconnected", "loading"].includes(open.relay?.state() ?? "");
    await open.untilRead(hasRead, undefined, Infinity);
    open.requireOpen();
    const kit: Device = { ...device, id: view.id, signing: this.#secrets.signing };
    const run = await this.#play(new DeviceAgent({ device: kit, ledger, time, off }), kit);
    let outcome: PromiseSettledResult<unknown> | undefined;
    void Promise.allSettled([run.result]).then(([settled]) => {
      outcome = settled;
      open.notify();
    });
    await open.until(() => outcome !== undefined || this.#isCommitted, Infinity);
    await Promise.allSettled([this.#committing]);
    await open.until(() => outcome !== undefined, WIND_DOWN);
    open.requireOpen();
    if (this.#isCommitted || (await this.#learn(await this.#visit(async (found) => found))))
      return undefined;
    const reason: unknown = outcome?.status === "rejected" ? outcome.reason : undefined;
    if (reason instanceof ProtocolError && reason.code !== "Storage") return reason;
    throw reason;
  }

  /** Resumes the kit's roles in this recovery's session, or withdraws its other attempts and opens the session. */
  async #play(agent: DeviceAgent, kit: Device): Promise<SessionRun<unknown>> {
    const { ledger, device, time, storage, account } = this.#open;
    const context = partsOf(account);
    const { recoveries } = context;
    const invitations = agent.invitations(recoveryProtocol);
    const inputs = this.#inputs(kit);
    const attempt = (): Attempt | undefined => recoveries.sessions.get(this.#stored.session ?? "");
    const sleepsSince = (): number | undefined => {
      const own = attempt();
      return own && kitSleepsSince(context, own);
    };
    const resumed = invitations.to(this.#stored.session ?? "");
    let run = resumed && agent.join(resumed, { inputs, untilExpiry: true, sleepsSince });
    if (run === undefined) {
      for (const other of recoveries.sessions.all()) {
        const isOpen =
          other.leader === kit.id &&
          !recoveries.isCommitted(other) &&
          abortedBy(ledger, other, "guardian").length === 0;
        const invitation = isOpen ? invitations.to(other.id) : undefined;
        if (invitation !== undefined) agent.decline(invitation, "the words were used again");
      }
      await Promise.allSettled(agent.playing.map(({ result }) => result));
      const votingKey = await votingKeyMade(device);
      const plan = planRecovery(kit.id, {
        ledger,
        shared: this.#sessionKey(kit).publicPackage,
        add: votingKey === undefined ? {} : { [device.id]: votingKey },
        remove: this.#stored.lost,
        threshold: 1,
        cooldown: inputs.cooldown,
      });
      const expires = time.epoch() + plan.params.cooldown + 2 * WEEK;
      run = agent.start(recoveryProtocol, {
        ...plan,
        inputs,
        expires,
        untilExpiry: true,
        sleepsSince,
      });
      this.#stored = { ...this.#stored, session: run.session.id };
      saveSeed(storage.store, this.#stored);
      this.#open.notify();
    }
    const { session } = run;
    if (cooldownOfKit(kit.id) > 0) {
      await context.reconciler.until(() => attempt() !== undefined, { deadline: time.epoch() + 1 });
      const own = recoveries.sessions.get(session.id);
      if (own !== undefined) context.supervise(run, own);
    }
    return run;
  }

  #inputs(kit: Device): RecoveryDevice {
    const { ledger } = this.#open;
    const cooldown = cooldownOfKit(kit.id);
    return {
      account: ledger.account,
      ledger,
      key: unstored(this.#sessionKey(kit)),
      cooldown: Math.max(cooldown, 1),
      // The cooldown counts from the approval, so the devices must be able to read the request by then.
      confirm: async () => cooldown === 0 || this.#untilStored(Infinity),
      approve: () => (this.#committing = this.#commit(kit)),
      save: () => undefined,
    };
  }

  #sessionKey({ id }: Device): KeyShare {
    const secret = scalarFrom(this.#secrets.sessionKey);
    const about = { account: this.#open.ledger.account, keyset: "kit", members: [id] };
    const publicPackage = publicPackageOf(about, commitmentsTo([secret]));
    return { secret: scalars.toBytes(secret), publicPackage };
  }

  /** Commits the recovery, by appending the kit's endorsement to the succession before any rival. */
  async #commit(kit: Device): Promise<Verdict> {
    const { ledger, time, account } = this.#open;
    const { recoveries, recoverySet } = partsOf(account);
    const refusal = await this.#visit(async (view) => {
      if (await this.#learn(view)) return undefined;
      const attempt = recoveries.sessions.get(this.#stored.session ?? "");
      const base = beforeAdmission(ledger)?.constitution;
      if (attempt === undefined || base?.hash !== view.ledger.state.constitution.hash)
        return CHANGED;
      if (isSuperseded(ledger, attempt, base) || recoveries.hasRival(attempt)) return CHANGED;
      if (cooldownOfKit(kit.id) > 0 && isVetoed(ledger, attempt)) return "a device has vetoed it";
      recoverySet.copyAs({ ledger, time, device: kit });
      await this.#untilStored(ROUND_TRIP);
      await view.extend(this.#link(kit, attempt));
      return undefined;
    });
    const isCommitted =
      refusal === undefined && (await this.#learn(await this.#visit(async (view) => view)));
    return isCommitted ? accepted : rejected(refusal ?? CHANGED, refusal ?? CHANGED);
  }

  #link(kit: Device, { id: session, params }: Attempt): Link {
    const { ledger, time } = this.#open;
    const { constitution: admitted } = ledger.state;
    const base = beforeAdmission(ledger)?.constitution ?? admitted;
    const { constitution: result } = rosterAfter(ledger, params, base);
    const { publicPackage, secret } = this.#sessionKey(kit);
    const { commitments } = publicPackage;
    const claim = { session, base: base.hash, recovered: result.hash, commitments, number: 1 };
    const endorsement = endorsements.sign(
      { ledger, time, device: kit },
      endorse(claim, secret, kit),
    );
    const opening = ledger.events({ session, step: openedStep, authors: [kit.id] });
    return { admitted, result, proof: [endorsement, ...opening] };
  }

  /**
   * Gives the ledger what the kit has read. Returns true if that includes this recovery's commit.
   * The keys are stored first, since the device adopts the recovery as soon as the ledger shows it.
   */
  async #learn(view: KitView): Promise<boolean> {
    const { ledger, device, relay } = this.#open;
    const own = view.path.find(({ result }) =>
      result.voters.some(({ signingKey }) => equalBytes(signingKey, device.signing.publicKey)),
    );
    const isCommit = (event: KitView["events"][number]): boolean =>
      own?.proof.some(({ hash }) => hash === event.hash) === true && endorsements.matches(event);
    const receive = (events: KitView["events"]): void => {
      this.#open.requireOpen();
      ledger.receive(
        events.map(({ bytes }) => bytes),
        [],
      );
    };
    receive(view.events.filter((event) => !isCommit(event)));
    relay?.accountChannel.offerKeys(view.roomKeys);
    if (own === undefined) return false;
    if (this.#isCommitted) return true;
    await this.#takeKeys(view, idsOf(own.result.members));
    receive(own.proof);
    this.#isCommitted = true;
    relay?.accountChannel.storedSets.flush();
    this.#open.notify();
    return true;
  }

  /** Stores the data keys, and each key of which the remaining members hold too few shares. */
  async #takeKeys(view: KitView, remaining: readonly string[]): Promise<void> {
    const { ledger, device, account, options } = this.#open;
    const context = partsOf(account);
    await context.rewrap.adopt(await openDataKeys(view));
    for (const key of ledger.state.constitution.keys) {
      const { keyset, groupKey } = key;
      const { members, threshold } = ableHolders(context, keyset);
      if (members.filter((id) => remaining.includes(id)).length >= threshold) continue;
      const secret = await openKey(view, key);
      if (secret === undefined) {
        options.onError(
          context.keys.stateError(
            `the relay has too few shares of the ${keyset} key for this kit`,
            "If guardians hold the key, bring them online. Otherwise call replaceKey",
          ),
        );
        continue;
      }
      const about = { account: ledger.account, keyset, members: [device.id] };
      const publicPackage = publicPackageOf(about, [groupKey]);
      await context.shares.save({ secret, publicPackage });
      context.packages.record(publicPackage);
    }
  }

  /** Gets a channel key that a device has announced during the cooldown, without knowing this one. */
  #followRotation(): void {
    const { relay } = this.#open;
    if (relay?.state() !== "locked-out" || this.#isFollowing) return;
    this.#isFollowing = true;
    const follow = async (): Promise<void> => {
      await this.#open.until(() => false, RETRY_AFTER);
      relay.accountChannel.offerKeys(await this.#visit(async ({ roomKeys }) => roomKeys));
    };
    void follow()
      .catch(() => undefined)
      .finally(() => (this.#isFollowing = false));
  }

  async #untilStored(epochs: number): Promise<true> {
    const open = this.#open;
    const isStored = (): boolean => {
      const sets = open.relay?.accountChannel.storedSets;
      sets?.flush();
      return sets?.isComplete === true;
    };
    await open.untilRead(isStored, undefined, epochs);
    open.requireOpen();
    return true;
  }

  /** Reads the relay as the kit, and waits for as long as it is unreachable. */
  async #visit<Result>(use: (view: KitView) => Promise<Result>): Promise<Result> {
    const open = this.#open;
    const options = { connect: open.connectTo.bind(open), time: open.time, signal: open.closing };
    const hide = open.reconciler.show(() => ({ ...READING_RELAY, kind: "recovery" }));
    try {
      for (;;) {
        try {
          return await withKitView(this.#stored.url, this.#secrets, options, use);
        } catch (error) {
          if (!(error instanceof ProtocolError) || error.reason !== "Disconnected") throw error;
        }
        await open.until(() => false, RETRY_AFTER);
        open.requireOpen();
      }
    } finally {
      hide();
    }
  }
}
