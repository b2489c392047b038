/**
 * Builds the explorer's lanes (its columns) for a session's signed events, one per party and role.
 * A *party* is a signer: a device, a server or a server's client. Generated party ids mean nothing
 * to a reader, so user or role names replace them.
 */
import type { Participants } from "../../dsl/model/role.ts";
import { isServed, isServerParty } from "../output/served-parties.ts";
import type { Lane } from "./model.ts";

/** Returns the name of the user on whose behalf a party plays a role. */
export type UserNames = (party: string, role: string) => string | undefined;

/**
 * Matches the generated id of a server's client or of another account's device: a short name, a
 * hyphen and hex digits.
 */
const GENERATED_ID = /\b[a-z\d-]{1,15}-[\da-f]{16,24}\b/g;

/**
 * Returns one lane for each party in each role. An account's own devices keep their ids. Any other
 * party is named after its user, or else after its role.
 * @param order the choreography's roles, in the order of their lanes
 */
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

/** Replaces the generated party ids in a text with display names. */
export function withNames(text: string, lanes: readonly Lane[]): string {
  return text.replaceAll(GENERATED_ID, (id) => partyName(id, lanes));
}

/**
 * Replaces the server's party ids in a timeout's "not heard from" list with the names of its roles.
 */
export function withServerRoleNames(
  reason: string,
  lanes: readonly Lane[],
  roles?: readonly string[],
): string {
  return reason.replaceAll(/(?<=not heard from: .*)\bserver(?:-\d+)?\b/g, (id) =>
    partyName(id, lanes, roles),
  );
}

/**
 * Returns a party's display name: the names of its lanes, or "the server" for a server that has
 * several.
 * @param roles selects among the roles of a party that plays several
 */
export function partyName(id: string, lanes: readonly Lane[], roles?: readonly string[]): string {
  const own = lanes.filter(({ device, role }) => device === id && (roles?.includes(role) ?? true));
  if (own.length > 1 && own[0]?.isOnServer === true) return "the server";
  return [...new Set(own.map(({ name = id }) => name))].join(" / ") || id;
}
