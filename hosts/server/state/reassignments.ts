/** Moves a user's roles to another user, and tells who had a role before. `start.users` always has the current users. */
import { assigneeAt, hasLeft } from "./manifest.ts";
import type { Assignee, Manifest, Inbox, Reassignment, Seating, StoredAnswer } from "./manifest.ts";
import { EMPTY_INBOX, isEarly, pendingAnswers, takesAnswers } from "./inbox.ts";
import { needingRoles } from "./lease.ts";

/** A call of `service.reassign`. */
export interface Transfer {
  /** An owner. */
  readonly from: string;
  readonly to: Pick<Assignee, "owner" | "user">;
  /** By default, all of the owner's roles. */
  readonly role?: string | undefined;
  readonly at: number;
}

/** Why no role moves. A `stranger` has none on the server, and a `member` is or was another member of one of the families. */
export type Hindrance = "stranger" | "ended" | "left" | "member" | "full";

/** Each write of the session repeats them. */
export const MAX_REASSIGNMENTS = 1000;

/** A repeat changes nothing. */
export function reassigned(
  manifest: Manifest,
  { from, to, role: only, at }: Transfer,
): Manifest | Hindrance {
  const isMeant = ({ owner, role }: Pick<Assignee, "owner" | "role">): boolean =>
    owner === from && role === (only ?? role);
  const { start, inbox = EMPTY_INBOX, reassignments = [], isOpened } = manifest;
  const own = (start?.users ?? []).flatMap(({ party, ...user }) =>
    party !== undefined && isMeant(user) ? { ...user, party } : [],
  );
  const moved = own.filter(({ party }) => !hasLeft(manifest, party));
  const last = reassignments.findLast(isMeant);
  if (moved.length === 0 && last?.to === to.owner) return manifest;
  if (start === undefined || own.length === 0) return "stranger";
  if (!takesAnswers(manifest)) return "ended";
  if (moved.length === 0) return "left";
  if (from === to.owner) return manifest;
  // A former member's contributions still count.
  const isOtherMember = (user: Seating & Pick<Assignee, "owner">): boolean =>
    user.owner === to.owner &&
    moved.some(({ role, party }) => role === user.role && party !== user.party);
  if ([...start.users, ...reassignments].some(isOtherMember)) return "member";
  if (reassignments.length + moved.length > MAX_REASSIGNMENTS) return "full";
  const isMoved = (seating: Seating): boolean => moved.some(isSeatedAt(seating));
  const added = moved.map(({ party, role, owner, user }) => {
    const tickets = inbox.answers.filter(isSeatedAt({ party, role })).map(({ ticket }) => ticket);
    return {
      party,
      role,
      owner,
      user,
      to: to.owner,
      at,
      tickets,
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
  return needingRoles(next, at);
}

/** `onPrompt` tells the next user of the open prompts. */
function forNextUser(inbox: Inbox, isMoved: (seating: Seating) => boolean): Inbox {
  const prompts = inbox.prompts.map((prompt) =>
    isMoved(prompt)
      ? { ...prompt, moves: (prompt.moves ?? 0) + 1, notice: { at: 0, failures: 0 } }
      : prompt,
  );
  return { ...inbox, prompts };
}

/** The tickets of former users' early answers. Only the lease's holder may give them up, since its role may be taking one. */
export function leftBehind({
  inbox = EMPTY_INBOX,
  reassignments = [],
}: Manifest): readonly string[] {
  const former = new Set(reassignments.flatMap(({ tickets }) => tickets));
  return inbox.answers.filter(isEarly).flatMap(({ ticket }) => (former.has(ticket) ? ticket : []));
}

/** Whether a role has yet to send the messages of a former user. */
export function hasOpenTenure({ reassignments = [] }: Manifest): boolean {
  return reassignments.some(({ counts }) => counts === undefined);
}

/** Whether the answer must wait until its role has sent the messages of a former user. */
export function awaitsHandOver(manifest: Manifest, answer: StoredAnswer): boolean {
  const next = reassignmentsAt(manifest, answer).find(({ counts }) => counts === undefined);
  return next?.tickets.includes(answer.ticket) === false;
}

/**
 * For the lease's holder, while no role is sending: ends the tenures whose answers the roles have all taken.
 *
 * @param draft the manifest that the roles have seen
 */
export function handedOver(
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

/** The role's former users, the earliest first. */
export function reassignmentsAt(
  { reassignments = [] }: Manifest,
  seating: Seating,
): readonly Reassignment[] {
  return reassignments.filter(isSeatedAt(seating));
}

/** The owner whom `service.start` has named for this role. */
export function firstOwnerAt(
  manifest: Manifest,
  seating: Seating & Pick<Assignee, "owner">,
): string {
  return (reassignmentsAt(manifest, seating)[0] ?? seating).owner;
}

/** A snapshot of the user who has given the answer. */
export function senderOf(manifest: Manifest, answer: StoredAnswer): string | undefined {
  const former = reassignmentsAt(manifest, answer).find(({ tickets }) =>
    tickets.includes(answer.ticket),
  );
  return (former ?? assigneeAt(manifest, answer))?.user;
}

function isSeatedAt({ party, role }: Seating): (other: Seating) => boolean {
  return (other) => other.party === party && other.role === role;
}
