/** `service.forget` and `service.forgetLostKey`, which delete stored sessions. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ServedSessions } from "../registry/served-sessions.ts";
import type { Obstacle } from "../state/deletion.ts";
import { invalidArgument, quoted, requireText } from "./arguments.ts";

const REFUSALS: Readonly<
  Record<Obstacle["kind"], { readonly state: string; readonly todo: string }>
> = {
  open: { state: "is still open", todo: "Let it end, or end it with service.cancel" },
  stalled: {
    state: "is stalled or blocked",
    todo: "Correct the cause that service.list shows and call service.retry, or end it with service.cancel",
  },
  orphans: {
    state: "keeps orphans that no onOrphan has taken",
    todo: "Pass onOrphan to serve, which then gets them, and call forget again. service.list shows them",
  },
  client: {
    state: "waits for a client to fetch the outcome",
    todo: "Call forget again after that time",
  },
  unsettled: {
    state: "has an action, an undo or a callback that has not returned",
    todo: "Call forget again when it has, and do not await it in the session's own callbacks",
  },
};

/**
 * Deletes an ended session. Returns false if there is no such session, and throws if it cannot be
 * deleted yet.
 */
export async function forgetSession(sessions: ServedSessions, given: unknown): Promise<boolean> {
  const id = requireText("session's id", given);
  const outcome = await sessions.lookUp(id, async (rowId) => {
    const found = await sessions.use(rowId, (session) => session.forget());
    if (found === "deleted") sessions.watchers.tell(rowId, Infinity);
    return found;
  });
  if (outcome === undefined || outcome === "deleted") return outcome === "deleted";
  const { state, todo } = REFUSALS[outcome.kind];
  const until =
    outcome.kind === "client" ? `, until ${new Date(outcome.until * 1000).toISOString()}` : "";
  const what = `session ${quoted(id)} cannot be forgotten, because it ${state}${until}`;
  throw new ProtocolError({ code: "InvalidState", what, todo });
}

/**
 * Deletes all sessions of a server key that this process does not have, and returns their number.
 * No error prints the argument, which may be a secret key passed by mistake.
 */
export async function forgetLostKey(sessions: ServedSessions, publicKey: unknown): Promise<number> {
  if (typeof publicKey !== "string" || !/^[\da-f]{64}$/.test(publicKey))
    throw invalidArgument(
      "the public key is missing or invalid",
      "Pass its 64 hex digits, as `aura sessions STORE --keys` prints them",
    );
  await sessions.store.open();
  if (!sessions.isOwnKey(publicKey)) return sessions.store.deleteUnreadable(publicKey);
  throw new ProtocolError({
    code: "InvalidState",
    what: "the key is not lost: this process has it",
    todo: "End its sessions with service.cancel, and delete them with service.forget",
  });
}
