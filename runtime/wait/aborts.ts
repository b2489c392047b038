/** How the aborts of a session end a wait. */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { Blame, ErrorPlace, ProtocolErrorReason } from "../../dsl/errors/errors.ts";
import type { WaitScope, Watch } from "./watch.ts";

/** The content of an abort record. */
export interface AbortCause {
  readonly author: string;
  readonly reason: ProtocolErrorReason;
  readonly detail: string | undefined;
  /** The record's text, for messages. */
  readonly sentence: string;
  /** The record quotes another device's abort, whose reason and detail these are. */
  readonly isPassedOn?: true;
}

/** The abort records of a session, from the point of view of one wait. */
export interface Aborts {
  /** The devices that have aborted. */
  readonly by: readonly string[];
  /** Those of them that aborted the awaited role. */
  readonly left: readonly string[];
  /** The author and the text of the first abort record. */
  readonly first?: { readonly author: string; readonly reason: string };
  /** The abort that ends the session, or else the wait. If its author passed another on, that one. */
  readonly cause?: AbortCause | undefined;
  /** Whether the aborts end the session for the waiting role. */
  readonly decided: boolean;
}

export interface SessionWait extends WaitScope {
  /** @param isOptional whether the wait can continue without the awaited role */
  readonly aborts: (isOptional?: boolean) => Aborts;
  /** Whether the step is in a block of a race, also through a call. */
  readonly isInRace?: boolean;
}

/** Advice after a failure without blame. A role cannot know its peers' side effects, so no advice is simply to repeat a session. */
export const checkBeforeRepeat = "Check what the session has already done before you repeat it";

/** Advice after a failure with blame. */
export const repeatWithoutBlamed: string = `${checkBeforeRepeat} without the devices that are blamed`;

/** Advice after a timeout. */
export const reachDevices: string = `Make sure that these devices are reachable. ${checkBeforeRepeat}`;

/** Advice after a `Disagreement`. */
export const computeAlike =
  "Check that schemas and steps at everyone do not depend on a library version, locale, clock or mutable state; or let one role compute the value and broadcast it";

/** A watch without a deadline that ends when the session is aborted. Other waits extend it. */
export function abortWatch(wait: SessionWait): Watch<ProtocolError, never> {
  // Runs for every action, and spreading `wait` is several times slower.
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

/** The error, if at least `needed` members of the vetoing family have aborted. */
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

/** Another device wrote the text. In quotes, it cannot pass for part of the message. */
function quotedReason(text: string | undefined): string {
  return text === undefined ? "" : `, for the reason ${JSON.stringify(text)}`;
}
