/** Provides the vote of `failover` without a pause. Browser bundles download it at first use instead (see package.json). */
import type { Awaitable } from "../../../dsl/action.ts";
import * as failover from "./failover.ts";

export function loadFailover(): Awaitable<typeof failover> {
  return failover;
}
