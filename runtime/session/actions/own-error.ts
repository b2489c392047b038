/** The reason of a `ProtocolError` that a user's function throws. */
import { ProtocolError } from "../../../dsl/errors.ts";
import type { ProtocolErrorReason } from "../../../dsl/errors.ts";

/**
 * Any other reason may come from a session or call that the function ran, and would be false of this session. A peer
 * that read `ServerFull`, for example, would retry and repeat the function's side effects.
 */
const KEPT = new Set<ProtocolErrorReason | undefined>([
  "Declined",
  "Rejected",
  "Outdated",
  "Failed",
]);

/** Throws the error again. A `ProtocolError` keeps its code, and usually gets the reason `ActionFailed`. */
export function rethrowOwn(cause: unknown): never {
  if (!(cause instanceof ProtocolError) || KEPT.has(cause.reason)) throw cause;
  const { code, what, todo, where, blamed, missing } = cause;
  throw new ProtocolError({
    code,
    reason: "ActionFailed",
    what,
    todo,
    where,
    blamed,
    missing,
    cause,
  });
}
