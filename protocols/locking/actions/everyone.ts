/** The result of taking a lock, which every role computes identically. */
import type { HeldLock, Requested } from "../context.ts";

/** Returns the token, holder and expiry of the granted lock. */
export function held({
  params,
  participants,
  Request,
}: Pick<Requested, "params" | "participants" | "Request">): HeldLock {
  return { token: Request.token, holder: participants.holder, until: Request.from + params.lease };
}
