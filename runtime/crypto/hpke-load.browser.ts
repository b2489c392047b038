/** Replaces `hpke-load.ts` in browser bundles (see package.json): a page that seals nothing never downloads the suite. */
import { downloaded } from "../platform/download.ts";
import type * as hpke from "./hpke-suite.ts";

let loaded: typeof hpke | undefined;

export async function loadSuite(): Promise<typeof hpke> {
  return (loaded ??= await downloaded("encryption", import("./hpke-suite.ts")));
}
