/** The syntax tree of a session type, as `parseSession` returns it. */

/**
 * One step of a session type. Its "long form" is the optional annotation after the label, which
 * names roles, as in `Ask{app → server}`, or an event.
 */
export interface SessionStep extends LongForm {
  readonly kind: "step";
  readonly label: string;
  /** Written `A*`: every member of a family takes the step. */
  readonly star: boolean;
  /** Written `A?`: the session continues if the step times out. */
  readonly optional: boolean;
  /** The event of the long form `Label(Event)`. */
  readonly event?: string;
}

/** A branch of a choice or a block of a parallel, named by its first label. */
export interface SessionBranch {
  readonly label: string;
  readonly items: SessionTree;
}

/** A choice, written `{ A | B }`. Its label joins those of its branches: `"A | B"`. */
interface SessionChoice {
  readonly kind: "choice";
  readonly label: string;
  readonly branches: readonly SessionBranch[];
}

/** A loop, written `rec Label { … }`. */
export interface SessionRec {
  readonly kind: "rec";
  readonly label: string;
  readonly items: SessionTree;
}

/** A jump back to the start of the enclosing loop that is named `label`. */
export interface SessionAgain {
  readonly kind: "again";
  readonly label: string;
}

/** Concurrent blocks, written `( A || B )`. The label joins those of the blocks: `"A || B"`. */
interface SessionParallel {
  readonly kind: "parallel";
  readonly label: string;
  readonly blocks: readonly SessionBranch[];
  /** Set for a race, written `first ( A || B )`. */
  readonly isRace?: true;
}

export interface SessionAbort {
  readonly kind: "abort";
  readonly label: "abort";
  /** The role of the long form `abort{role}`. */
  readonly role?: string;
}

export type SessionItem =
  | SessionStep
  | SessionChoice
  | SessionRec
  | SessionAgain
  | SessionParallel
  | SessionAbort;

/** The items of a session type, or of one of its parts, in order. */
export type SessionTree = readonly SessionItem[];

/** The contents of the braces in a step's long form, such as `Ask{app → server}`. */
export interface LongForm {
  /** The role that sends the event, or that runs the `local`, `wait` or `check`. */
  readonly role?: string;
  /** The role that receives the event. */
  readonly to?: string;
  /** Whether receivers wait for every member of the family, or for any one. */
  readonly quorum?: "all" | "any";
  /** Maps each role of the callee to the caller's role that plays it. */
  readonly roles?: Readonly<Record<string, string>>;
}
