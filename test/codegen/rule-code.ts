/** A matcher for the generator's refusals. */
import { expect } from "vitest";

/** Matches exactly `message`, followed by the code of a rule. */
export function withRuleCode(message: string): unknown {
  const escaped = message.replaceAll(/[$()*+.?[\\\]^{|}]/g, "\\$&");
  return expect.stringMatching(new RegExp(`^${escaped} \\(AURA\\d{4}\\)$`));
}
