import { execFileSync } from "node:child_process";
import { expect, it } from "vitest";

it("has no request's context even if the package is loaded during one", () => {
  const program = `
    const tenant = new (require("node:async_hooks").AsyncLocalStorage)();
    tenant.run("acme", () => {
      const { detached } = require("./hosts/server/store/detached.ts");
      detached(() => setImmediate(() => console.log(tenant.getStore() ?? "none")));
    });`;
  const output = execFileSync(process.execPath, ["--require", "tsx/cjs", "--eval", program]);
  expect(String(output).trim()).toBe("none");
});
