import { describe } from "vitest";
import { testMessages } from "./suite.ts";

describe("TypeScript 7.0", () => {
  testMessages("7.0");
});
