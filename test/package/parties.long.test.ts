/** Parties in processes of their own, and in a browser. Reads dist/. */
import { execFile, fork, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { build } from "esbuild";
import { expect, it, onTestFinished } from "vitest";
import { checkPartyReceipt } from "../../hosts/device/contacts/receipt.ts";
import { freePort } from "../hosts/server/http.ts";
import { relayWith, temporaryFolder } from "../hosts/relay/harness.ts";
import { browserTest as test, openBrowser } from "../browser.ts";
import { generate, install, tsx } from "./project.ts";

const PATIENT = { timeout: 60_000 };

function party(relay: string, folder = temporaryFolder()) {
  const child = fork("dist/test/hosts/device/contacts/escrow-party.js", [folder, relay], {
    execArgv: [],
  });
  const news: Record<string, string> = {};
  child.on("message", (message: object) => Object.assign(news, message));
  onTestFinished(() => void child.kill("SIGKILL"));
  const heard = async (name: string, value?: string): Promise<string> => {
    while (news[name] === undefined || news[name] !== (value ?? news[name]))
      await once(child, "message");
    return news[name];
  };
  return { child, folder, news, heard };
}

it(
  "escrow runs between three accounts on two relays, with one killed halfway",
  PATIENT,
  async () => {
    const [near, far] = [await relayWith(), await relayWith()];
    const [buyer, killed, arbiter] = [
      party(await near.issue("buyer")),
      party(far.url),
      party(await near.issue("arbiter")),
    ];
    const cards = {
      buyer: await buyer.heard("card"),
      seller: await killed.heard("card"),
      arbiter: await arbiter.heard("card"),
    };
    buyer.child.send(cards);
    killed.child.send("handle");
    await killed.heard("step", "Decide");
    killed.child.kill("SIGKILL");
    await once(killed.child, "exit");
    const seller = party(far.url, killed.folder);
    expect(await seller.heard("card")).toBe(cards.seller);
    for (const { child } of [seller, arbiter]) child.send("handle");
    for (const { heard, news } of [buyer, seller, arbiter])
      expect([await heard("result"), news["error"]]).toEqual(["buyer", undefined]);
    const receipt = async () => {
      seller.child.send(await buyer.heard("session"));
      return checkPartyReceipt(await seller.heard("receipt"), cards);
    };
    await expect
      .poll(receipt, PATIENT)
      .toMatchObject({ outcome: { status: "completed" }, faults: [], doubts: [] });
  },
);

it("aura run plays a protocol between two terminals", PATIENT, async () => {
  const command = [
    "aura.js",
    "run",
    "dist/test/fixtures/protocols/checkout/generated/checkout.protocol.js",
    "--port",
    await freePort(),
  ];
  const run = (...flags: string[]) => promisify(execFile)(process.execPath, [...command, ...flags]);
  const ends = await Promise.all([
    run("--role", "shop", "--inputs", '{"cents":450}'),
    run("--role", "customer", "--params", '{"item":"tea"}', "--inputs", '{"address":"Elm"}'),
  ]);
  for (const { stdout } of ends) expect(JSON.parse(stdout)).toEqual({ order: "tea to Elm" });
});

/** A project with the packed package, the checkout, and the manual's server and client. */
function checkoutProject(port: string): string {
  const project = temporaryFolder();
  install(project, "zod", "tsx");
  const blocks = readFileSync("docs/guides/web.md", "utf8").matchAll(/```mts (\S+)\n(.*?)```/gs);
  const files = new Map([...blocks].map(([, file = "", code = ""]) => [file, code]));
  for (const file of ["checkout.ts", "server.ts", "client.ts"]) {
    const code = files.get(file) ?? "";
    expect(code.split("\n").length).toBeLessThanOrEqual(15);
    writeFileSync(join(project, file), code);
  }
  expect(generate(project, "checkout.ts").status).toBe(0);
  writeFileSync(
    join(project, "shop.ts"),
    `import { existsSync, readFileSync } from "node:fs";
    import { server } from "./server.js";
    // The server admits only the pages of its own origin.
    server.on("request", ({ url }, response) =>
      url.endsWith(".js") && existsSync("public" + url)
        ? response.setHeader("content-type", "text/javascript").end(readFileSync("public" + url))
        : response.end(${JSON.stringify(clientPage)}),
    );
    server.listen(${port}, "127.0.0.1", () => console.log("ready"));`,
  );
  writeFileSync(
    join(project, "page.ts"),
    `import { buy } from "./client.js";
    console.log(await buy("ws://127.0.0.1:${port}").result);`,
  );
  return project;
}

const clientPage = `<!doctype html>
<script type="module" src="/page.js"></script>`;

test("the manual's client runs in Chromium", PATIENT, async () => {
  const shopPort = await freePort();
  const project = checkoutProject(shopPort);
  const shop = spawn(process.execPath, [...tsx, "shop.ts"], {
    cwd: project,
    stdio: ["ignore", "pipe", "inherit"],
  });
  onTestFinished(() => void shop.kill());
  expect(String(await Promise.race([once(shop.stdout, "data"), once(shop, "exit")]))).toBe(
    "ready\n",
  );
  await build({
    absWorkingDir: project,
    entryPoints: ["page.ts"],
    outdir: "public",
    bundle: true,
    splitting: true,
    minify: true,
    format: "esm",
    external: ["crypto"],
  });
  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  page.on("pageerror", console.error);
  const [printed] = await Promise.all([
    page.waitForEvent("console", PATIENT),
    page.goto(`http://127.0.0.1:${shopPort}`, PATIENT),
  ]);
  expect(printed.text()).toBe("tea for ann, 12 Elm Street");
});
