/**
 * Defines orphans, and reports them to the application's `onOrphan`. An action is the application's
 * function for a step, and its *answer* is its return value. An *orphan* is a call of an action
 * that has run, or may have, although no session's result accounts for it. For example, an action
 * charges a card, the session then aborts, and the step has no `undo`. Only the application can
 * refund that charge.
 */
import type { Awaitable } from "../../../dsl/model/action.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Session } from "../../event/session.ts";
import { isPromise } from "../../task.ts";
import { INSPECT, loggable } from "../../value/loggable.ts";
import { isPlainObject } from "../../value/plain.ts";
import { withoutSecrets } from "../../value/secret-fields.ts";
import type { SecretFields } from "../../value/secret-fields.ts";
import { warn } from "../../warning.ts";

/**
 * The outcome of an action. It is `"unknown"` if the device stopped while the action was running.
 */
export type ActionEnd =
  | { readonly status: "answered"; readonly answer: unknown }
  | { readonly status: "threw"; readonly error: unknown }
  | { readonly status: "unknown" };

/**
 * An action whose answer is in no result, so that the application must undo or record its side effect. After a crash,
 * or if the handler throws, it is reported again, with the same `idempotencyKey`.
 * @tier everyday
 */
export type Orphan = ActionEnd & {
  /**
   * The session of the step. For a step of a called choreography, this and `role` are the outermost
   * caller's.
   */
  readonly session: Session;
  readonly role: string;
  /** The step's label. */
  readonly step: string;
  /** The idempotency key that the action received. */
  readonly idempotencyKey: string;
  /** True if the step has `once: true`. */
  readonly once: boolean;
  /**
   * True if the role was only interrupted. If it resumes, it may use this answer or call the action
   * again, so undo nothing yet.
   */
  readonly resumes: boolean;
};

export interface OrphanHandlers {
  /** Receives each orphan: an action whose return value is in no session's result. */
  readonly onOrphan?: ((orphan: Orphan) => Awaitable<void>) | undefined;
  /** Receives an error with the reason `Orphaned` if `onOrphan` throws, or is absent for a `once` action. By default it is logged. */
  readonly onError?: ((error: ProtocolError) => void) | undefined;
  /** Stores an orphan that no `onOrphan` has taken, for a later one. Absent on a host without storage. @internal */
  readonly keepOrphan?: ((orphan: Orphan) => Awaitable<void>) | undefined;
}

/** The advice for an orphan that its host has stored. */
export const KEPT_ADVICE =
  "Pass onOrphan to undo or record its side effect. The orphan is stored until a handler takes it";
const ADVICE = {
  noHandler: "Pass onOrphan to undo or record its side effect",
  resumes:
    "Undo nothing: the session resumes, and calls the action again with the same idempotencyKey",
  threw: "See this error's cause. A host with a store or folder reports the orphan again later",
  notStored: "The orphan could not be stored: see this error's cause, and settle its side effect",
};

const SECRETS = Symbol("secret fields");
const RETURNED = Symbol("returned answer");

/**
 * An orphan (an action whose answer is in no result) with two hidden properties: its answer's
 * secret fields, and a getter for the unmasked answer.
 */
interface Marked {
  readonly step: string;
  readonly answer?: unknown;
  readonly [SECRETS]?: SecretFields;
  readonly [RETURNED]?: () => unknown;
}

/**
 * Marks the secret fields of an orphan's answer, for `loggableOrphan`. Spread copies keep the mark.
 */
export function withSecrets<Value extends Marked>(orphan: Value, fields: SecretFields = []): Value {
  return fields.length === 0 ? orphan : { ...orphan, [SECRETS]: fields };
}

/** Returns the secret fields that `withSecrets` has marked. */
export function secretsOf(orphan: Marked): SecretFields | undefined {
  return orphan[SECRETS];
}

/**
 * Returns the copy of an orphan that the application gets. The secret fields of its answer can be
 * read, but print and serialise as `[secret]`. An answer that cannot be given a `toJSON`, such as a
 * string, is made non-enumerable instead.
 * @param more the fields that a host adds
 */
export function loggableOrphan<Value extends Marked, More extends object = object>(
  orphan: Value,
  more?: More,
): Value & More {
  const copy = Object.assign(loggable(orphan), more);
  const { answer, [SECRETS]: fields } = orphan;
  if (fields === undefined) return copy;
  Object.defineProperty(copy, SECRETS, { value: fields, enumerable: false });
  if (answer === undefined) return copy;
  Object.defineProperty(copy, RETURNED, { value: () => returnedAnswer(orphan) });
  const mask = { value: () => withoutSecrets(answer, fields) };
  const own = Array.isArray(answer) ? answer.slice() : isPlainObject(answer) && { ...answer };
  const value =
    own === false ? answer : Object.defineProperties(own, { toJSON: mask, [INSPECT]: mask });
  return Object.defineProperty(copy, "answer", { value, enumerable: own !== false });
}

/** Returns an orphan's answer as the action returned it, with no fields masked in its JSON. */
export function returnedAnswer(orphan: Marked): unknown {
  return orphan[RETURNED]?.() ?? orphan.answer;
}

/**
 * Passes an orphan to `onOrphan`. If there is none, the host keeps the orphan of a `once` action for
 * a later handler, and `onError` is told. Never throws or rejects.
 * @param isRetried true if the caller still has the orphan after `onOrphan` has failed, as in a
 * journal that stays. Otherwise the host keeps that one too
 * @returns false if the orphan was neither taken nor kept, so that it must be reported again
 */
export function reportOrphan(
  orphan: Orphan,
  handlers: OrphanHandlers,
  isRetried = true,
): Awaitable<boolean> {
  const { onOrphan } = handlers;
  // The journal has the action of a role that `resumes`.
  const keepOrphan = orphan.once && !orphan.resumes ? handlers.keepOrphan : undefined;
  const tell = (todo: string, isSettled: boolean, cause?: unknown): boolean => {
    tellError(orphanError(orphan, todo, cause), handlers);
    return isSettled;
  };
  const keep = (todo: string, cause?: unknown): Awaitable<boolean> =>
    attempt(
      () => keepOrphan?.(orphan),
      () => tell(todo, true, cause),
      (failure) => tell(ADVICE.notStored, false, failure),
    );
  const unkept = orphan.resumes ? ADVICE.resumes : ADVICE.noHandler;
  if (onOrphan === undefined) return !orphan.once || keep(keepOrphan ? KEPT_ADVICE : unkept);
  return attempt(
    () => onOrphan(loggableOrphan(orphan)),
    () => true,
    (cause) =>
      keepOrphan && !isRetried ? keep(ADVICE.threw, cause) : tell(ADVICE.threw, false, cause),
  );
}

/** Continues after a callback, synchronously unless it returns a promise. */
function attempt(
  callback: () => unknown,
  onReturn: () => boolean,
  onThrow: (error: unknown) => Awaitable<boolean>,
): Awaitable<boolean> {
  try {
    const returned = callback();
    return isPromise(returned) ? returned.then(onReturn, onThrow) : onReturn();
  } catch (error) {
    return onThrow(error);
  }
}

/** Passes an error to `onError`, or else logs it. Never throws. */
export function tellError(error: ProtocolError, { onError = warn }: OrphanHandlers): void {
  try {
    onError(error);
  } catch {
    warn(error);
  }
}

/**
 * Builds the `Orphaned` error. The answer may be private, so it is in a property that loggers do
 * not print.
 */
function orphanError(orphan: Orphan, todo: string, cause: unknown): ProtocolError {
  const { session, role, step, idempotencyKey, status, resumes } = orphan;
  const state = resumes ? "was interrupted" : "has no result with it";
  const error = new ProtocolError({
    code: "Aborted",
    reason: "Orphaned",
    what: `an action ${status === "answered" ? "has run" : "may have run"} with the idempotency key ${idempotencyKey}, and session ${session.id} ${state}`,
    todo,
    where: { protocol: session.protocol, role, step },
    cause,
  });
  return Object.defineProperty(error, "orphan", { value: loggableOrphan(orphan) });
}
