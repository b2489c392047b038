/** Describes the device that ran a role's side effects, and must keep, undo or report them. */
import type { RoleEnv } from "../role/role-env.ts";
import type { CommitPoint } from "./commit-rule.ts";

/**
 * The device's services for keeping, undoing or reporting side effects. The optional fields come
 * from the scripts, so a role that ended before a restart lacks them.
 */
export interface Owner extends Pick<RoleEnv, "ledger" | "device" | "time"> {
  /** The protocol's messages after which earlier side effects are never undone. */
  readonly commitPoints?: readonly CommitPoint[];
  /** Returns true if the role is a client that has only `local` steps without side effects left. */
  readonly hasOnlyIdleSteps?: () => boolean;
}
