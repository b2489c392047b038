/** The README's programs on the older compilers. `readme.test.ts` has TypeScript 7.0. */
import { it } from "vitest";
import { readmeProject } from "./readme-project.ts";

const { expectQuotedMistakes } = readmeProject();

it.each(["5.9", "6.0"] as const)(
  "compiles on TypeScript %s, which refuses the two quoted mistakes and nothing else",
  (version) => expectQuotedMistakes(version),
);
