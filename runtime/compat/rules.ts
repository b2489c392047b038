/**
 * Everything in a session that depends on its format. A role picks its rules once, when it starts, and the stages ask
 * the rules instead of testing the format. Format 0 scripts are converted when loaded, and follow the rules of format 1.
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
};

/**
 * Format 1 rules apply if the script runs under a digest that format 1 devices know. So all participants pick the same
 * rules, without waiting for each other's format advertisements.
 */
export function rulesFor(script: Pick<Script, "digest" | "legacyDigest" | "format">): FormatRules {
  const isFormat1 = script.format === undefined || script.digest === script.legacyDigest;
  return isFormat1 ? format1Rules : currentRules;
}
