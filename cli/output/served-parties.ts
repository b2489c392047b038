/**
 * Recognizes, by their ids, the parties (signers) of a *served* session, one that a server hosts
 * for its clients with `serve`. This code also runs in the HTML pages.
 */
import type { Participants } from "../../dsl/model/role.ts";

/**
 * Returns true for the server's ids. It signs as `server` in roles with one player, and as
 * `server-N` for each member of a family (a role with several).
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
