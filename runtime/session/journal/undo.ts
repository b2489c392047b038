/** What a role's effects need of its compensation, which `../undo/` implements. */
import type { Session } from "../../event/session.ts";
import type { Knowledge } from "../../interpreter/instruction.ts";
import type { SecretFields } from "../../value/secret-fields.ts";
import type { BlockId } from "./lost-blocks.ts";
import type { Orphan } from "./orphan.ts";

/** Starts the journal key of a step that may have to be undone although its session succeeds. Empty once it is kept. */
export const UNSETTLED = "undo unsettled ";

/** The key of the action that a journal entry is about. */
export function actionOf(key: string): string {
  return key.slice(key.indexOf("action "));
}

/** One call of an action. */
export interface ActionCall {
  /** The journal key of its answer. */
  readonly key: string;
  readonly step: string;
  readonly idempotencyKey: string;
  /** The name of the step's `undo`, if it has one. */
  readonly undo?: unknown;
  /** The fields of its answer that the step's schema marks as secret. */
  readonly secrets?: SecretFields | undefined;
  /** The blocks of races that it is in. */
  readonly blocks?: readonly BlockId[] | undefined;
}

/** Where an action was called: the source of its context. */
export interface Site extends Knowledge {
  readonly session: Session;
  readonly role: string;
  readonly call: string;
  readonly to?: string | undefined;
}

export interface Undoable {
  readonly call: ActionCall;
  readonly orphan: Orphan;
  /** No result can hold its answer, so it needs no decision. */
  readonly isUnused: boolean;
}

export interface Undoer {
  /** An `undo` is running or about to. */
  readonly isBusy: boolean;
  /** Steps wait to be undone, perhaps for a long time. */
  readonly isPending: boolean;
  /** Steps are left for the next start. */
  readonly isUnfinished: boolean;
  intend(key: string, site: Site): void;
  /** For a payload. */
  answered(key: string): void;
  /** Whether the step may have to be undone although the role has a result. */
  isUnsettled(key: string): boolean;
  /** Returns false if it cannot undo the step. */
  take(undoable: Undoable): boolean;
  /** Frees the settled steps of old segments. Returns which journal entries the others need. */
  prune(isOld: (key: string) => boolean): (key: string) => boolean;
  /** The role's effects have changed. */
  changed(): void;
  abandon(): void;
}
