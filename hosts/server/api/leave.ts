/**
 * `service.leave`: cancels a user's membership in a family (a role with several members) that the
 * server plays. Leaving is also how a member vetoes a timed wait that its role may veto.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { SERVER } from "../../wire/roles.ts";
import {
  afterWrite,
  requireOptions,
  invalidArgument,
  reasonText,
  requireText,
  unknownSession,
} from "./arguments.ts";
import type { ServedSessions } from "../registry/served-sessions.ts";
import type { Manifest } from "../state/manifest.ts";
import { ownershipOf } from "../state/owner.ts";

export async function leaveSession(
  sessions: ServedSessions,
  givenId: unknown,
  options: unknown,
): Promise<void> {
  const { user, reason } = requireOptions("leave", options, ["user", "reason"]);
  const id = requireText("session's id", givenId);
  const text = reason ?? "its user has left";
  if (typeof text !== "string")
    throw invalidArgument("the option reason is invalid", "Pass a string");
  const why = reasonText(text);
  // Once the cancellation has begun, an error must say that it may still have taken effect.
  let mayBeStored = false;
  const hasLeft = await sessions
    .lookUp(id, (rowId) =>
      sessions.use(rowId, (session) => {
        const parties = partiesOf(session.manifest, user);
        mayBeStored = true;
        return session.cancelMembers(parties, why);
      }),
    )
    .catch((error: unknown) => Promise.reject(mayBeStored ? afterWrite("leave", error) : error));
  if (hasLeft === undefined) throw unknownSession(id);
  if (!hasLeft)
    throw new ProtocolError({
      code: "InvalidState",
      what: "it is too late to leave: the member's part or the session has ended",
      todo: "See service.list({ id }) for the session's state",
    });
}

/** Returns the server parties that play for this user, who can be a member of several families. */
function partiesOf({ start }: Manifest, user: unknown): readonly string[] {
  const { owner } = ownershipOf(user);
  const members = (start?.users ?? []).filter(({ isMember }) => isMember);
  const own = members.flatMap((member) => (member.owner === owner ? (member.party ?? []) : []));
  if (own.length === 0)
    throw new ProtocolError({
      code: "NotAdmitted",
      what: "the user is not a member of a family that the server plays in this session",
      todo: "Pass a user that service.start listed as a member. To end the whole session, call service.cancel",
    });
  // Each member normally has a party (an identity on the session's ledger) of its own. If the
  // server plays only families and no single role, the first member runs as the server's own party,
  // `SERVER`, which decides the session's outcome and so cannot leave.
  if (members.some(({ party }) => party === SERVER))
    throw new ProtocolError({
      code: "InvalidState",
      what: "the server plays no single role, so its members cannot leave one by one",
      todo: "Call service.cancel. For new sessions, let the server play a single role too",
    });
  return own;
}
