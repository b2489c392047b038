/** Commands that show the state of the account. */
import type { HomeStatus, Sharing } from "../../hosts/device/index.ts";
import type { CommandContext, Commands } from "./command.ts";

export function statusCommands({ home, print }: CommandContext): Commands {
  return {
    status: {
      usage: "",
      summary: "show members, keys, recoverability and pending work",
      run: async () => {
        for (const line of statusLines(await home.status())) print(line);
      },
    },
    devices: {
      usage: "",
      summary: "list the members",
      run: () => {
        for (const { id, kind } of home.constitution.members) {
          const state =
            id === home.id ? "this one" : home.network.connected.includes(id) ? "there" : "away";
          print(`  ${id.padEnd(15)} ${state}${kind === "guardian" ? ", a guardian" : ""}`);
        }
      },
    },
  };
}

export function anyOf({ threshold, members }: Sharing): string {
  return `any ${threshold} of ${members.join(", ") || "nobody"}`;
}

export function lossLine({ lost, survivors, confirmed }: HomeStatus["losses"][number]): string {
  const both = survivors.join(" and ");
  return confirmed
    ? `${both} have removed ${lost} as lost. Guardians follow after a delay.`
    : `${lost} is reported lost. Both ${both} must confirm it.`;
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
        `Key ${key.keyset}: ${anyOf(key)}`,
        key.guardians === undefined ? "not entrusted" : `guardians: ${anyOf(key.guardians)}`,
        ...(key.hasShare ? [] : ["no share on this device"]),
        ...(key.loweredFrom === undefined ? [] : [`threshold lowered from ${key.loweredFrom}`]),
        ...(key.missing === undefined ? [] : [`share lost on ${key.missing.join(", ")}`]),
        ...(key.usable ? [] : ["too few shares left"]),
      ].join("; "),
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
      ...refusals.map(({ guardian, why }) => `  ${guardian}: ${why}`),
    ]),
    ...status.losses.map(lossLine),
    ...status.forks.map(
      ({ rival, voters }) => `Fork at height ${rival.height}, voted for by ${voters.join(", ")}`,
    ),
  ];
}
