/** Replaces `load.ts` in browser bundles (see package.json). */
import { failLoading } from "../../platform/not-loaded.ts";
import { values } from "../bridge/values.ts";
import type * as onDemand from "./on-demand.ts";

let loaded: typeof onDemand | undefined;

export async function loadOnDemand(): Promise<typeof onDemand> {
  loaded ??= await import("./on-demand.ts").catch(failLoading);
  loaded.provide(values);
  return loaded;
}
