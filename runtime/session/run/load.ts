/** Provides `on-demand.ts` without a pause. Browser bundles download it at first use instead (see package.json). */
import type { Awaitable } from "../../../dsl/action.ts";
import * as onDemand from "./on-demand.ts";

export function loadOnDemand(): Awaitable<typeof onDemand> {
  return onDemand;
}
