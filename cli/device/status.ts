/**
 * The `aura device` commands that show the state of the account. Its members are the owner's
 * devices, its recovery kits, and *guardians*: friends' devices that can recover it. Each threshold
 * key has a name (`keyset`) and is split into shares. It is *entrusted* if guardians can recover it.
 */
import type { HomeStatus, Sharing } from "../../hosts/device/index.ts";
import { isRecoveryKit } from "../../runtime/index.ts";
import type { Member } from "../../runtime/index.ts";
import type { CommandContext, Commands } from "./command.ts";
import { durationInWords, removedLine } from "./recovery.ts";

export function statusCommands({ home, print }: CommandContext): Commands {
  return {
    status: {
      usage: "",
      summary: "show members, keys, kits, recoverability and pending work",
      run: async () => {
        const status = await home.status();
        const removed = removedLine(home, status);
        if (removed !== undefined) print(`${removed} The status below is the last that it knows.`);
        for (const line of statusLines(status)) print(line);
      },
    },
    devices: {
      usage: "",
      summary: "list the members",
      run: () => {
        for (const member of home.constitution.members) {
          const { id, kind } = member;
          const state =
            id === home.id
              ? "this device"
              : home.network.connected.includes(id)
                ? "online"
                : "offline";
          const about = `${state}${kind === "guardian" ? ", a guardian" : ""}`;
          print(`  ${id.padEnd(15)} ${isRecoveryKit(member) ? "a recovery kit" : about}`);
        }
      },
    },
  };
}

export function kindInWords(member: Member): string {
  return isRecoveryKit(member) ? "recovery kit" : member.kind;
}

export function thresholdText({ threshold, members }: Sharing): string {
  return `any ${threshold} of ${members.join(", ") || "nobody"}`;
}

/**
 * Describes a device that is reported lost, and whether the two remaining devices have confirmed
 * its removal.
 */
export function lossLine({ lost, survivors, confirmed }: HomeStatus["losses"][number]): string {
  const both = survivors.join(" and ");
  return confirmed
    ? `${both} have removed ${lost} as lost. Guardians follow after a delay.`
    : `${lost} is reported lost. Both ${both} must confirm it.`;
}

/** Rewrites "N epochs" in a message as a duration. In `aura device`, an epoch is one second. */
function withoutEpochs(text: string): string {
  return text.replaceAll(/\b(\d+) epochs\b/g, (_, count: string) => durationInWords(Number(count)));
}

/**
 * Explains why a threshold key cannot be used: it is still being reshared or restored, or too few
 * shares are left.
 */
function whyUnusable(keyset: string, { pending }: HomeStatus): string {
  const work = pending.filter(
    ({ kind, subject }) => subject === keyset && (kind === "reshare" || kind === "restore"),
  );
  if (work.length === 0) return "too few shares left";
  const awaited = [...new Set(work.flatMap(({ waitingFor }) => waitingFor))].join(", ");
  return `not usable yet: ${awaited === "" ? "keep the devices open" : `open ${awaited}`} to finish resharing it`;
}

function statusLines(status: HomeStatus): readonly string[] {
  const waiting = (ids: readonly string[]): string =>
    ids.length === 0 ? "" : `, waiting for ${ids.join(", ")}`;
  return [
    `Relay: ${status.relay}. Quorum: ${status.quorum}. Recoverable: ${status.recoverable ? "yes" : "no"}.`,
    ...(status.restoring === undefined
      ? []
      : [`Read-only after a restore, waiting for: ${status.restoring}`]),
    ...status.members.map(
      ({ id, kind, online, format }) =>
        `  ${id.padEnd(15)} ${kind}, ${online ? "online" : "offline"}, format ${format}`,
    ),
    ...status.keys.map((key) =>
      [
        `Key ${key.keyset}: ${thresholdText(key)}`,
        key.guardians === undefined
          ? "not entrusted"
          : `guardians: ${thresholdText(key.guardians)}`,
        ...(key.hasShare ? [] : ["no share on this device"]),
        ...(key.loweredFrom === undefined ? [] : [`threshold lowered from ${key.loweredFrom}`]),
        ...(key.exposed ? ["removed devices can rebuild it, so replace it after a theft"] : []),
        ...(key.missing === undefined ? [] : [`share lost on ${key.missing.join(", ")}`]),
        ...(key.usable ? [] : [whyUnusable(key.keyset, status)]),
      ].join("; "),
    ),
    ...(status.escrow === undefined ? [] : [`Data: guardians: ${thresholdText(status.escrow)}`]),
    ...status.kits.map(
      ({ id, recoverable, cooldown }) =>
        `Recovery kit ${id}: ${recoverable ? "recovers everything" : "does not recover everything now"}${cooldown === undefined ? "" : `; cooldown of ${durationInWords(cooldown)}`}`,
    ),
    ...status.guardians.flatMap(({ id, behindSince }) =>
      behindSince === undefined
        ? []
        : `Guardian ${id} must come online: it has been behind since ${new Date(behindSince * 1000).toISOString().slice(0, 10)}`,
    ),
    ...status.pending.map(({ kind, subject, waitingFor, error }) =>
      `Pending: ${kind} ${subject}${waiting(waitingFor)}. ${error ?? ""}`.trim(),
    ),
    ...status.recoveries.flatMap(({ add, state, waitingFor, cooldownEndsAt, refusals = [] }) => [
      `Recovery to ${add.join(", ")}: ${state}${cooldownEndsAt !== undefined && waitingFor.length === 0 ? `, in its cooldown until ${new Date(cooldownEndsAt * 1000).toUTCString()}` : waiting(waitingFor)}`,
      ...refusals.map(({ guardian, why }) => `  ${guardian}: ${withoutEpochs(why)}`),
    ]),
    ...status.losses.map(lossLine),
    ...status.forks.map(
      ({ rival, voters }) => `Fork at height ${rival.height}, voted for by ${voters.join(", ")}`,
    ),
  ];
}
