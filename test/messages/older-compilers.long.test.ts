import { describe } from "vitest";
import { testMessages } from "./suite.ts";

describe.each(["5.9", "6.0"] as const)("TypeScript %s", (version) => {
  testMessages(version);
});
