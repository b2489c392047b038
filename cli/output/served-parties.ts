/** Tells the parties of a session of `serve` by their ids. It also runs in pages. */
import type { Participants } from "../../dsl/model/role.ts";

/** The party of the server's single roles, or a member of a family that it plays. */
export function isServerParty(id: string): boolean {
  return /^server(?:-\d+)?$/.test(id);
}

/** An account may also have a device named "server", but not beside such ids alone. */
export function isServed(participants: Participants): boolean {
  return Object.values(participants)
    .flat()
    .every((id) => isServerParty(id) || /^client-[\da-f]+$/.test(id));
}

/** A clause that names the server's roles; none if it has none. */
export function serverSignatures(participants: Participants): readonly string[] {
  const roles = Object.entries(participants).flatMap(([role, players]) =>
    [players].flat().some(isServerParty) ? role : [],
  );
  return isServed(participants) && roles.length > 0
    ? [`the server signed for ${roles.join(", ")}`]
    : [];
}
