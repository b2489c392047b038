/**
 * The details of an error with the reason `InDoubt`: a role has failed, but a silent peer may have
 * completed the session, so the role can neither keep nor undo its side effects yet.
 */
import { isError } from "../../../dsl/support/built-ins.ts";
import type { Session } from "../../event/session.ts";
import type { Orphan } from "./orphan.ts";

/** A failed role that cannot tell yet whether its steps must be undone. @tier everyday */
export interface Doubt {
  readonly session: Session;
  readonly role: string;
  /** The finished steps that wait for the decision to keep or undo them. */
  readonly steps: readonly Orphan[];
  /** The devices whose records are still needed to decide whether the steps are kept or undone. */
  readonly missing: readonly string[];
  /**
   * Decides the outcome for this role alone, if a peer is permanently lost. The choice is
   * journalled, and is ignored once the ledger has decided. It can contradict the other devices.
   */
  readonly settle: (decision: "keep" | "undo") => void;
}

/**
 * Returns the doubt that an error with the reason `InDoubt` reports, or `undefined` for any other
 * value.
 * @tier everyday
 */
export function doubtOf(error: unknown): Doubt | undefined {
  const holder: Partial<Error> & { readonly doubt?: Doubt } = isError(error) ? error : {};
  return holder.doubt;
}
