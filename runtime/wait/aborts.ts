/**
 * Ends a role's waits when its session is aborted, and builds the resulting errors. A device that
 * aborts writes an abort record to the ledger. Not every record ends the session: one member of a
 * family (a role played by several devices) can abort while the others continue.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { Blame, ErrorPlace, ProtocolErrorReason } from "../../dsl/errors/errors.ts";
import type { WaitScope, Watch } from "./watch.ts";

/** The content of an abort record. */
export interface AbortCause {
  readonly author: string;
  readonly reason: ProtocolErrorReason;
  readonly detail: string | undefined;
  /** The abort record's text, for error messages. */
  readonly sentence: string;
  /**
   * Set if the record quotes another device's abort, from which `reason` and `detail` then come.
   */
  readonly isPassedOn?: true;
}

/** The abort records of a session, from the point of view of one wait. */
export interface Aborts {
  /** The devices that have aborted the session. */
  readonly by: readonly string[];
  /** The devices that have aborted in the role from which this wait expects events. */
  readonly left: readonly string[];
  /** Set if the last of `left` aborted because a deadline of its own had passed. */
  readonly hasLastTimedOut?: boolean;
  /** The author and the text of the first abort record. */
  readonly first?: { readonly author: string; readonly reason: string };
  /**
   * The abort that ends the session, or else the one that ends the wait. For a forwarded abort,
   * this is the original.
   */
  readonly cause?: AbortCause | undefined;
  /**
   * True if the aborts end the whole session for the waiting role. False if there are none, or the
   * session can continue without their authors.
   */
  readonly decided: boolean;
}

/** The context of a wait inside a session, with access to the session's abort records. */
export interface SessionWait extends WaitScope {
  /**
   * Reads the session's abort records.
   * @param isOptional true if the wait can continue without the awaited role
   */
  readonly aborts: (isOptional?: boolean) => Aborts;
  /** True if the step is in a block of a race, directly or through a call. */
  readonly isInRace?: boolean;
}

/**
 * The advice after a failure without blame. A role cannot know its peers' side effects, so errors
 * never advise simply repeating a session.
 */
export const checkBeforeRepeat = "Check what the session has already done before you repeat it";

/** Advice after a failure with blame. */
export const repeatWithoutBlamed: string = `${checkBeforeRepeat} without the devices that are blamed`;

/** The advice in the error for a wait that timed out. */
export const reachDevices: string = `Make sure that these devices are reachable. ${checkBeforeRepeat}`;

/**
 * Advice after a `Disagreement`, in which devices computed different values for a step that all of
 * them run.
 */
export const disagreementAdvice =
  "Check that schemas, until and steps at everyone do not depend on a library version, locale, time zone, clock or mutable state. If one role broadcasts the value instead, the others must trust it";

/**
 * Says that devices computed different instants for the date `name`. The sentence has its own
 * advice, because peers see only the start of an error's cause.
 */
export function dateDisagreement(name: string): string {
  return `the roles disagree about the date of '${name.replace(/ .*/, "")}': make its until give one instant in every time zone and locale`;
}

/**
 * Returns the options for a `waitFor` that has no deadline, and ends with an error once the session
 * is aborted. Other waits override parts of them.
 */
export function abortWatch(wait: SessionWait): Watch<ProtocolError, never> {
  // Copy the fields by name, because this runs for every action and spreading `wait` is several
  // times slower.
  const { ledger, sessions, time, signals, place, backlog } = wait;
  return {
    ledger,
    sessions,
    time,
    signals,
    place,
    backlog,
    check: () => {
      const aborts = wait.aborts();
      return aborts.decided ? abortedError(aborts, place, []) : undefined;
    },
    deadline: Infinity,
    atDeadline: () => {
      throw new TypeError("a wait without a deadline timed out");
    },
    kind: "NewEvents",
    need: 0,
    missing: () => [],
    onWaiting: () => undefined,
  };
}

/**
 * Builds the `Aborted` error of a wait. It names the author of the abort that ended the session, or
 * all devices that aborted if the session continues.
 */
export function abortedError(
  { by, cause, decided }: Aborts,
  where: ErrorPlace,
  blamed: readonly Blame[],
): ProtocolError {
  const who = decided && cause !== undefined ? cause.author : by.join(", ");
  const what = `the session was aborted by ${who}${quotedReason(cause?.sentence)}`;
  const todo = blamed.length === 0 ? checkBeforeRepeat : repeatWithoutBlamed;
  const { reason = "Failed", detail } = cause ?? {};
  return new ProtocolError({ code: "Aborted", reason, detail, what, todo, where, blamed });
}

/** Returns a `Vetoed` error if at least `needed` members of the vetoing family have aborted. */
export function vetoError(
  { left, first }: Aborts,
  needed: number,
  where: ErrorPlace,
): ProtocolError | undefined {
  const by = [...new Set(left)].sort();
  if (by.length < needed) return undefined;
  const what = `the session was vetoed by ${by.join(", ")}${quotedReason(first?.reason)}`;
  return new ProtocolError({
    code: "Aborted",
    reason: "Vetoed",
    what,
    todo: checkBeforeRepeat,
    where,
  });
}

/**
 * Quotes an abort's reason. Another device wrote it, so it must not pass for part of the error
 * message.
 */
function quotedReason(text: string | undefined): string {
  return text === undefined ? "" : `, for the reason ${JSON.stringify(text)}`;
}
