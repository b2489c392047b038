/**
 * Refuses the members that are older than version 0.5, in the account's operations. Such a member
 * counts as offline (`onlineMembers`), so whatever the others can do without it goes on.
 */
import {
  UPGRADE_WAIT,
  isOutdated,
  outdatedAmong,
  outdatedError,
} from "../../../runtime/ledger/format-support.ts";
import { voterIds } from "./calls.ts";
import type { AccountContext } from "./context.ts";
import type { DueWork } from "./follow-up.ts";
import { idsOf, liveMembers } from "./sharing.ts";
import { ON_MEMBERS } from "./follow-up.ts";

/** A requirement that `count` of the `devices` take part. */
export interface Need {
  readonly devices: readonly string[];
  readonly count: number;
}

/**
 * Requires that each need can be met without an outdated member, and gives upgrades time to arrive.
 * @param subject the call's name in `status().pending` and in the error
 * @throws ProtocolError `Outdated`
 */
export async function requireCurrent(
  { ledger, reconciler, time, device }: AccountContext,
  subject: string,
  needs: readonly Need[],
  signal: AbortSignal | undefined,
): Promise<void> {
  const needed = (): readonly string[] => {
    const unmet = needs.filter(
      ({ devices, count }) => devices.length - outdatedAmong(ledger, devices).length < count,
    );
    return outdatedAmong(
      ledger,
      unmet.flatMap(({ devices }) => devices),
    );
  };
  if (needed().length === 0) return;
  const hide = reconciler.show(() => ({ kind: "call", subject, waitingFor: needed() }));
  const deadline = time.epoch() + UPGRADE_WAIT;
  if (!(await reconciler.until(() => needed().length === 0, { deadline, signal }).finally(hide)))
    throw outdatedError(subject, needed(), { device: device.id });
}

/** Like `requireCurrent`, for a quorum of these voters. */
export function requireVotes(
  context: AccountContext,
  subject: string,
  signal: AbortSignal | undefined,
  voters: readonly string[] = voterIds(context),
): Promise<void> {
  const { quorum } = context.ledger.state.constitution;
  return requireCurrent(context, subject, [{ devices: voters, count: quorum }], signal);
}

/**
 * Lists each outdated member in `status().pending`, and tells `onError` once of one that connects
 * and does not advertise an upgrade.
 */
export function reportOutdatedMembers(context: AccountContext): void {
  const { ledger, reconciler, time, device, connected, onError } = context;
  const reported = new Set<string>();
  const isOnline = (id: string): boolean => connected?.().includes(id) === true;
  const workFor = (id: string): DueWork => {
    const obstacle = outdatedError("every member of the account", [id], { device: device.id });
    const report = async (): Promise<void> => {
      const deadline = time.epoch() + UPGRADE_WAIT;
      if (await reconciler.until(() => !isOutdated(ledger, id) || !isOnline(id), { deadline }))
        return;
      reported.add(id);
      onError(obstacle);
    };
    const run = isOnline(id) && !reported.has(id) ? report : undefined;
    return { subject: id, waitingFor: [id], obstacle, run };
  };
  reconciler.add({
    kind: "upgrade",
    on: ON_MEMBERS,
    due: () =>
      outdatedAmong(ledger, idsOf(liveMembers(ledger)))
        .filter((id) => id !== device.id)
        .map(workFor),
  });
}
