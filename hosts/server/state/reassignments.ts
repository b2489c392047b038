/**
 * Moves a user's roles to another user, and looks up a role's former users. `start.users` always
 * has the current users. An *owner* is the hash of a user's id, and a *ticket* is an answer's id.
 * Answers that the former user gave before the move are still sent first. The *handover* then
 * completes by recording the number of events per party, so that `service.history` attributes
 * earlier messages to the former user.
 */
import { assigneeAt, hasLeft } from "./manifest.ts";
import type { Assignee, Manifest, Inbox, Reassignment, Seating, StoredAnswer } from "./manifest.ts";
import { EMPTY_INBOX, isEarly, pendingAnswers, takesAnswers } from "./inbox.ts";
import { withRolesWoken } from "./lease.ts";

/** The arguments of a `service.reassign` call. */
export interface Transfer {
  /** The hashed id of the user who loses the roles. */
  readonly from: string;
  readonly to: Pick<Assignee, "owner" | "user">;
  /** The role to move. By default, all of the user's roles move. */
  readonly role?: string | undefined;
  readonly at: number;
}

/**
 * Why a reassignment is refused: the old user has no role on the server (`stranger`) or has `left`,
 * the session has `ended`, the new user is or was another `member` of the same family, or the
 * session has too many reassignments (`full`).
 */
export type ReassignRefusal = "stranger" | "ended" | "left" | "member" | "full";

/** The limit on a session's reassignments, which every write of the manifest includes. */
export const MAX_REASSIGNMENTS = 1000;

/** Applies a reassignment, or returns why it is refused. Repeating it changes nothing. */
export function withReassignment(
  manifest: Manifest,
  { from, to, role: only, at }: Transfer,
): Manifest | ReassignRefusal {
  const isToMove = ({ owner, role }: Pick<Assignee, "owner" | "role">): boolean =>
    owner === from && role === (only ?? role);
  const { start, inbox = EMPTY_INBOX, reassignments = [], isOpened } = manifest;
  const own = (start?.users ?? []).flatMap(({ party, ...user }) =>
    party !== undefined && isToMove(user) ? { ...user, party } : [],
  );
  const moved = own.filter(({ party }) => !hasLeft(manifest, party));
  const last = reassignments.findLast(isToMove);
  // The same reassignment has already been applied.
  if (moved.length === 0 && last?.to === to.owner) return manifest;
  if (start === undefined || own.length === 0) return "stranger";
  if (!takesAnswers(manifest)) return "ended";
  if (moved.length === 0) return "left";
  if (from === to.owner) return manifest;
  // A user may not be two members of one family. Former memberships count, because their messages
  // still do.
  const isOtherMember = (user: Seating & Pick<Assignee, "owner">): boolean =>
    user.owner === to.owner &&
    moved.some(({ role, party }) => role === user.role && party !== user.party);
  if ([...start.users, ...reassignments].some(isOtherMember)) return "member";
  if (reassignments.length + moved.length > MAX_REASSIGNMENTS) return "full";
  const isMoved = (seating: Seating): boolean => moved.some(isSameRoleAndParty(seating));
  const added = moved.map(({ party, role, owner, user }) => {
    const tickets = inbox.answers
      .filter(isSameRoleAndParty({ party, role }))
      .map(({ ticket }) => ticket);
    return {
      party,
      role,
      owner,
      user,
      to: to.owner,
      at,
      tickets,
      // A session without events has nothing to hand over, so its handover is complete at once.
      counts: isOpened === true ? undefined : {},
    };
  });
  const next = {
    ...manifest,
    start: {
      ...start,
      users: start.users.map((user) => (isMoved(user) ? { ...user, ...to } : user)),
    },
    inbox: forNextUser(inbox, isMoved),
    reassignments: [...reassignments, ...added],
  };
  return withRolesWoken(next, at);
}

/** Schedules `onPrompt` again for the moved prompts, so that their new user is notified. */
function forNextUser(inbox: Inbox, isMoved: (seating: Seating) => boolean): Inbox {
  const prompts = inbox.prompts.map((prompt) =>
    isMoved(prompt)
      ? { ...prompt, moves: (prompt.moves ?? 0) + 1, notice: { at: 0, failures: 0 } }
      : prompt,
  );
  return { ...inbox, prompts };
}

/**
 * Returns the tickets of answers that a former user gave before their prompts opened. Only the
 * process that runs the roles may discard those, since a role may be taking one.
 */
export function formerUsersEarlyTickets({
  inbox = EMPTY_INBOX,
  reassignments = [],
}: Manifest): readonly string[] {
  const former = new Set(reassignments.flatMap(({ tickets }) => tickets));
  return inbox.answers.filter(isEarly).flatMap(({ ticket }) => (former.has(ticket) ? ticket : []));
}

/** Returns true if a reassigned role has yet to send a former user's answers. */
export function hasPendingHandover({ reassignments = [] }: Manifest): boolean {
  return reassignments.some(({ counts }) => counts === undefined);
}

/**
 * Returns true if the answer's role was reassigned to another user, and must first send the former
 * user's answers.
 */
export function awaitsHandOver(manifest: Manifest, answer: StoredAnswer): boolean {
  const next = reassignmentsAt(manifest, answer).find(({ counts }) => counts === undefined);
  return next?.tickets.includes(answer.ticket) === false;
}

/**
 * Completes each reassignment whose former user's answers have all been taken, by recording the
 * event counts. Only the lease holder calls this, while no role is sending.
 * @param draft the manifest that the roles have seen
 */
export function completeHandovers(
  draft: Manifest,
  counts: Readonly<Record<string, number>>,
): (manifest: Manifest) => Manifest {
  const pending = new Set(pendingAnswers(draft).map(({ ticket }) => ticket));
  const due = (draft.reassignments ?? []).map(
    (each) => each.counts === undefined && !each.tickets.some((ticket) => pending.has(ticket)),
  );
  return (manifest) => {
    if (!due.includes(true)) return manifest;
    const reassignments = manifest.reassignments?.map((each, index) =>
      due[index] === true ? { ...each, counts: each.counts ?? counts } : each,
    );
    return { ...manifest, reassignments };
  };
}

/** Returns the reassignments of a role or member, earliest first. */
export function reassignmentsAt(
  { reassignments = [] }: Manifest,
  seating: Seating,
): readonly Reassignment[] {
  return reassignments.filter(isSameRoleAndParty(seating));
}

/**
 * Returns the owner to whom `service.start` originally assigned this role. Answers' tickets and
 * repeated `service.start` calls use it, so that they still match after a reassignment.
 */
export function firstOwnerAt(
  manifest: Manifest,
  seating: Seating & Pick<Assignee, "owner">,
): string {
  return (reassignmentsAt(manifest, seating)[0] ?? seating).owner;
}

/** Returns the serialized user who gave the answer. */
export function senderOf(manifest: Manifest, answer: StoredAnswer): string | undefined {
  const former = reassignmentsAt(manifest, answer).find(({ tickets }) =>
    tickets.includes(answer.ticket),
  );
  return (former ?? assigneeAt(manifest, answer))?.user;
}

function isSameRoleAndParty({ party, role }: Seating): (other: Seating) => boolean {
  return (other) => other.party === party && other.role === role;
}
