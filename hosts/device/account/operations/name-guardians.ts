/** Implements `entrust` without a key: a quorum votes the guardians and their threshold into the constitution. */
import {
  UPGRADE_WAIT,
  releaseOf,
  requireRelease,
} from "../../../../runtime/ledger/format-support.ts";
import { anySignal } from "../../../../runtime/time/signals.ts";
import { voterIds } from "../calls.ts";
import { onlineMembers } from "../context.ts";
import { ROUND_TRIP, WEEK } from "../key-change/context.ts";
import type { KeyContext } from "../key-change/context.ts";
import { unavailableError } from "../key-change/planning.ts";
import { blockers } from "../key-change/quorums.ts";
import type { KeyChangeOptions, Sharing } from "../options.ts";
import { closedError, whileMember } from "../refusal.ts";
import { SPLITS_DATA_KEYS } from "../secrets/escrow-sharing.ts";
import { idsOf, isSameSharing, liveMembers, requireSharing } from "../sharing.ts";

const SUBJECT = "entrusting the account's data";

export async function nameGuardians(
  context: KeyContext,
  { members, threshold, signal, pace = 1 }: Sharing & KeyChangeOptions,
): Promise<void> {
  const { ledger, keeper, time, device, callsEnded } = context;
  const guardians = { members: members.toSorted(), threshold };
  requireSharing(ledger, guardians, "guardian");
  if (isSameSharing(guardians, ledger.state.constitution.guardians)) return;
  await whileMember(context, SUBJECT, signal, async (stop) => {
    // An earlier release could not read the constitution.
    const outdated = (): readonly string[] =>
      idsOf(liveMembers(ledger)).filter((id) => releaseOf(ledger, id) < SPLITS_DATA_KEYS);
    const old = await stillMissing(context, outdated, UPGRADE_WAIT, stop);
    requireRelease(ledger, old, SPLITS_DATA_KEYS, SUBJECT, { device: device.id });
    const absent = await stillMissing(
      context,
      () => offlineVoters(context),
      ROUND_TRIP * pace,
      stop,
    );
    if (absent.length > 0)
      throw unavailableError(context, "Timeout", `${SUBJECT} needs a quorum online`, absent);
    const options = { signal: anySignal([stop, callsEnded]), expires: time.epoch() + WEEK };
    await keeper.change({ guardians }, options).catch((error: unknown) => {
      throw callsEnded.aborted ? closedError(context, SUBJECT) : error;
    });
  });
}

/** Returns none if the online voters form a quorum. */
function offlineVoters(context: KeyContext): readonly string[] {
  const { quorum: count } = context.ledger.state.constitution;
  const online = onlineMembers(context);
  return blockers([{ duty: "votes", devices: voterIds(context), count }], (id) =>
    online.includes(id),
  );
}

async function stillMissing(
  { reconciler, time }: KeyContext,
  missing: () => readonly string[],
  epochs: number,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const hide = reconciler.show(() => ({ kind: "call", subject: SUBJECT, waitingFor: missing() }));
  const wait = { deadline: time.epoch() + epochs, signal };
  await reconciler.until(() => missing().length === 0, wait).finally(hide);
  return missing();
}
