/**
 * Builds the entries of `service.list({ user })`, which an application may send to that user. As in
 * `service.history`, they show only what the user's roles know. Every field is copied by name, so a
 * field that is added for the operator stays hidden.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ProtocolErrorReason } from "../../../dsl/errors/errors.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import { adviceAfterCancel } from "../../../runtime/session/run/cancel.ts";
import { checkBeforeRepeat } from "../../../runtime/wait/aborts.ts";
import type { ServiceContext } from "../options/context.ts";
import type { ListedSession, OpenSession } from "../options/serve-options.ts";
import type { ServedSessions } from "../registry/served-sessions.ts";
import { labelOf } from "../state/inbox.ts";
import type { Manifest } from "../state/manifest.ts";
import { errorForEnding } from "../state/outcome.ts";
import type { ManifestRow } from "../store/session-row.ts";
import { detailsOf, toListEntry } from "../views.ts";
import { storedEvents } from "./stored-messages.ts";
import { UserKnowledge } from "./user-knowledge.ts";

/** The reasons whose `detail` is the text of an `abort` step or a cancellation, which every role is sent. */
const TOLD_TO_ALL: ReadonlySet<ProtocolErrorReason | undefined> = new Set([
  "AbortStep",
  "Cancelled",
  "Declined",
  "Vetoed",
]);

/** @param owner the hash of the user's id */
export async function entryForUser(
  context: ServiceContext,
  sessions: ServedSessions,
  row: ManifestRow,
  owner: string,
): Promise<ListedSession> {
  const manifest = sessions.withActivity(row);
  const known = await UserKnowledge.of(context, sessions, { id: row.id, manifest }, owner);
  const entry = toListEntry(
    row.id,
    withKnownSteps(manifest, known),
    row.users,
    context.time.epoch(),
  );
  const { start, seats } = manifest;
  const users = start?.users.filter((each) => known.hasUser(each.owner, [each.role])) ?? [];
  const details = await detailsOf(
    context,
    { ...manifest, start: start && { ...start, users } },
    () => storedEvents(sessions, row.id),
  );
  const { id, session, room, since, clients, waiting, running } = entry;
  const { endedAt, error } = details;
  return {
    id,
    since,
    // Every role knows the params, and a result that is listed.
    params: details.params,
    ...("result" in details && { result: details.result }),
    users: details.users,
    clients: clients.filter((client, at) => known.hasUser(seats[at]?.owner, client.roles)),
    waiting: waiting.map(({ step, roles, from, deadline }) => ({
      ...present({ step }),
      // The party "server" has many roles, of which the step concerns one.
      roles: step === undefined ? roles : roles.filter((role) => known.isAuthor(role, step)),
      from,
      deadline,
    })),
    ...present({
      session,
      room,
      endedAt,
      running: running?.map(({ step, attempt, retryAt }) => ({
        step,
        attempt,
        ...present({ retryAt }),
      })),
      error: error && errorForUser(error, manifest, known),
    }),
    ...delayForUser(entry, known),
  };
}

/** Removes the prompts, waits and running actions of the steps that the user does not know. */
function withKnownSteps(manifest: Manifest, known: UserKnowledge): Manifest {
  const { inbox, waits, running, seats } = manifest;
  return {
    ...manifest,
    inbox: inbox && { ...inbox, prompts: inbox.prompts.filter((each) => known.hasSlot(each)) },
    waits: waits?.flatMap((wait) => known.waitAs(wait) ?? []),
    running: running?.filter(({ step }) => known.hasAction(step)),
    seats: seats.map((seat) => ({ ...seat, wait: seat.wait && known.waitAs(seat.wait) })),
  };
}

/**
 * Replaces the cause of a stalled or blocked session, which can quote the application's error or
 * name any step. A stall at a step that the user does not know looks like a blocked session.
 */
function delayForUser(
  { stalled, blocked }: OpenSession,
  known: UserKnowledge,
): Pick<OpenSession, "stalled" | "blocked"> {
  if (stalled !== undefined && known.hasAction(stalled.step)) {
    const { step, attempts } = stalled;
    return { stalled: { step, cause: "the step has failed", attempts } };
  }
  const attempts = (stalled ?? blocked)?.attempts;
  if (attempts === undefined) return {};
  const cause = "the server cannot run the session for now";
  return { blocked: { cause, attempts, ...present({ retryAt: blocked?.retryAt }) } };
}

/**
 * Words the session's error anew. Its stored text is that of whichever role failed first, and can
 * name any step or quote another role's abort.
 */
function errorForUser(
  error: ProtocolError,
  manifest: Manifest,
  known: UserKnowledge,
): ProtocolError {
  const { code, reason, where } = error;
  const step = where.step !== undefined && known.hasLabel(where.step) ? where.step : undefined;
  // Only the rejecting role's own error says which message was rejected.
  const culprits = error.blamed.map(({ device }) => device);
  const knowsCulprits = known.partiesAt(step ?? "", culprits).length === culprits.length;
  const knowsFault =
    (code === "Rejected" && step !== undefined && knowsCulprits) || known.hasEveryMessage;
  const isTold = TOLD_TO_ALL.has(reason) || (reason === "Rejected" && knowsFault);
  const detail = isTold ? error.detail : undefined;
  const role = step !== undefined && known.hasRole(where.role ?? "") ? where.role : undefined;
  const missing = step === undefined ? [] : known.partiesAt(step, error.missing);
  const unanswered = manifest.inbox?.asked.find(
    (slot) => labelOf(slot) === step && missing.includes(slot.party) && known.hasSlot(slot),
  );
  return new ProtocolError({
    code,
    reason,
    detail,
    what:
      code === "Timeout" && unanswered !== undefined
        ? `the deadline passed while ${unanswered.role} had not answered '${unanswered.step}'`
        : endingText(manifest, reason ?? "Failed", detail),
    todo: reason === "Cancelled" ? adviceAfterCancel(known.scripts) : checkBeforeRepeat,
    where: present({ protocol: where.protocol, step, role }),
    blamed: knowsFault ? error.blamed : [],
    missing,
  });
}

function endingText(
  { ending }: Manifest,
  reason: ProtocolErrorReason,
  detail: string | undefined,
): string {
  // Every client is sent an ending's text. But that of a rejection can be another role's verdict.
  if (ending?.reason === reason && reason !== "Rejected") return errorForEnding(ending).what;
  return detail === undefined
    ? `the session has ended with the reason ${reason}`
    : `the session has ended: a party has aborted it, for the reason ${JSON.stringify(detail)}`;
}
