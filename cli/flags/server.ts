/**
 * The `--server` option, which checks a protocol as if `serve` hosted some of its roles. There, the
 * server's outcome alone decides whether side effects are kept or undone.
 */
import { Option } from "commander";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { Participants } from "../../dsl/model/role.ts";
import { participantsOf } from "../../runtime/simulator/trial.ts";
import type { Trial } from "../../runtime/simulator/trial.ts";
import { deviceNames } from "../../runtime/simulator/world/device.ts";
import { requireServable } from "../../runtime/verify/model-setting.ts";

export function serverOption(): Option {
  return new Option(
    "--server <roles>",
    "the roles that a server plays, comma-separated; its end decides what is undone",
  ).argParser((text) => text.split(",").map((role) => role.trim()));
}

/**
 * Returns the trial (simulation fixture) with its first device acting as a server that plays
 * exactly the given roles.
 */
export function served(trial: Trial, roles: readonly string[]): Trial {
  const [server = ""] = deviceNames(1);
  const begin: Trial["begin"] = async (setting) => {
    const begun = await trial.begin?.(setting);
    const cast = begun?.participants ?? participantsOf(trial.scripts, setting);
    requireServable(
      roles,
      Object.keys(cast).filter((role) => typeof cast[role] === "string"),
    );
    const clients = setting.devices.map(({ id }) => id).filter((id) => id !== server);
    return { ...begun, participants: recast(cast, roles, server, clients) };
  };
  return { ...trial, server, begin };
}

/**
 * Gives `roles` to the server, and moves its other roles to a client, preferably one that lost a
 * role to the server.
 */
function recast(
  cast: Participants,
  roles: readonly string[],
  server: string,
  clients: readonly string[],
): Participants {
  const substitute = clients.find((id) => roles.some((role) => cast[role] === id)) ?? clients[0];
  if (substitute === undefined)
    throw new ProtocolError({
      code: "InvalidInput",
      what: "--server needs a second device as a client",
      todo: "Raise --devices",
    });
  const client = (id: string): string => (id === server ? substitute : id);
  return Object.fromEntries(
    Object.entries(cast).map(([role, players]) => {
      if (roles.includes(role)) return [role, server];
      return [
        role,
        typeof players === "string" ? client(players) : [...new Set(players.map(client))],
      ];
    }),
  );
}
