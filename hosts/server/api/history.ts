/**
 * `service.history`: reads a session's messages from the store, without waking the session or
 * taking its lease.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import { membersOf } from "../../../runtime/event/session.ts";
import type { Session } from "../../../runtime/event/session.ts";
import { HistoryReader } from "../../../runtime/session/history/reader.ts";
import type { HistorySource } from "../../../runtime/session/history/reader.ts";
import type { Viewer } from "../../../runtime/session/history/status.ts";
import { sessionOn } from "../../../runtime/session/journal/opened-session.ts";
import { versionFor } from "../../../runtime/session/open/versions.ts";
import type { ServiceContext } from "../options/context.ts";
import type { ServedSessions } from "../registry/served-sessions.ts";
import { ownParties } from "../state/manifest.ts";
import { isEarly } from "../state/inbox.ts";
import type { StoredSession } from "../store/session-store.ts";
import {
  requireOptions,
  quoted,
  requireOwner,
  requireRole,
  requireText,
  unknownSession,
} from "./arguments.ts";
import { earlyEntry } from "./history-early.ts";
import { isPlayedBy, sendersIn } from "./history-users.ts";
import type { ServedEntry } from "./history-users.ts";
import { readSession, storedLedger, unsealer } from "./stored-messages.ts";

/**
 * Returns the messages that the filter's user or role may see, or all without a filter. They are
 * followed by the answers that came before their prompts and still wait for their steps.
 */
export async function historyOf(
  { served, time }: ServiceContext,
  sessions: ServedSessions,
  givenId: unknown,
  filter: unknown,
): Promise<readonly ServedEntry[]> {
  const id = requireText("session's id", givenId);
  const fields = requireOptions("history", filter, ["user", "role"]);
  // Reject a `user` that is present but empty, so that a request without a login cannot get every
  // message.
  const owner = "user" in fields ? requireOwner("the user", fields["user"]) : undefined;
  const role = "role" in fields ? requireRole(served, fields["role"]) : undefined;
  const stored = await sessions.lookUp(id, (rowId) => readSession(sessions, rowId));
  if (stored === undefined) throw unknownSession(id);
  const { manifest } = stored;
  const isShown = (viewer: Viewer): boolean =>
    viewer.role === (role ?? viewer.role) &&
    (owner === undefined || isPlayedBy(manifest, owner, viewer));
  const early = (manifest.inbox?.answers ?? []).filter(
    (answer) =>
      isEarly(answer) &&
      !answer.isMisdirected &&
      isShown({ role: answer.role, device: answer.party }),
  );
  if (manifest.isOpened !== true && early.length === 0) return [];
  const { scripts } = versionFor(served, manifest.digest) ?? unknownVersion(id);
  const reading = { scripts, epochMs: time.epochMs };
  const entries = await sentMessages(
    stored,
    reading,
    (owner ?? role) === undefined ? undefined : isShown,
  );
  const waiting = await Promise.all(
    early.map((answer) => earlyEntry(manifest, scripts, answer, time.epochMs)),
  );
  return [...entries, ...waiting.filter((entry) => entry !== undefined)];
}

/** Returns the steps of the sent messages in a user's history. `owner` is the hash of its id. */
export async function messagesOfUser(
  stored: StoredSession,
  reading: Pick<HistorySource, "scripts" | "epochMs">,
  owner: string,
): Promise<readonly string[]> {
  const isShown = (viewer: Viewer): boolean => isPlayedBy(stored.manifest, owner, viewer);
  return (await sentMessages(stored, reading, isShown)).map(({ step }) => step);
}

/**
 * Reads the history entries of the messages on the session's ledger. There are none until the
 * ledger has the session's opening event (`isOpened`).
 * @param isShown selects the parties and roles whose messages are returned. Without it, all
 * messages are returned
 */
async function sentMessages(
  stored: StoredSession,
  reading: Pick<HistorySource, "scripts" | "epochMs">,
  isShown: ((viewer: Viewer) => boolean) | undefined,
): Promise<readonly ServedEntry[]> {
  const { manifest } = stored;
  if (manifest.isOpened !== true) return [];
  const ledger = storedLedger(stored);
  const session = sessionOn(ledger, manifest.session ?? "");
  if (session === undefined) return [];
  const reader = new HistoryReader({
    ...reading,
    ledger,
    session,
    viewers: isShown && allViewers(session).filter(isShown),
    host: {
      // The step counts record which messages the server's roles continued with, which the ledger
      // does not show. A manifest from an earlier release has none, so they then cover no device.
      devices:
        manifest.stepCounts === undefined ? [] : ownParties(manifest).map((party) => party.id),
      stepCounts: () => manifest.stepCounts ?? [],
      origin: "stored",
    },
    unseal: unsealer(stored),
  });
  const senderOf = sendersIn(stored);
  const entries = [];
  for (const message of reader.news()) {
    const entry = await reader.entryOf(message);
    if (entry === undefined) continue;
    entries.push({ ...entry, ...present({ user: senderOf(message.event, entry.role) }) });
  }
  return entries;
}

/** Returns the error for a `history` call to which the store has not responded in time. */
export function unreadHistory(when: string): ProtocolError {
  return new ProtocolError({
    code: "Storage",
    what: `the store has not provided the session's latest messages ${when}`,
    todo: "Repeat the call later. The server's onError has the store's errors",
  });
}

function allViewers({ participants }: Session): readonly Viewer[] {
  return Object.keys(participants).flatMap((role) =>
    membersOf(participants, role).map((device) => ({ role, device })),
  );
}

function unknownVersion(id: string): never {
  throw new ProtocolError({
    code: "Outdated",
    what: `session ${quoted(id)} has a version of the protocol that this service lacks`,
    todo: "Add that version with withVersions",
  });
}
