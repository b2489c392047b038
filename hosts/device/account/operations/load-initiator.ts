/** Provides `initiator.ts` without real time passing. Browser bundles download it at first use instead (see package.json). */
import * as initiator from "./initiator.ts";

export async function loadInitiator(): Promise<typeof initiator> {
  return initiator;
}
