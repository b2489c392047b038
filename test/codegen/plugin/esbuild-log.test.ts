import * as esbuild from "esbuild";
import { expect, it, onTestFinished, vi } from "vitest";
import forEsbuild from "../../../codegen/plugin/esbuild.ts";
import { server, shop } from "./shop.ts";

it.each([
  [undefined, 1],
  ["error", 0],
  ["silent", 0],
] as const)("at log level %s, prints %i warnings of a served role", async (logLevel, count) => {
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const { warnings } = await esbuild.build({
    absWorkingDir: shop({ "src/server.ts": server }).folder,
    entryPoints: ["src/page.ts"],
    outfile: "out/page.js",
    bundle: true,
    ...(logLevel && { logLevel }),
    plugins: [forEsbuild()],
  });
  const printed = write.mock.calls.filter(([text]) => String(text).includes("actions of 'shop'"));
  expect(printed).toHaveLength(count);
  expect(warnings).toHaveLength(1);
});
