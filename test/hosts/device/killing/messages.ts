/** What a test and the devices that it started as processes say to each other. */

/** How a device's process begins. */
export interface Beginning {
  readonly id: string;
  readonly folder: string;
  /** The relay's address, for the device that creates the account; the code of an invitation, for those that join it. */
  readonly entrance?: string;
  /** It dies at the so-manieth operation on its disk or its network, if it comes to that. */
  readonly diesAt?: number;
}

export type Order =
  /** Do one chore after the other; the seed says which. */
  | { readonly order: "work"; readonly seed: number }
  /** End what you are at, and begin nothing. */
  | { readonly order: "rest" }
  | { readonly order: "invite" }
  /** Make the account's keys. */
  | { readonly order: "found" }
  | { readonly order: "reshare" }
  | { readonly order: "derive" }
  | { readonly order: "report" };

/** What a device knows while it rests. */
export interface Report {
  readonly kind: "report";
  /** Hash of all events that it has. */
  readonly events: string;
  readonly isAtRest: boolean;
  /** Sessions that have not ended. */
  readonly open: readonly string[];
  /** Sessions that were given up, and nobody says why. */
  readonly unexplained: readonly string[];
  /** How many sessions of each protocol ended in each way. */
  readonly ended: Readonly<Record<string, number>>;
  /** Commitments to nonces that stand in two places, or were signed under and are not marked as burnt. */
  readonly nonces: readonly string[];
  /** Results that this device has completed, and not saved. */
  readonly unsaved: readonly string[];
}

export type News =
  | { readonly kind: "on" }
  | { readonly kind: "code"; readonly code: string }
  | { readonly kind: "done" }
  | { readonly kind: "key"; readonly key: string }
  /** An event of another device has come. */
  | { readonly kind: "seen"; readonly author: string; readonly hash: string }
  /** Nobody else is ever to be given `value`. */
  | { readonly kind: "mine"; readonly value: string; readonly session: string }
  | { readonly kind: "chore"; readonly name: string; readonly end: string }
  /** Something that is to happen to nobody. */
  | { readonly kind: "fault"; readonly what: string }
  | Report;
