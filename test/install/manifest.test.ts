/** The tarball's manifest and declarations suit the tools that will read them. */
import { expect, it } from "vitest";
import { tarball } from "../package/project.ts";
import { run } from "./processes.ts";

it("publint has no warning", async () => {
  expect(await run(".", "npx", "publint", "run", tarball(), "--strict")).toContain("Linting");
});

it("every entry point has types for ES modules and bundlers", { timeout: 900_000 }, async () => {
  expect(await run(".", "npx", "attw", tarball(), "--profile", "esm-only")).toContain(
    "aura-choreography/dsl",
  );
});
