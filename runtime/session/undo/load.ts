/** Provides compensation without a pause. Browser bundles download it at first use instead (see package.json). */
import type { Awaitable } from "../../../dsl/action.ts";
import * as undoing from "./undoing.ts";

export function loadUndoing(): Awaitable<typeof undoing> {
  return undoing;
}
