/** Loads `on-demand.ts` at first use. */
import { failLoading } from "../../../runtime/platform/download.ts";
import type * as onDemand from "./on-demand.ts";

/** Kept, because even a repeated import takes real time, in which a virtual clock runs on. */
let loaded: typeof onDemand | undefined;

export async function loadOnDemand(): Promise<typeof onDemand> {
  return (loaded ??= await import("./on-demand.ts").catch(failLoading));
}
