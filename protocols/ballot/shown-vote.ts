/** Votes of the account in the session that is about them. */
import type { Authored } from "../../dsl/model/action.ts";
import { accepted, rejected, uncounted } from "../../dsl/index.ts";
import type { Verdict } from "../../dsl/index.ts";
import type { Constitution } from "../../runtime/account/constitution.ts";
import type { SignedEvent } from "../../runtime/event/envelope.ts";
import { getOrMake } from "../../runtime/get-or-make.ts";
import { show } from "../../runtime/event/show.ts";
import type { Ledger } from "../../runtime/ledger/ledger.ts";
import type { AccountKeeper } from "../../runtime/membership/keeper.ts";
import { bytes, list, record } from "../../runtime/schema.ts";
import { votesAt } from "./places.ts";
import type { Row } from "./places.ts";

/** What each device brings to a session that votes. */
export interface VotingDevice {
  /** Its `AccountKeeper`: one for all sessions, since rivals meet there. */
  readonly keeper: AccountKeeper;
}

/** A vote as its author shows it in a session, so that whoever counts it has it; empty where it votes for nobody. */
export interface ShownVote {
  readonly vote: Uint8Array;
}

const bytesOfVote = bytes({ max: 4096 });

export const shownVote = record<ShownVote>({ vote: bytesOfVote });

/** What the device says in the session of its vote. */
export function showVote(vote: SignedEvent | undefined): ShownVote {
  return { vote: vote?.bytes ?? new Uint8Array() };
}

/** Whether it is its author's vote for this. The ledger, which is given it, says whether it is a vote. */
export function countsFor(
  { vote }: ShownVote,
  { device, author }: { readonly device: VotingDevice } & Authored,
  wanted: object,
): Verdict {
  if (vote.length === 0) return uncounted;
  const admission = device.keeper.ledger.append(vote);
  // It may be under a constitution that is not known here yet.
  if (admission.status === "quarantined") return uncounted;
  const { event } = admission;
  if (event.author !== author) return rejected("NotItsVote", "it shows another device's vote");
  return show(event.payload) === show(wanted) ? accepted : uncounted;
}

/** The votes that decided on something: whoever has them knows it, too. */
export interface ShownVotes {
  readonly votes: readonly Uint8Array[];
}

export const shownVotes = record<ShownVotes>({ votes: list(bytesOfVote, { max: 64 }) });

/** How many votes decide under a constitution. */
export type VotesNeeded = (constitution: Constitution) => number;

export const byQuorum: VotesNeeded = ({ quorum }) => quorum;

/** Two majorities have a device in common, but it may be a Byzantine one. */
export const byMajority: VotesNeeded = ({ voters }) => Math.floor(voters.length / 2) + 1;

/** Shows the votes that decided on this in a place of the row; none where they have not. */
export function showVotes(
  ledger: Ledger,
  row: Row,
  place: number,
  wanted: object,
  needed: VotesNeeded = byQuorum,
): ShownVotes {
  const votes = deciding(ledger, votesAt(ledger, row, place), wanted, needed);
  return { votes: votes.map(({ bytes: vote }) => vote) };
}

/** Those of the votes that decided on it; nothing where they have not. */
export function deciding(
  { state }: Ledger,
  votes: readonly SignedEvent[],
  wanted: object,
  needed: VotesNeeded,
): readonly SignedEvent[] {
  const groups = new Map<string, Map<string, SignedEvent>>();
  for (const vote of votes) {
    if (vote.authorization.kind !== "vote" || show(vote.payload) !== show(wanted)) continue;
    const under = getOrMake(groups, vote.authorization.constitution, () => new Map());
    under.set(vote.author, vote);
  }
  for (const [constitution, group] of groups) {
    const under = state.past(constitution);
    const quorum = under === undefined ? Infinity : needed(under);
    if (group.size >= quorum) return [...group.values()].slice(0, quorum);
  }
  return [];
}

/** Nobody says that it has what was not voted for. */
export function decides(
  { votes }: ShownVotes,
  { keeper }: VotingDevice,
  wanted: object,
  needed: VotesNeeded = byQuorum,
): Verdict {
  const { ledger } = keeper;
  const admissions = votes.map((each) => ledger.append(each));
  const known = admissions.flatMap((each) => (each.status === "quarantined" ? [] : [each.event]));
  if (deciding(ledger, known, wanted, needed).length > 0) return accepted;
  // Some may be under a constitution that is not known here yet.
  if (known.length < votes.length) return uncounted;
  return rejected("NotVotedFor", "too few have voted for its author");
}
