import { createServer } from "vite";
import { describe, expect, it, onTestFinished } from "vitest";
import aura from "../../../codegen/plugin/vite.ts";
import { browserTest, openBrowser } from "../../browser.ts";
import type { Workbench } from "../workbench.ts";
import { deal, schemas, server, shop, stepLine } from "./shop.ts";

async function viteDev({ folder }: Workbench, alias: Record<string, string> = {}) {
  const dev = await createServer({
    root: folder,
    configFile: false,
    logLevel: "silent",
    server: { host: "127.0.0.1", port: 0 },
    resolve: { alias },
    optimizeDeps: { noDiscovery: true },
    plugins: [aura()],
  });
  onTestFinished(() => dev.close());
  await dev.listen();
  return { dev, url: dev.resolvedUrls?.local[0] ?? "" };
}

describe("vite dev", () => {
  browserTest("shows a refusal in the overlay, and reloads the page with new scripts", async () => {
    const project = shop({ "src/terms.ts": deal({ to: "nobody" }) });
    const { url } = await viteDev(project);
    const browser = await openBrowser();
    onTestFinished(() => browser.close());
    const page = await browser.newPage();
    const shown = (selector: string) => page.locator(selector).allInnerTexts().then(String, String);
    const expectRefusal = async () => {
      await expect.poll(() => shown("vite-error-overlay .message-body")).toMatch(/AURA\d{4}/);
      expect(await shown("vite-error-overlay .file")).toContain(`src/terms.ts:${stepLine}:`);
    };
    const expectPage = async (within: string) => {
      project.write("src/terms.ts", deal({ within }));
      await expect.poll(() => shown("body")).toContain(`"${within}"`);
      await expect.poll(() => shown("vite-error-overlay")).toBe("");
    };
    await page.goto(url);
    await expectRefusal();
    await expectPage("20s");
    await expectPage("21s");
    project.write("src/terms.ts", deal({ to: "nobody" }));
    await expectRefusal();
    await page.reload();
    await expectRefusal();
    // The scripts on disk are these already, so only the plugin can clear the overlay.
    await expectPage("21s");
  });

  it("refuses an alias that takes a schema from other code than the digest", async () => {
    const project = shop({
      "src/terms.ts": deal().replace("./schemas.ts", "rules"),
      "node_modules/rules/index.js": schemas(),
    });
    const { dev } = await viteDev(project, { rules: `${project.folder}/src/schemas.ts` });
    await expect(dev.transformRequest("/src/generated/deal.protocol.ts")).rejects.toMatchObject({
      message: expect.stringContaining("in the bundler it is src/schemas.ts"),
    });
  });

  it("follows changes after a restart", async () => {
    const project = shop();
    await (await viteDev(project)).dev.restart();
    project.write("src/offer.ts", deal({ name: "offer" }));
    await expect.poll(() => project.list("src/generated")).toContain("offer.protocol.ts");
  });

  it("refuses a served role's script to the browser, and not to the server", async () => {
    const { dev } = await viteDev(shop({ "src/server.ts": server }));
    await dev.environments.ssr.transformRequest("/src/generated/deal.shop.ts");
    await dev.transformRequest("/src/generated/deal.customer.ts");
    for (const query of ["", "?again", "?raw"])
      await expect(dev.transformRequest(`/src/generated/deal.shop.ts${query}`)).rejects.toThrow(
        "holds actions of 'shop'",
      );
  });
});
