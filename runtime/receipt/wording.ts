/**
 * The phrases that differ between versions of the receipt format. `checkReceipt` compares a
 * receipt's text with its signed events, so changing any text of a receipt needs a new version.
 */
import { counted } from "../event/show.ts";

export interface Wording {
  readonly version: 1 | 2;
  readonly opened: string;
  readonly confirmed: (role: string) => string;
  readonly completed: (role: string) => string;
  readonly aborted: (role: string, reason: string) => string;
  readonly cooldown: (until: number) => string;
  /** A receipt's text for a payload or params without fields. */
  readonly empty: string;
  /** The text for an object without fields inside another value. */
  readonly emptyObject: string;
  readonly equivocation: (step: string, iteration: number) => string;
  /**
   * Describes a fork: two events of one author with the same sequence number.
   * @param position of the two events in their author's chain, from 1
   */
  readonly fork: (position: number) => string;
  /** The phrases for a membership change, from the ids of the members. */
  readonly joined: (ids: readonly string[]) => string;
  readonly left: (ids: readonly string[]) => string;
  /** The phrase for a change in which no member joins or leaves. */
  readonly keysChanged: string;
  /** The warning for a membership change that the receipt cannot prove. */
  readonly noVotes: (change: string) => string;
  /** The warning for an author that has no role in the session. */
  readonly noRole: (author: string) => string;
  readonly missingEvents: (count: number) => string;
}

export const currentWording: Wording = {
  version: 2,
  opened: "opens the session",
  confirmed: (role) => `has finished the steps of ${role}`,
  completed: (role) => `completes as ${role}`,
  aborted: (role, reason) => `aborts as ${role}: ${reason}`,
  cooldown: (until) => `starts a wait until epoch ${until}`,
  empty: "no data",
  emptyObject: "{}",
  equivocation: (step, iteration) =>
    `signed two different messages for ${step}${iteration === 0 ? "" : `, iteration ${iteration}`}`,
  fork: (position) => `signed two different events with the sequence number ${position}`,
  joined: (ids) => `${ids.join(" and ")} ${ids.length === 1 ? "joins" : "join"}`,
  left: (ids) => `${ids.join(" and ")} ${ids.length === 1 ? "leaves" : "leave"}`,
  keysChanged: "the account's keys change",
  noVotes: (change) => `the receipt has no votes for the change "${change}"`,
  noRole: (author) => `${author} has no role in the session, so its events do not count`,
  missingEvents: (count) => `the receipt lacks ${counted(count, "event")} that others refer to`,
};

/** The wording of releases up to 0.3, whose receipts must still verify. */
export const version1Wording: Wording = {
  version: 1,
  opened: "says what the session is",
  confirmed: (role) => `has come to the end as ${role}`,
  completed: (role) => `is done as ${role}`,
  aborted: (role, reason) => `gives up as ${role}: ${reason}`,
  cooldown: (until) => `has all wait until epoch ${until}`,
  empty: "nothing more",
  emptyObject: "{ nothing more }",
  equivocation: (step, iteration) =>
    `said two things at ${step}${iteration === 0 ? "" : `, turn ${iteration}`}`,
  fork: (position) => `signed two events as its number ${position}`,
  joined: (ids) => `${ids.join(", ")} joins`,
  left: (ids) => `${ids.join(", ")} leaves`,
  keysChanged: "its keys change",
  noVotes: (change) => `that ${change}, only whoever made this receipt says: no votes are here`,
  noRole: (author) => `${author} has no role in the session: what it says there counts for nothing`,
  missingEvents: (count) =>
    `${counted(count, "event")} that its devices had seen cannot be found here`,
};
