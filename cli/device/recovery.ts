/**
 * The messages that the interactive device prints about an account recovery. In a recovery,
 * guardians give the account to a new device after a cooldown, in which the owner's devices can
 * veto. The *sponsor* is the guardian that started it, or the recovery kit whose words were used.
 */
import type { Home, HomeStatus } from "../../hosts/device/index.ts";
import type { RecoveryRequest } from "../../protocols/index.ts";
import { isKitId } from "../../runtime/account/kit.ts";
import { durationText } from "../output/duration.ts";

export const AFTER_THEFT = "type replace <key> for each key";

const UNITS: Readonly<Record<string, string>> = { d: "day", h: "hour", m: "minute", s: "second" };

/** Formats a number of seconds like `1 day 12 hours`. */
export function durationInWords(seconds: number): string {
  return durationText(seconds).replaceAll(
    /(\d+)([dhms])/g,
    (_, count: string, unit: string) => `${count} ${UNITS[unit]}${count === "1" ? "" : "s"}`,
  );
}

/**
 * Words the request to approve a recovery. Guardians and new devices get a `code` to compare. The
 * owner's existing devices get none, and their "no" is a veto.
 */
export function recoveryQuestion({
  sponsor,
  add,
  remove,
  code,
  cooldown,
}: RecoveryRequest): string {
  const gives = `${sponsor} gives the account to ${add.join(", ")}`;
  const wait = `The cooldown is ${durationInWords(cooldown)}`;
  return code === undefined
    ? `${gives}, and removes ${remove.join(", ")}. ${wait}, during which no is a veto. Is that right?`
    : `${gives}. ${wait}. Do the new device and all guardians show ${code}?`;
}

/** Words the request to follow a recovery by a kit. Only a kit with a cooldown can be vetoed. */
export function kitRecoveryQuestion({ sponsor, add, remove, cooldown }: RecoveryRequest): string {
  const removal = remove.length === 0 ? "" : `, and to remove ${remove.join(", ")}`;
  const refusal =
    cooldown === 0
      ? "There is no veto: after no, this device stays out of the recovered account"
      : `The cooldown is ${durationInWords(cooldown)}, during which no is a veto`;
  return `The words of the recovery kit ${sponsor} were used to give the account to ${add.join(", ")}${removal}. Whoever entered them can read every key and document. ${refusal}. Was it the owner?`;
}

/** Describes the effect of declining a recovery, which depends on this device's part in it. */
export function declinedLine(
  { id: ownId }: Home,
  { sponsor, add, code, isByKit, cooldown }: RecoveryRequest,
  { recoveries }: HomeStatus,
): string {
  if (isByKit)
    return cooldown === 0
      ? "This device stays out of the recovered account. If the words were stolen, treat every key and document as stolen too. If not, reopen it and answer yes."
      : `This device refuses the recovery. If the words were stolen, type revoke-kit ${sponsor}, and then ${AFTER_THEFT}.`;
  const state = recoveries.findLast(
    (one) => one.sponsor === sponsor && one.add.join() === add.join(),
  )?.state;
  if (state === "committed" || state === "adopted")
    return "You have declined, but the guardians have already committed this recovery. Contact them if it is wrong.";
  if (code === undefined)
    return "This device vetoes the recovery. Keep it open until status shows that the recovery has failed: after an earlier veto, that takes a quorum of your devices.";
  if (add.includes(ownId))
    return `This device has declined the account. For another attempt, ${sponsor} must type recover again.`;
  if (sponsor === ownId)
    return "You have declined this guardian's part. Type cancel-recovery to end the recovery for all, or recover to start again.";
  return `You have declined only this guardian's part: the others may still complete the recovery. For ${ownId} to take part, ${sponsor} must type recover again.`;
}

/** Returns a notice if this device was removed from the account. */
export function removedLine(
  { id: ownId, constitution }: Home,
  status: HomeStatus,
): string | undefined {
  const { standing, recoveries } = status;
  if (standing !== "removed") return undefined;
  const recovery = recoveries.find(
    ({ state, remove }) => state === "committed" && remove.includes(ownId),
  );
  if (recovery === undefined)
    return "This device was removed from the account. To use it, join again from a new folder under a new name.";
  const alarm = isKitId(constitution, recovery.sponsor)
    ? `someone else has the words of ${recovery.sponsor}, and with them every key`
    : "contact the guardians";
  return `This device was removed from the account by a recovery to ${recovery.add.join(", ")}. If you asked for that, join again from a new folder under a new name. If not, ${alarm}.`;
}

/** Returns true if this device started a recovery that is still in progress. */
export function isSponsoring(ownId: string, { recoveries }: HomeStatus): boolean {
  return recoveries.some(
    ({ sponsor, state }) => sponsor === ownId && (state === "open" || state === "committed"),
  );
}
