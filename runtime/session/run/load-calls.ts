/** Provides the options `each` and `inputs` without a pause. Browser bundles download them at first use instead (see package.json). */
import type { Awaitable } from "../../../dsl/action.ts";
import * as calls from "./call-options.ts";

export function loadCallOptions(): Awaitable<typeof calls> {
  return calls;
}
