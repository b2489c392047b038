/** Follows a recovery's outcome: adopts its constitution, rolls back after a failure, or tells the owner. */
import { ProtocolError } from "../../../../dsl/index.ts";
import { memberNumber } from "../../../../protocols/shared-key.ts";
import { endorse, endorsements } from "../../../../runtime/membership/endorsement.ts";
import { equalBytes } from "../../../../runtime/crypto/hash.ts";
import { membersOf, rolesPlayedBy } from "../../../../runtime/event/session.ts";
import { changedBack } from "../../../../runtime/index.ts";
import type { AccountRoster, Constitution } from "../../../../runtime/index.ts";
import { openedStep } from "../../../../runtime/event/record.ts";
import { writeOpening } from "../../../../runtime/session/send/write.ts";
import { onClose } from "../context.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { DueWork } from "../reconcile.ts";
import { beforeAdopting } from "../recovery-set/lost-history.ts";
import { abortedBy, authorsOf } from "../session-log.ts";
import { guardiansOf, idsOf, isSameSet } from "../sharing.ts";
import type { Attempt } from "../recovery-log.ts";
import { confirmRecovery } from "./release.ts";

/** Epochs for a committed session to write its end records before the roster changes under it. */
const WIND_DOWN = 3;

const REJOIN = "join again from a new folder under a new name";
const DIVERGED = "this device cannot follow, because the account has changed here meanwhile";
/** Why a member does not follow, and the remedy. A device that stays a voter blocks invitations, so it cannot just rejoin. */
const LEFT_OUT = {
  removed: ["this device was removed from it", REJOIN],
  refused: [
    "this device has not agreed, and no longer belongs to the same account",
    "restart the application and approve the recovery in policy.recovery.isWanted: until then, a lost device can read what this one writes",
  ],
  diverged: [
    DIVERGED,
    `export this device's documents, have one of those guardians call recover with it as lost, and ${REJOIN}`,
  ],
  guardianDiverged: [DIVERGED, REJOIN],
} as const;

export class RecoveryOutcomes {
  readonly #context: KeyContext;
  /** By session, the outcome that the application has been given. */
  readonly #outcomes = new Map<string, "adopted" | "rolledBack" | keyof typeof LEFT_OUT>();

  constructor(context: KeyContext) {
    this.#context = context;
    const { ledger, reconciler, signal, hooks } = context;
    hooks.isReplaced = () => this.#replacement() !== undefined;
    onClose(
      signal,
      ledger.subscribe(() => reconciler.wake(), { session: endorsements.session }),
    );
    reconciler.add({
      kind: "record",
      due: () => this.#due(async (attempt) => this.#opening(attempt) ?? this.#endorsement(attempt)),
    });
    reconciler.add({
      kind: "recovery",
      due: () => this.#due((attempt) => this.#nextStep(attempt)),
    });
  }

  /** Notes that this guardian admits the new devices for this session. Only that session's failure undoes it. */
  async markAdmitted(session: string): Promise<void> {
    await this.#context.device.erasable.save(`admitted-${session}`, Uint8Array.of(1));
  }

  /** Whether this guardian's roster still rests on another attempt. */
  async isAdmittedForOther({ id }: Attempt): Promise<boolean> {
    const { recoveries, device } = this.#context;
    for (const other of recoveries.sessions.all()) {
      if (other.id === id || this.#admittedOn(other) === undefined) continue;
      if ((await device.erasable.load(`admitted-${other.id}`)) !== undefined) return true;
    }
    return false;
  }

  /** Takes the step that is due without waiting for the reconciler. */
  async follow(attempt: Attempt): Promise<void> {
    await (
      await this.#nextStep(attempt)
    )?.();
  }

  /** Whether enough of the account's present guardians have committed the recovery, with every voter invited to veto. */
  isAuthentic(attempt: Attempt): boolean {
    const { recoveries, packages, ledger } = this.#context;
    if (!recoveries.isCommitted(attempt)) return false;
    const shared = packages.ofGuardians(recoveries.keysetOf(attempt) ?? "");
    if (shared === undefined) return false;
    // The package may have been refreshed since. The dealers must then be enough for the current one.
    const { packageHash } = attempt.params;
    if (!equalBytes(shared.hash, packageHash) && !packages.isReplaced(packageHash)) return false;
    const dealers = recoveries
      .dealersOf(attempt)
      .filter((id) => shared.members.includes(id) && guardiansOf(ledger).includes(id));
    return dealers.length >= shared.threshold;
  }

  /**
   * Whether a committed recovery is not adopted here, and this device can follow it or say why it does not. It can do
   * neither if it has missed an earlier change, such as a manual override.
   */
  hasUnadopted(): boolean {
    const { recoveries } = this.#context;
    const isUnderstood = (attempt: Attempt): boolean =>
      this.#admittedOn(attempt) !== undefined ||
      attempt.id === this.#replacement()?.id ||
      (this.isAuthentic(attempt) && this.#knownBase(attempt) !== undefined);
    return recoveries.sessions
      .all()
      .some(
        (one) =>
          recoveries.isCommitted(one) && recoveries.adopted(one) === undefined && isUnderstood(one),
      );
  }

  /** Set while a committed recovery has removed a device that is still a member here, unless this device's user has refused it. */
  unfollowedRemoval(): "pending" | "diverged" | undefined {
    const { recoveries, ledger } = this.#context;
    const attempt = recoveries.sessions
      .all()
      .find(
        (one) =>
          this.#outcomes.get(one.id) !== "refused" &&
          one.params.remove.some(({ device }) => ledger.state.member(device) !== undefined) &&
          this.isAuthentic(one) &&
          this.#endorsedBase(one) !== undefined,
      );
    return attempt && (this.#outcomes.get(attempt.id) === "diverged" ? "diverged" : "pending");
  }

  /**
   * A device that a recovery has removed keeps its old constitution, by which it could give out the same values and
   * tokens as the new devices.
   */
  requireNotReplaced(action: string): void {
    const { recoveries, device } = this.#context;
    const attempt = this.#replacement();
    if (attempt === undefined) return;
    const { add } = recoveries.request(attempt);
    throw new ProtocolError({
      code: "InvalidState",
      what: `this device cannot ${action}, because a recovery to ${add.join(", ")} has removed it`,
      todo: "Use one of the account's devices, or join again from a new folder under a new name",
      where: { device: device.id },
    });
  }

  /** The committed recovery that has removed this device. */
  #replacement(): Attempt | undefined {
    const { recoveries, device } = this.#context;
    return recoveries.sessions
      .all()
      .find(
        (one) =>
          one.params.remove.some((each) => each.device === device.id) && this.isAuthentic(one),
      );
  }

  async #due(stepOf: (attempt: Attempt) => Promise<DueWork["run"]>): Promise<readonly DueWork[]> {
    const work: DueWork[] = [];
    for (const attempt of this.#context.recoveries.sessions.all()) {
      const run = await stepOf(attempt);
      if (run !== undefined)
        work.push({ subject: attempt.id, waitingFor: [this.#context.device.id], run });
    }
    return work;
  }

  async #nextStep(attempt: Attempt): Promise<DueWork["run"]> {
    const { recoveries, device, ledger } = this.#context;
    if (this.#isSettled(attempt)) return undefined;
    if (!recoveries.isCommitted(attempt)) return this.#rollback(attempt);
    const { constitution } = ledger.state;
    const { add, remove } = attempt.params;
    if (
      add.some((one) =>
        idsOf([...constitution.voters, ...constitution.former]).includes(one.device),
      )
    )
      return undefined;
    const admittedOn = this.#admittedOn(attempt);
    if (admittedOn !== undefined && this.#hasTakenPart(attempt))
      return () => this.#adopt(attempt, admittedOn);
    if (!this.isAuthentic(attempt)) return undefined;
    if (remove.some((one) => one.device === device.id))
      return async () => this.#tell(attempt, "removed");
    const base = this.#knownBase(attempt);
    if (base === undefined) return undefined;
    const isGuardian = guardiansOf(ledger).includes(device.id);
    const wereAllAsked = isSameSet(
      membersOf(attempt.participants, "owner"),
      idsOf(constitution.voters),
    );
    if (!wereAllAsked || (!isGuardian && base.hash !== constitution.hash))
      return async () => this.#tell(attempt, isGuardian ? "guardianDiverged" : "diverged");
    return isGuardian ? () => this.#adopt(attempt, base) : () => this.#askSurvivor(attempt, base);
  }

  /** The base, while the admission of the attempt's new devices is this device's latest change. */
  #admittedOn(attempt: Attempt): Constitution | undefined {
    const base = this.#context.recoveries.baseOf(attempt);
    return base?.hash === this.#context.ledger.state.constitution.previous ? base : undefined;
  }

  /** A device that has dealt or received a share in the session has checked the package itself. */
  #hasTakenPart(attempt: Attempt): boolean {
    const { ledger, recoveries, device } = this.#context;
    return recoveries
      .resharingsOf(attempt)
      .flatMap(({ id }) => ledger.events({ session: id, authors: [device.id] }))
      .some(({ step }) => ["DistributeSubShare", "Acknowledge", "Finalize"].includes(step));
  }

  /** The constitution that the recovery changes. A format 1 recovery has no expiry and no endorsements. */
  #knownBase(attempt: Attempt): Constitution | undefined {
    const assumed = this.#admittedOn(attempt) ?? this.#context.ledger.state.constitution;
    return this.#endorsedBase(attempt) ?? (attempt.expires === undefined ? assumed : undefined);
  }

  #endorsedBase(attempt: Attempt): Constitution | undefined {
    const { ledger, recoveries } = this.#context;
    const witnesses = new Set([attempt.leader, ...recoveries.dealersOf(attempt)]);
    return endorsements
      .read(ledger)
      .filter(({ author, payload }) => payload.session === attempt.id && witnesses.has(author))
      .flatMap(({ payload }) => ledger.state.past(payload.base) ?? [])
      .toSorted((a, b) => b.height - a.height)[0];
  }

  async #askSurvivor(attempt: Attempt, base: Constitution): Promise<void> {
    const { recoveries, signal, ledger } = this.#context;
    const isWanted = await confirmRecovery(this.#context, attempt.id, recoveries.request(attempt), {
      signal,
    });
    if (!isWanted) this.#tell(attempt, "refused");
    else if (ledger.state.constitution.hash === base.hash) await this.#adopt(attempt, base);
  }

  async #adopt(attempt: Attempt, base: Constitution): Promise<void> {
    const { recoveries, reconciler, time } = this.#context;
    await (
      await this.#endorsement(attempt)
    )?.();
    await reconciler.until(() => !this.#isPlaying(attempt), { deadline: time.epoch() + WIND_DOWN });
    const roster = recoveries.rosterAfter(attempt, base);
    if (!this.#isSettled(attempt)) beforeAdopting(this.#context, roster.constitution);
    this.#move(attempt, "adopted", roster);
  }

  /** A guardian that has rolled back may still hear of the commit. */
  #isSettled({ id }: Attempt): boolean {
    return (this.#outcomes.get(id) ?? "rolledBack") !== "rolledBack";
  }

  #move(attempt: Attempt, outcome: "adopted" | "rolledBack", roster: AccountRoster): void {
    const isDone = this.#isSettled(attempt) || this.#outcomes.get(attempt.id) === outcome;
    if (isDone || this.#context.signal.aborted) return;
    this.#outcomes.set(attempt.id, outcome);
    this.#context.onRoster?.(roster);
  }

  #tell(attempt: Attempt, outcome: keyof typeof LEFT_OUT): void {
    const { recoveries, onError, device } = this.#context;
    const [consequence, remedy] = LEFT_OUT[outcome];
    this.#outcomes.set(attempt.id, outcome);
    const { add } = recoveries.request(attempt);
    onError(
      new ProtocolError({
        code: "NotAdmitted",
        what: `the guardians ${recoveries.dealersOf(attempt).join(", ")} have recovered the account to ${add.join(", ")}, and ${consequence}`,
        todo: `If you asked for that, ${remedy}. If not, contact the guardians: the entrusted keys are in other hands`,
        where: { device: device.id },
      }),
    );
  }

  async #rollback(attempt: Attempt): Promise<DueWork["run"]> {
    const { recoveries, ledger, device, time } = this.#context;
    const mark = `admitted-${attempt.id}`;
    const roles = rolesPlayedBy(attempt.participants, device.id);
    if (!roles.includes("guardian") || this.#isPlaying(attempt)) return undefined;
    const hasFailed =
      roles.every((role) => abortedBy(ledger, attempt, role).includes(device.id)) ||
      (!recoveries.sessions.isOpen(attempt, time.epoch()) &&
        ledger.state.session(attempt.id)?.status !== "Completed");
    if (!hasFailed || (await device.erasable.load(mark)) === undefined) return undefined;
    const before = this.#admittedOn(attempt) && changedBack(ledger.state.roster);
    if (before !== undefined)
      return this.#outcomes.has(attempt.id)
        ? undefined
        : async () => this.#move(attempt, "rolledBack", before);
    // The mark goes once the rollback is stored, so that a retry with the same device is not rolled back too.
    if (recoveries.baseOf(attempt) === undefined) await device.erasable.erase(mark);
    return undefined;
  }

  /** Version 0.3 follows a recovery only if a member that it knows has opened the resharing. */
  #opening(attempt: Attempt): DueWork["run"] {
    const { recoveries, ledger, device } = this.#context;
    const known = ["guardian", "owner"].flatMap((role) => membersOf(attempt.participants, role));
    if (!known.includes(device.id) || ledger.state.member(device.id) === undefined)
      return undefined;
    const session = recoveries
      .resharingsOf(attempt)
      .find(
        (child) =>
          authorsOf(ledger, child, "proposer", "Propose").length > 0 &&
          ledger.events({ session: child.id, step: openedStep, authors: known }).length === 0,
      );
    return session && (async () => writeOpening({ ...this.#context, session }));
  }

  /** Call it before this guardian deals. It may be closed right after that step, and not return for a year. */
  async endorse(attempt: Attempt): Promise<void> {
    const write = await this.#missingEndorsement(attempt);
    await write?.();
  }

  /** For a sponsor that has not dealt, or a guardian that dealt with an earlier version. */
  async #endorsement(attempt: Attempt): Promise<DueWork["run"]> {
    return this.#hasTakenPart(attempt) ? this.#missingEndorsement(attempt) : undefined;
  }

  async #missingEndorsement(attempt: Attempt): Promise<DueWork["run"]> {
    const { recoveries, ledger, device, shares } = this.#context;
    const isEndorsed = (): boolean =>
      endorsements
        .read(ledger)
        .some(({ author, payload }) => author === device.id && payload.session === attempt.id);
    if (!guardiansOf(ledger).includes(device.id) || isEndorsed()) return undefined;
    const base = recoveries.adopted(attempt)?.base ?? this.#admittedOn(attempt);
    const share = base && (await shares.of(attempt.params.packageHash));
    if (base === undefined || share === undefined) return undefined;
    return async () => {
      const { publicPackage, secret } = share;
      const claim = {
        session: attempt.id,
        base: base.hash,
        recovered: recoveries.rosterAfter(attempt, base).constitution.hash,
        commitments: publicPackage.commitments,
        number: memberNumber(publicPackage, device.id),
      };
      if (!isEndorsed()) endorsements.write(this.#context, endorse(claim, secret, device));
    };
  }

  #isPlaying({ id }: Attempt): boolean {
    return this.#context.agent.playing.some(({ session }) => session.id === id);
  }
}
