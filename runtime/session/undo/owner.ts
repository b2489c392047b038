/** The device that settles a role's effects. */
import type { RoleEnv } from "../role/role-env.ts";
import type { CommitPoint } from "./commit-rule.ts";

/**
 * The device's services for keeping, undoing or reporting side effects. The optional fields come
 * from the scripts, so a role that ended before a restart lacks them.
 */
export interface Owner extends Pick<RoleEnv, "ledger" | "device" | "time"> {
  readonly commitPoints?: readonly CommitPoint[];
  readonly hasOnlyIdleSteps?: () => boolean;
}
