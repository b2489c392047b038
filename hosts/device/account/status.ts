/**
 * Builds an account's status: its threshold keys, whether they can be recovered, and the pending
 * work. A key is *entrusted* once guardians hold shares of it. To recover it they also need the
 * *recovery set*, the account's membership and records, whose receipt each guardian acknowledges.
 */
import { present } from "../../../dsl/support/defined-fields.ts";
import { abortedStep } from "../../../runtime/event/record.ts";
import { membersOf } from "../../../runtime/event/session.ts";
import type { KeyContext } from "./key-change/context.ts";
import { holdersOf, isLost, isStranded } from "./key-change/targets.ts";
import type { Sharing } from "./options.ts";
import { pendingRecoveryStart } from "./recovery/admission.ts";
import { awaitedIn, cooldownEnd, isVetoed, refusalsOf } from "./recovery/progress.ts";
import type { RecoveryAttempt } from "./recovery-log.ts";
import type { PendingWork } from "./follow-up.ts";
import { abortedBy } from "./session-log.ts";
import { guardiansOf, withoutFormer } from "./sharing.ts";
import { lacksShare } from "./key-change/missing-shares.ts";
import { loweredFrom } from "./lowered-threshold.ts";
import type { Rewrap } from "./operations/rewrap.ts";
import { pendingProposals, pendingSessions } from "./pending-calls.ts";
import type { Entrusting } from "./operations/entrust.ts";
import { voterIds } from "./calls.ts";
import { separatedSince, switchesOf } from "./recovery-set/relay-switches.ts";
import type { Standing } from "./standing.ts";
import type { KitStatus, KitsReport } from "./kit-services.ts";
import { kitWithKeysOr } from "./advice.ts";
import { exposedKeysets } from "./exposed-keys.ts";
import { escrowSharing } from "./secrets/escrow-sharing.ts";

/** The state of one threshold key. `members` are the holders that still belong to the account. @tier advanced */
export interface KeyStatus extends Sharing {
  /** The key's name, such as `dkd` or `sig`. */
  readonly keyset: string;
  /** Whether this device has a share of the key. */
  readonly hasShare: boolean;
  /** The members that have lost their share, as after restoring a backup. Absent if there are none. */
  readonly missing?: readonly string[];
  /** The threshold before a removal or a recovery forced it down. A `reshare` with a `threshold` restores or accepts it. */
  readonly loweredFrom?: number;
  /** Present if removed devices hold enough shares to rebuild the key. If they may be in a thief's hands, call `replaceKey`. */
  readonly exposed?: true;
  /** Whether enough holders are left to use the key. */
  readonly usable: boolean;
  /**
   * The guardians that hold a share of the key, and their threshold. Absent if the key was never
   * entrusted.
   */
  readonly guardians?: Sharing;
  /**
   * Whether a kit's words would bring the key back, or a threshold of its guardians hold their share
   * and have acknowledged the current recovery set.
   */
  readonly recoverable: boolean;
}

interface GuardianStatus {
  /** The guardian's device id. */
  readonly id: string;
  /**
   * The epoch since which the guardian has needed to come online, to acknowledge a change or to get
   * a share. Absent if it is up to date.
   */
  readonly behindSince?: number;
}

/** The state of one recovery attempt. @tier advanced */
export interface RecoveryStatus {
  /** The id of the recovery's session. */
  readonly session: string;
  /**
   * `committed` means that the guardians have handed the account over, and this device has not adopted the result yet.
   * A veto makes an attempt `failed` once the relay has it, unless it comes too late or needs more devices.
   */
  readonly state: "open" | "committed" | "adopted" | "failed";
  /** Id of the guardian or kit that started the recovery. */
  readonly sponsor: string;
  /** Ids of the new devices. */
  readonly add: readonly string[];
  /** Ids of the devices reported as lost. */
  readonly remove: readonly string[];
  /**
   * Ids of the members whose next step the recovery needs. Empty during the cooldown and after the
   * session.
   */
  readonly waitingFor: readonly string[];
  /**
   * The epoch at which the cooldown ends and the guardians must come online again. Present in an
   * open attempt that enough guardians have approved.
   */
  readonly cooldownEndsAt?: number;
  /** The guardians that have refused or left an open attempt, each with its reason in words. Absent if there are none. */
  readonly refusals?: readonly { readonly guardian: string; readonly why: string }[];
  /** The devices whose veto has not ended an open attempt. Absent if there are none. */
  readonly vetoedBy?: readonly string[];
}

/** The state of the account's keys, guardians and pending work, as far as this device knows. @tier advanced */
export interface AccountStatus {
  /**
   * Where this device stands, which decides the calls that it can make: `voter` in normal use, or `guardian`,
   * `awaiting-recovery`, `restoring`, `left-behind`, `removed` or `closed`.
   */
  readonly standing: Standing;
  /** The account's threshold keys. */
  readonly keys: readonly KeyStatus[];
  /**
   * True if one of the `kits` is recoverable. Also true if, after `entrust`, the guardians can
   * recover the account, every entrusted key and all encrypted data.
   */
  readonly recoverable: boolean;
  /**
   * The guardians that get pieces of the data keys, and how many of them can open the data. Absent until `entrust`.
   * If it has fewer members than its threshold, call `entrust` again, with `[]` if you named them so.
   */
  readonly escrow?: Sharing;
  /** The guardians, and whether each has to come online. */
  readonly guardians: readonly GuardianStatus[];
  /** The recovery kits that have not been revoked. */
  readonly kits: readonly KitStatus[];
  /** The recovery attempts that this device knows of, oldest first. */
  readonly recoveries: readonly RecoveryStatus[];
  /** Unfinished follow-up work and waiting calls, each with the members that it waits for. */
  readonly pending: readonly PendingWork[];
}

export async function statusOf(
  context: KeyContext,
  rewrap: Rewrap,
  entrusting: Entrusting,
): Promise<AccountStatus> {
  const { ledger, recoverySet } = context;
  const keys = await Promise.all(
    ledger.state.constitution.keys.map(({ keyset }) => keyStatus(context, keyset)),
  );
  const report = await context.kits.report();
  // `Rewrap` reports a damaged file.
  await rewrap.keys.all().catch(() => undefined);
  const isMember = context.standing().membership !== "removed";
  const attempts = recoveryStatus(context);
  const pending = await pendingOf(context, keys, attempts, report);
  const entrusted = keys.filter(
    ({ keyset, guardians }) =>
      guardians !== undefined ||
      pending.some(({ kind, subject }) => kind === "guardians" && subject === keyset),
  );
  // Guardians that have committed a recovery have moved to its constitution, so they cannot recover
  // the one that this device has.
  const guardiansShareMembership = attempts.every(({ state }) => state !== "committed");
  const isUpToDate =
    isMember &&
    guardiansShareMembership &&
    voterIds(context).every((id) => separatedSince(context, id) === undefined);
  const kits = report.kits.map((kit) => ({ ...kit, recoverable: isUpToDate && kit.recoverable }));
  const recoverable =
    kits.some((kit) => kit.recoverable) ||
    (isUpToDate &&
      (entrusted.length > 0 || recoverySet.isAcknowledgedByNamed()) &&
      entrusted.every((key) => key.recoverable) &&
      rewrap.escrow.isComplete());
  const guardians = guardiansOf(ledger).map((id) => ({
    id,
    ...present({
      behindSince:
        recoverySet.behindSince(id) ?? entrusting.neededSince(id) ?? rewrap.escrow.neededSince(id),
    }),
  }));
  return {
    standing: context.standing().name,
    keys: keys.map((key) => ({
      ...key,
      recoverable: key.recoverable || (isUpToDate && report.keysets.includes(key.keyset)),
    })),
    recoverable,
    ...present({ escrow: escrowSharing(context) }),
    guardians,
    kits,
    recoveries: attempts,
    pending,
  };
}

/** A removed device has no work left, except its own calls and the delivery of a veto. */
async function pendingOf(
  context: KeyContext,
  keys: readonly KeyStatus[],
  attempts: readonly RecoveryStatus[],
  report: KitsReport,
): Promise<readonly PendingWork[]> {
  const { reconciler } = context;
  const open = attempts.filter(({ state }) => state === "open");
  return context.standing().membership !== "removed"
    ? [
        ...(await reconciler.pending()),
        ...keys
          .filter(({ keyset }) => isLost(context, keyset))
          .map((key) => lostKeyWork(context, key)),
        ...report.pending,
        ...pendingProposals(context),
        ...pendingSessions(context),
        ...pendingRecoveryStart(context),
        ...open.map((attempt) => pendingRecovery(context, attempt)),
      ]
    : [
        ...reconciler.shown(),
        ...pendingSessions(context),
        ...open
          .map((attempt) => pendingRecovery(context, attempt))
          .filter(({ error }) => error !== undefined),
      ];
}

function lostKeyWork(context: KeyContext, { keyset }: KeyStatus): PendingWork {
  const error = `The new ${keyset} key was lost before it reached the guardians. ${kitWithKeysOr(context, [keyset], "Call replaceKey on a device")}`;
  return { kind: "lost-key", subject: keyset, waitingFor: [], error };
}

async function keyStatus(context: KeyContext, keyset: string): Promise<KeyStatus> {
  const { keys, packages, ledger, recoverySet } = context;
  const share = await keys.currentShare(keyset);
  const entrusted = packages.ofGuardians(keyset);
  const guardians = entrusted && {
    members: packages.isOfCurrentKey(entrusted) ? packages.holdersOf(entrusted) : [],
    threshold: entrusted.threshold,
  };
  const sharing = withoutFormer(ledger, share?.publicPackage ?? holdersOf(context, keyset));
  const missing = sharing.members.filter((id) => lacksShare(context, keyset, id));
  const held = packages.recoverable(keyset);
  return {
    keyset,
    ...sharing,
    hasShare: share !== undefined,
    usable: !isStranded(context, keyset),
    ...present({ guardians, missing: missing.length > 0 ? missing : undefined }),
    ...present({ loweredFrom: loweredFrom(context, keyset) }),
    ...(exposedKeysets(context).includes(keyset) && { exposed: true }),
    recoverable: held !== undefined && recoverySet.isAcknowledgedFor(held),
  };
}

function recoveryStatus(context: KeyContext): readonly RecoveryStatus[] {
  const { recoveries: log, ledger, time } = context;
  return log.chronological().map((attempt) => {
    const { sponsor, add, remove } = log.request(attempt);
    const summary = { session: attempt.id, sponsor, add, remove, waitingFor: [] };
    if (log.adopted(attempt) !== undefined) return { ...summary, state: "adopted" };
    if (log.isAuthentic(attempt)) return { ...summary, state: "committed" };
    // A kit cannot withdraw its attempt from a channel that the account has left.
    const isOvertaken =
      log.isByKit(attempt) && (log.hasRival(attempt) || ledger.state.member(sponsor) === undefined);
    if (isOvertaken || !log.sessions.isOpen(attempt, time.epoch()))
      return { ...summary, state: "failed" };
    const vetoedBy = abortedBy(ledger, attempt, "owner");
    // The session stays open until the guardian that started it returns, which can take days.
    const isEnded =
      abortedBy(ledger, attempt, "seeker").length > 0 || isVetoFinal(context, attempt);
    const isInTime = log.dealersOf(attempt).length < attempt.params.threshold;
    if (isEnded && isInTime && vetoObstacle(context, summary) === undefined)
      return { ...summary, state: "failed" };
    const refusals = refusalsOf(ledger, attempt);
    return {
      ...summary,
      state: "open",
      waitingFor: awaitedIn(context, attempt),
      ...present({ cooldownEndsAt: cooldownEnd(context, attempt) }),
      ...(refusals.length > 0 && { refusals }),
      ...(vetoedBy.length > 0 && { vetoedBy }),
    };
  });
}

/**
 * Returns true if a veto has ended the attempt for this device. The guardians and the new device go
 * on until enough guardians have approved, since only then does a thief's veto count against it.
 */
function isVetoFinal({ ledger, device }: KeyContext, attempt: RecoveryAttempt): boolean {
  if (!membersOf(attempt.participants, "owner").includes(device.id))
    return isVetoed(ledger, attempt);
  return abortedBy(ledger, attempt, "owner").length >= attempt.params.vetoes;
}

function pendingRecovery(context: KeyContext, attempt: RecoveryStatus): PendingWork {
  const work = { kind: "recovery", subject: attempt.session, waitingFor: attempt.waitingFor };
  return { ...work, ...present({ error: vetoObstacle(context, attempt) }) };
}

/** Returns why this device's veto may not be at the relay that the attempt's sponsor reads, if it has vetoed. */
function vetoObstacle(
  context: KeyContext,
  { session, sponsor }: Pick<RecoveryStatus, "session" | "sponsor">,
): string | undefined {
  const { ledger, device, home, recoverySet } = context;
  const vetoes = ledger.events({ session, step: abortedStep("owner"), authors: [device.id] });
  if (vetoes.length === 0) return undefined;
  if (vetoes.some(({ hash }) => home.isUnsent(hash)))
    return "This device's veto has not reached the guardians' relay. Keep it open, and connect it to that relay";
  // A guardian can acknowledge this device's change of relay only after following it.
  const isApart =
    separatedSince(context, sponsor) !== undefined ||
    (!recoverySet.hasAcknowledged(sponsor) &&
      switchesOf(ledger, device.id).some(
        ({ epoch }) => epoch >= recoverySet.lastAcknowledgedAt(sponsor),
      ));
  return isApart
    ? `This device has changed relays, so ${sponsor} may not get its veto. Open it at the guardians' relay, and bring ${sponsor} online to confirm the veto`
    : undefined;
}
