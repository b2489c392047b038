/**
 * Recognizes the parties of a served session by their ids. This code also runs in the HTML pages.
 */
import type { Participants } from "../../dsl/model/role.ts";

/**
 * Returns true for the server's parties: `server` plays its single roles, and `server-N` are the
 * members of a family that it plays.
 */
export function isServerParty(id: string): boolean {
  return /^server(?:-\d+)?$/.test(id);
}

/**
 * Returns true if every participant has a server or client id. One id is not enough, because an
 * account may also have a device named "server".
 */
export function isServed(participants: Participants): boolean {
  return Object.values(participants)
    .flat()
    .every((id) => isServerParty(id) || /^client-[\da-f]+$/.test(id));
}

/**
 * Returns a clause such as "the server signed for shop", or an empty list if the server played no
 * role.
 */
export function serverSignatures(participants: Participants): readonly string[] {
  const roles = Object.entries(participants).flatMap(([role, players]) =>
    [players].flat().some(isServerParty) ? role : [],
  );
  return isServed(participants) && roles.length > 0
    ? [`the server signed for ${roles.join(", ")}`]
    : [];
}
