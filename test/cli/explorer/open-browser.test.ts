import { chmodSync } from "node:fs";
import { delimiter, join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { openInBrowser } from "../../../cli/explorer/server.ts";
import { workbench } from "../../codegen/workbench.ts";

it("starts the browser without the secrets in the command's environment", async () => {
  const bench = workbench();
  onTestFinished(() => {
    vi.unstubAllEnvs();
    bench.close();
  });
  for (const opener of ["xdg-open", "open"]) {
    bench.write(opener, '#!/bin/sh\ncd "$(dirname "$0")" && env > draft && mv draft seen\n');
    chmodSync(join(bench.folder, opener), 0o755);
  }
  vi.stubEnv("PATH", [bench.folder, process.env["PATH"]].join(delimiter));
  const secrets = ["PASSPHRASE", "SECRET_KEY", "PREVIOUS_KEYS", "RELAY_DATABASE"];
  for (const name of [...secrets.map((each) => `AURA_${each}`), "PGPASSWORD"])
    vi.stubEnv(name, "sesame");
  vi.stubEnv("AURA_HARMLESS", "kept");
  openInBrowser("about:blank");
  await expect.poll(() => bench.list(".")).toContain("seen");
  expect(bench.read("seen").match(/^\w+=(?:sesame|kept)$/gm)).toEqual(["AURA_HARMLESS=kept"]);
});
