/**
 * Implements `recover` and `cancelRecovery`. In a recovery, *guardians* (members that hold backup
 * shares of the account's threshold keys) hand the account to new devices. The guardian that starts
 * a recovery is its *sponsor*, and the session is an *attempt*. It is *committed* once the key has
 * been handed over, and cannot be withdrawn after that.
 *
 * Before the session, a guardian *admits* the new devices: it adds them as non-voters to its
 * *roster*, the membership with which its ledger is opened, so that the ledger accepts their
 * events. A cancelled recovery must undo that. The key `dkd` is the one behind `derive`.
 */
import { ProtocolError } from "../../../../dsl/index.ts";
import { present } from "../../../../dsl/support/defined-fields.ts";
import { recoveryProtocol } from "../../../../protocols/index.ts";
import { planRecovery } from "../../../../protocols/recovery/plan.ts";
import type { KeyShare } from "../../../../protocols/index.ts";
import type { SessionRun } from "../../../../runtime/index.ts";
import { voterIds } from "../calls.ts";
import { CATCH_UP, WEEK } from "../key-change/context.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { NewRecovery } from "../options.ts";
import { requireCurrent } from "../outdated.ts";
import type { RecoveryAttempt } from "../recovery-log.ts";
import { beforeAdmission } from "../recovery/admission.ts";
import { enterCooldown } from "../recovery/cooldown.ts";
import { awaitedIn, remainingGuardians } from "../recovery/progress.ts";
import { guardiansOf, withoutFormer } from "../sharing.ts";
import { hasApproved } from "../../../../protocols/recovery/account.ts";
import type { Recoveries } from "./recover.ts";
import { kitOr } from "../advice.ts";
import { requireStanding } from "../refusal.ts";
import type { Standing } from "../standing.ts";
import { standInShare } from "../stand-in.ts";

/** A guardian that is left behind may still recover, since thieves may have made the change. */
const GUARDIAN: readonly Standing[] = ["guardian", "left-behind"];

export class Sponsor {
  readonly #context: KeyContext;
  readonly #recoveries: Recoveries;

  constructor(context: KeyContext, recoveries: Recoveries) {
    this.#context = context;
    this.#recoveries = recoveries;
  }

  /**
   * Returns this guardian's share of the one key that the recovery session hands over. Throws
   * unless it has a share of some key that a threshold of guardians still hold. It prefers `dkd`.
   * Without a current key it takes the stand-in, or else the key that was replaced last, which opens
   * the most of the escrows of version 0.5.
   */
  async #shareToRecover(): Promise<KeyShare> {
    const { ledger, packages, shares, keys } = this.#context;
    const keysets = ledger.state.constitution.keys.map(({ keyset }) => keyset);
    const standIn = standInShare(this.#context);
    let what =
      keysets.length === 0
        ? "the account has no key, and has not entrusted its data to this guardian"
        : "this guardian has no share of any of the account's keys";
    const ageOf = (keyset: string): number => {
      const recorded = packages.ofGuardians(keyset);
      return recorded === undefined ? 0 : keys.ageOf(recorded);
    };
    for (const keyset of ["dkd", ...keysets].toSorted((a, b) => ageOf(a) - ageOf(b))) {
      const recorded = packages.ofGuardians(keyset);
      const share = await (recorded === undefined
        ? shares.latest(keyset)
        : shares.of(recorded.hash));
      if (share === undefined || !(keys.isOwn(share) || (recorded && keys.isReplaced(recorded))))
        continue;
      const holders =
        recorded === undefined
          ? withoutFormer(ledger, share.publicPackage).members
          : packages.holdersOf(recorded);
      const { threshold } = share.publicPackage;
      if (holders.length >= threshold) return keys.isOwn(share) ? share : (standIn ?? share);
      what = `the ${keyset} key needs ${threshold} guardians, and is now held only by ${holders.join(", ")}`;
    }
    if (standIn !== undefined) return standIn;
    const named = ledger.state.constitution.guardians;
    if (named?.members.includes(this.#context.device.id) === true)
      what = `a recovery needs ${named.threshold} guardians, and the account has only ${named.members.join(", ")}`;
    throw keys.stateError(
      what,
      kitOr(this.#context, "Ask another guardian, or call entrust on one of the account's devices"),
    );
  }

  /**
   * Checks that this guardian could start a recovery now.
   * @throws ProtocolError `InvalidState` if it has no usable share, or enough guardians support
   * another recovery
   */
  async requireSponsoring(): Promise<void> {
    requireStanding(this.#context, "a recovery", GUARDIAN);
    const { ledger, device, keys, recoveries, time } = this.#context;
    const { threshold } = (await this.#shareToRecover()).publicPackage;
    for (const attempt of recoveries.sessions.open(time.epoch())) {
      if (attempt.leader === device.id || recoveries.isCommitted(attempt)) continue;
      const supporters = remainingGuardians(this.#context, attempt).filter(
        (id) =>
          id !== device.id &&
          guardiansOf(ledger).includes(id) &&
          hasApproved(ledger, attempt.id, id),
      );
      if (supporters.length < threshold) continue;
      throw keys.stateError(
        `${supporters.join(", ")} support a recovery that ${attempt.leader} has started`,
        `Let it finish. To replace it, call cancelRecovery on ${attempt.leader}, or else on the other supporters`,
      );
    }
  }

  /** Opens the recovery session, and returns its run and its description. */
  async #start({
    signal,
    ...recovery
  }: NewRecovery): Promise<readonly [SessionRun<unknown>, RecoveryAttempt]> {
    const { ledger, agent, device, time } = this.#context;
    await this.requireCurrent(recovery.remove, signal);
    const share = await this.#shareToRecover();
    let id = "";
    const inputs = await this.#recoveries.inputs(share, () => id);
    const plan = planRecovery(device.id, {
      ...recovery,
      ledger,
      shared: share.publicPackage,
      cooldown: inputs.cooldown,
    });
    const expires = time.epoch() + plan.params.cooldown + 2 * WEEK;
    const run = agent.start(recoveryProtocol, {
      ...plan,
      inputs,
      expires,
      untilExpiry: true,
      sleepsSince: () => enterCooldown(this.#context, attempt),
      ...present({ signal }),
    });
    id = run.session.id;
    const attempt: RecoveryAttempt = {
      ...run.session,
      params: plan.params,
      leader: device.id,
      caller: undefined,
    };
    await this.#recoveries.outcomes.markAdmitted(id);
    return [run, attempt];
  }

  /**
   * Requires that enough guardians and all surviving devices run version 0.5 or later. An older
   * survivor might not follow the recovery, and the account would then split.
   * @param lost the devices that the recovery removes; by default, all
   * @throws ProtocolError `Outdated`
   */
  async requireCurrent(
    lost: readonly string[] | undefined,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    const context = this.#context;
    const { publicPackage } = await this.#shareToRecover();
    const { members } = withoutFormer(context.ledger, publicPackage);
    const guardians = { devices: members, count: publicPackage.threshold };
    await requireCurrent(context, "the recovery", [guardians], signal);
    const devices = voterIds(context).filter((id) => lost?.includes(id) === false);
    const subject = "each device that the recovery does not name as lost";
    await requireCurrent(context, subject, [{ devices, count: devices.length }], signal);
  }

  /**
   * Starts a recovery as its sponsor. Resolves once the recovery is committed and `onRoster` has
   * been given the new roster. Rejects if it is vetoed, refused or expires.
   */
  async recover(recovery: NewRecovery): Promise<void> {
    requireStanding(this.#context, "a recovery", GUARDIAN);
    const { time, recoveries, reconciler, signal: closing } = this.#context;
    const [run, attempt] = await this.#start(recovery).finally(() =>
      this.#recoveries.admission.end(),
    );
    const ended = this.#recoveries.supervise(run, attempt);
    try {
      await reconciler.until(() => ended.aborted || recoveries.isCommitted(attempt));
      await this.#recoveries.outcomes.follow(attempt);
    } catch (error) {
      // An application may close this device in `onRoster`.
      if (!closing.aborted) throw error;
    }
    if (recoveries.isCommitted(attempt)) return;
    await run.result.catch((error: unknown) => {
      throw time.epoch() >= (attempt.expires ?? Infinity) ? this.#expiredError(attempt) : error;
    });
  }

  /**
   * Withdraws from the uncommitted recoveries that this guardian supports, and waits until their
   * new devices have been dropped from its roster.
   */
  async cancel(): Promise<void> {
    const { ledger, agent, device, recoveries, reconciler, time, onRoster } = this.#context;
    if (!guardiansOf(ledger).includes(device.id)) return;
    const running = agent.playing.filter(({ session }) => {
      const attempt = recoveries.sessions.get(session.id);
      return attempt !== undefined && !recoveries.isCommitted(attempt);
    });
    for (const run of running) run.cancel("the recovery was withdrawn");
    await Promise.allSettled(running.map(({ result }) => result));
    const isAdmissionUndone = (): boolean => beforeAdmission(ledger) === undefined;
    await reconciler.until(isAdmissionUndone, { deadline: time.epoch() + CATCH_UP });
    // A crash between adding the new device to the roster and opening the session leaves no session
    // to cancel, so undo that addition here.
    const before = beforeAdmission(ledger);
    if (before !== undefined) onRoster?.(before);
    await reconciler.until(isAdmissionUndone, { deadline: time.epoch() + CATCH_UP });
    for (const attempt of recoveries.sessions.all())
      await this.#recoveries.outcomes.follow(attempt);
  }

  #expiredError(attempt: RecoveryAttempt): ProtocolError {
    const missing = awaitedIn(this.#context, attempt).filter((id) => id !== attempt.leader);
    return new ProtocolError({
      code: "Timeout",
      reason: "Expired",
      what: `the recovery expired while waiting for ${missing.join(", ") || "its participants"}`,
      todo: "Call recover again, and ask them to come online and answer",
      missing,
    });
  }
}
