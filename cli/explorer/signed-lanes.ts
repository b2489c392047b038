/** The lanes of a signed session. Ids that a host has made up give way to users and roles. */
import type { Participants } from "../../dsl/model/role.ts";
import { isServed, isServerParty } from "../output/served-parties.ts";
import type { Lane } from "./model.ts";

/** The name of the user for whom a party plays a role. */
export type UserNames = (party: string, role: string) => string | undefined;

/** Of a client or a contact. */
const GENERATED_ID = /\b[a-z\d-]{1,15}-[\da-f]{16,24}\b/g;

/** @param order the choreography's roles */
export function signedLanes(
  participants: Participants,
  order: readonly string[],
  userOf?: UserNames,
): Lane[] {
  const served = isServed(participants);
  return Object.entries(participants)
    .toSorted(([a], [b]) => order.indexOf(a) - order.indexOf(b))
    .flatMap(([role, players]) =>
      [players].flat().map((device, at): Lane => {
        if (!served && device.search(GENERATED_ID) !== 0) return { device, role };
        const seat = typeof players === "string" ? role : `${role} ${at + 1}`;
        const name = userOf?.(device, role) ?? seat;
        return { device, role, name, isOnServer: isServerParty(device) };
      }),
    );
}

/** The text with names for the ids that cannot be taken for words. */
export function withNames(text: string, lanes: readonly Lane[]): string {
  return text.replaceAll(GENERATED_ID, (id) => partyName(id, lanes));
}

/** The reason of a timeout, with names for the server's parties in these roles. */
export function withLateNames(
  reason: string,
  lanes: readonly Lane[],
  roles?: readonly string[],
): string {
  return reason.replaceAll(/(?<=not heard from: .*)\bserver(?:-\d+)?\b/g, (id) =>
    partyName(id, lanes, roles),
  );
}

/** @param roles narrow down a party that plays several */
export function partyName(id: string, lanes: readonly Lane[], roles?: readonly string[]): string {
  const own = lanes.filter(({ device, role }) => device === id && (roles?.includes(role) ?? true));
  if (own.length > 1 && own[0]?.isOnServer === true) return "the server";
  return [...new Set(own.map(({ name = id }) => name))].join(" / ") || id;
}
