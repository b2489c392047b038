/**
 * Selects the rules for everything in a session that depends on its wire format. A role picks its
 * rules once, when it starts, and the interpreter asks them instead of testing the format. Format 0
 * scripts are converted when loaded, and follow the rules of format 1.
 */
import type { Script } from "../../dsl/projection/script.ts";
import { outgoing, outgoingTask } from "../value/outgoing.ts";
import type { FormatRules } from "./format-rules.ts";
import { format1Rules } from "./format1/rules.ts";

export type { FormatRules };

const currentRules: FormatRules = {
  openingParams: (params) => params,
  encodeParams: outgoing,
  parsesParams: true,
  encodePayload: outgoingTask,
  checkReceived: () => undefined,
  comparesResults: true,
  joinsCompleted: true,
  lendsShares: true,
};

/**
 * Returns the rules of format 1 if the script runs under a digest (version hash) that format 1
 * devices know, and otherwise the current rules. The choice depends only on the script, so all
 * participants agree without first learning which formats the others support.
 */
export function rulesFor(script: Pick<Script, "digest" | "legacyDigest" | "format">): FormatRules {
  const isFormat1 = script.format === undefined || script.digest === script.legacyDigest;
  return isFormat1 ? format1Rules : currentRules;
}
