/** `service.reassign`: gives a user's roles on the server, in one session, to another user. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ProtocolErrorInit } from "../../../dsl/errors/errors.ts";
import {
  afterWrite,
  requireOptions,
  requireNewOwner,
  requireOwner,
  requireRole,
  requireText,
  unknownSession,
} from "./arguments.ts";
import type { ServiceContext } from "../options/context.ts";
import type { ServedSessions } from "../registry/served-sessions.ts";
import { storedUser } from "../state/owner.ts";
import { MAX_REASSIGNMENTS } from "../state/reassignments.ts";
import type { ReassignRefusal } from "../state/reassignments.ts";

const REFUSALS: Readonly<Record<ReassignRefusal, ProtocolErrorInit>> = {
  stranger: {
    code: "NotAdmitted",
    what: 'the "from" user does not have that role on the server in this session',
    todo: "Pass one of the users in service.list({ id }). A role that a client plays cannot be reassigned",
  },
  ended: {
    code: "InvalidState",
    what: "the server's roles have ended, so they cannot be reassigned",
    todo: "See service.result for how the session has ended",
  },
  left: {
    code: "InvalidState",
    what: 'the "from" user has left the session, and nobody can resume that member\'s part',
    todo: "Let the other members continue, or call service.cancel. Next time, call service.reassign instead of service.leave",
  },
  member: {
    code: "InvalidInput",
    what: 'the "to" user is or was another member of the same family, and would count twice',
    todo: 'Pass a user who has not been in that family, or call service.leave for the "from" user',
  },
  full: {
    code: "InvalidState",
    reason: "LimitExceeded",
    what: `a session's roles can be reassigned at most ${MAX_REASSIGNMENTS} times`,
    todo: "Start a new session. If a role is reassigned this often, name a team as its user",
  },
};

export async function reassignRoles(
  { served }: ServiceContext,
  sessions: ServedSessions,
  givenId: unknown,
  options: unknown,
): Promise<void> {
  const fields = requireOptions("reassign", options, ["from", "to", "role"]);
  const id = requireText("session's id", givenId);
  const from = requireOwner('the "from" user', fields["from"]);
  const name = 'the "to" user';
  const to = { owner: requireNewOwner(name, fields["to"]), user: storedUser(fields["to"], name) };
  // Reject a `role` that is present but empty, so that a blank form field cannot move every role.
  const role = "role" in fields ? requireRole(served, fields["role"]) : undefined;
  let mayBeStored = false;
  const outcome = await sessions
    .lookUp(id, (rowId) =>
      sessions.use(rowId, (session) => {
        mayBeStored = true;
        return session.reassign({ from, to, role });
      }),
    )
    .catch((error: unknown) =>
      Promise.reject(mayBeStored ? afterWrite("reassignment", error) : error),
    );
  if (outcome === undefined) throw unknownSession(id);
  if (outcome !== "stored") throw new ProtocolError(REFUSALS[outcome]);
}
