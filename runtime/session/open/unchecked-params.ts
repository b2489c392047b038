/** The rule that params which another party chooses need a schema, since `type<T>()` checks nothing. */
import type { Protocol } from "../../../dsl/application/protocol.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import { parseParams } from "../../origin/params.ts";
import { isPlainObject } from "../../value/plain.ts";

type ParamsOf = Pick<
  Protocol<unknown, Participants, unknown, unknown>,
  "digest" | "params" | "uncheckedParams"
>;

/**
 * Returns true if a new session of `version`, which is `current` or an earlier version of it, would
 * run on params that no schema has checked.
 * @param sent the params as the other party sent them
 */
export function hasUncheckedParams(current: ParamsOf, version: ParamsOf, sent: unknown): boolean {
  if (version.params !== undefined) return false;
  if (version.uncheckedParams === true) return true;
  if (version.digest === current.digest) return false;
  // A version that 0.5 froze does not say whether it has params. It may begin a session without any,
  // if the current version's actions need none.
  const isEmpty = isPlainObject(sent) && Object.keys(sent).length === 0;
  return !isEmpty || "issue" in parseParams(current.params, sent);
}

/** @param source who chooses the params, such as "a client" */
export function uncheckedParamsError(protocol: string, source: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    what: `${source} chooses the params, but they have no schema, and type<T>() checks nothing`,
    todo: "Write a schema in the choreography, as in params: z.object({ count: z.int() }), and run aura generate. That makes a new version, and the earlier one only resumes its sessions",
    where: { protocol },
  });
}
