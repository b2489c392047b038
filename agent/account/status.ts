/** A summary of the account's keys, their recoverability and the work that is pending. */
import { present } from "../../dsl/present.ts";
import type { KeyContext } from "./key-change/context.ts";
import { holdersOf, isStranded } from "./key-change/targets.ts";
import type { Recoveries } from "./operations/recover.ts";
import type { Sharing } from "./options.ts";
import type { PendingWork } from "./reconcile.ts";
import { withoutFormer } from "./sharing.ts";
import { lacksShare } from "./missing-shares.ts";
import { pendingJoins } from "./pending-joins.ts";

/** `members` are the holders that still belong to the account. */
export interface KeyStatus extends Sharing {
  readonly keyset: string;
  /** Whether this device has a share. */
  readonly hasShare: boolean;
  /** The members that have lost their share, as after restoring a backup. Absent if there are none. */
  readonly missing?: readonly string[];
  /** Whether enough holders are left to use the key. */
  readonly usable: boolean;
  /** The guardians that hold a share of it. Absent if it was never entrusted. */
  readonly guardians?: Sharing;
  readonly recoverable: boolean;
}

export interface RecoveryStatus {
  readonly session: string;
  /** `committed`: the guardians have handed the account over, and this device has not followed. */
  readonly state: "open" | "committed" | "adopted" | "failed";
  readonly sponsor: string;
  readonly add: readonly string[];
  readonly remove: readonly string[];
  /** Empty during the cooldown and after the session. */
  readonly waitingFor: readonly string[];
}

export interface AccountStatus {
  readonly keys: readonly KeyStatus[];
  /** At least one key is entrusted, and the guardians can recover every entrusted key. */
  readonly recoverable: boolean;
  readonly recoveries: readonly RecoveryStatus[];
  readonly pending: readonly PendingWork[];
}

export async function statusOf(
  context: KeyContext,
  recoveries: Recoveries,
): Promise<AccountStatus> {
  const { ledger, reconciler, device } = context;
  const keys = await Promise.all(
    ledger.state.constitution.keys.map(({ keyset }) => keyStatus(context, keyset)),
  );
  const isMember = ledger.state.member(device.id) !== undefined;
  const pending = isMember ? [...(await reconciler.pending()), ...pendingJoins(context)] : [];
  const entrusted = keys.filter(
    ({ keyset, guardians }) =>
      guardians !== undefined ||
      pending.some(({ kind, subject }) => kind === "guardians" && subject === keyset),
  );
  const attempts = recoveryStatus(context, recoveries);
  // Guardians that have committed a recovery no longer serve the constitution that this device has.
  const hasGuardians = attempts.every(({ state }) => state !== "committed");
  const recoverable =
    hasGuardians && entrusted.length > 0 && entrusted.every((key) => key.recoverable);
  return { keys, recoverable, recoveries: attempts, pending };
}

async function keyStatus(context: KeyContext, keyset: string): Promise<KeyStatus> {
  const { keys, packages, ledger } = context;
  const share = await keys.present(keyset);
  const entrusted = packages.ofGuardians(keyset);
  const guardians = entrusted && {
    members: packages.isOfCurrentKey(entrusted) ? packages.holdersOf(entrusted) : [],
    threshold: entrusted.threshold,
  };
  const sharing = withoutFormer(ledger, share?.publicPackage ?? holdersOf(context, keyset));
  const missing = sharing.members.filter((id) => lacksShare(context, keyset, id));
  return {
    keyset,
    ...sharing,
    hasShare: share !== undefined,
    usable: !isStranded(context, keyset),
    ...present({ guardians, missing: missing.length > 0 ? missing : undefined }),
    recoverable: packages.recoverable(keyset) !== undefined,
  };
}

function recoveryStatus(
  { recoveries: log, time }: KeyContext,
  recoveries: Recoveries,
): readonly RecoveryStatus[] {
  return log.sessions.all().map((attempt) => {
    const { sponsor, add, remove } = log.request(attempt);
    const about = { session: attempt.id, sponsor, add, remove, waitingFor: [] };
    if (log.adopted(attempt) !== undefined) return { ...about, state: "adopted" };
    if (recoveries.outcomes.isAuthentic(attempt)) return { ...about, state: "committed" };
    if (!log.sessions.isOpen(attempt, time.epoch())) return { ...about, state: "failed" };
    return { ...about, state: "open", waitingFor: recoveries.waitingFor(attempt) };
  });
}
