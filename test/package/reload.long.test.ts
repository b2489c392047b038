/** `connect({ folder })` in Chromium, from a split bundle. Reads dist/. */
import { build } from "esbuild";
import type { Page } from "playwright-core";
import { expect, onTestFinished } from "vitest";
import { serve } from "../../hosts/server/index.ts";
import { temporaryFolder } from "../hosts/relay/harness.ts";
import { localServer } from "../hosts/server/http.ts";
import { stalled } from "../hosts/server/shop.ts";
import { browserTest as test, openBrowser } from "../browser.ts";
import { stages } from "../contracts/payments/generated/stages.protocol.ts";
import { checkout } from "../fixtures/protocols/checkout/generated/checkout.protocol.ts";

const PATIENT = { timeout: 60_000 };

/** It orders the item in its URL, and shows how that ends. Like React's StrictMode, it closes its first run at once. */
const CLIENT = `
import { connect } from "./dist/hosts/client/index.js";
import { checkout } from "./dist/test/fixtures/protocols/checkout/generated/checkout.protocol.js";
const params = { item: location.pathname.slice(1) };
const start = () => connect(checkout, { url: location.origin, role: "customer", folder: "shop", params, inputs: {} });
void start().close();
document.body.textContent = await start().result.then(({ order }) => order, (error) => error.reason ?? error.message);`;

/** At /stay, it begins a session in the same folder that may wait for over 40 days. */
const PATIENT_CLIENT = `
import { ask } from "./dist/hosts/client/index.js";
import { stages } from "./test/contracts/payments/generated/stages.protocol.ts";
if (location.pathname === "/stay") {
  const actions = { provider: { Deposit: ask, Balance: ask } };
  const run = connect(stages, { url: location.origin + "/stages", role: "provider", folder: "shop", actions });
  for await (const prompt of run.prompts()) document.body.textContent = await run.stored().then(() => prompt.step);
}${CLIENT}`;

async function openShop(hasLogins = false, contents = CLIENT) {
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: "." },
    outdir: "/",
    bundle: true,
    splitting: true,
    write: false,
    format: "esm",
    external: ["crypto"],
  });
  const [{ server, port }, save] = [await localServer(), stalled<void>()];
  server.on("request", ({ url }, response) => {
    const script = outputFiles.find(({ path }) => path === url)?.text;
    response.setHeader("content-type", script === undefined ? "text/html" : "text/javascript");
    response.end(script ?? '<body><script type="module" src="/stdin.js"></script>');
  });
  const service = serve(checkout, {
    server,
    role: "shop",
    authenticate: ({ request }) => !hasLogins || request.headers.cookie,
    reauthenticate: hasLogins,
    inputs: {},
    store: false,
    save: save.run,
    closeTimeout: 0,
    onError: () => undefined,
  });
  const browser = await openBrowser();
  onTestFinished(async () => {
    await Promise.all([browser.close(), service.close()]);
    server.close();
  });
  const profile = await browser.newContext();
  const visit = async (item: string): Promise<Page> => {
    const page = await profile.newPage();
    await page.goto(`http://127.0.0.1:${port}/${item}`);
    return page;
  };
  const saves = async (count: number): Promise<void> => {
    await expect.poll(() => save.calls, PATIENT).toBe(count);
  };
  return { server, profile, visit, save, saves };
}

function shown(page: Page) {
  return expect.poll(() => page.innerText("body"), PATIENT);
}

/** The sessions that have records or a generation. With `days`, their records first become so much older. */
function sessionsIn(page: Page, days = 0): Promise<number> {
  return page.evaluate(async (ms) => {
    const done = <Result>(request: IDBRequest<Result>) =>
      new Promise<Result>((resolve) =>
        request.addEventListener("success", () => resolve(request.result)),
      );
    const database = await done(indexedDB.open("aura-client/shop"));
    const store = database.transaction("parts", "readwrite").objectStore("parts");
    const parts: { path: string; number: number }[] = await done(store.getAll());
    await done(store.clear());
    for (const part of parts)
      await done(store.put({ ...part, number: part.number && part.number - ms }));
    database.close();
    return new Set(parts.map(({ path }) => /session-[^)]*/.exec(path)?.[0])).size;
  }, days * 86_400_000);
}

test("a reloaded page resumes its session, which a second tab cannot take", PATIENT, async () => {
  const { visit, save, saves } = await openShop();
  const [tea, coffee] = [await visit("tea"), await visit("coffee")];
  await saves(2);
  await tea.reload();
  await shown(await visit("coffee")).toBe("AlreadyOpen");
  expect(await sessionsIn(tea)).toBe(2);
  save.resolve();
  await shown(tea).toBe("tea to the counter");
  await shown(coffee).toBe("coffee to the counter");
  expect([save.calls, await sessionsIn(tea)]).toEqual([2, 0]);
});

test("users who log in with a cookie each resume their own session", PATIENT, async () => {
  const { visit, save, saves } = await openShop(true);
  const page = await visit("tea");
  const logIn = async (name: string): Promise<void> => {
    await page.evaluate((user) => (document.cookie = `user=${user}`), name);
    await page.reload();
  };
  await shown(page).toBe("Declined");
  await logIn("ann");
  await saves(1);
  await logIn("bob");
  await saves(2);
  await logIn("ann");
  save.resolve();
  await shown(page).toBe("tea to the counter");
  await logIn("bob");
  await shown(page).toBe("tea to the counter");
  expect([save.calls, await sessionsIn(page)]).toEqual([2, 0]);
});

test("a session that has long been unused is removed, unless it is running", PATIENT, async () => {
  const { visit, saves } = await openShop();
  const [tea, coffee] = [await visit("tea"), await visit("coffee")];
  await saves(2);
  await tea.close();
  expect(await sessionsIn(coffee, 91)).toBe(2);
  await visit("milk");
  await saves(3);
  expect(await sessionsIn(coffee)).toBe(2);
});

test("an unused session is kept for 90 days after its last deadline", PATIENT, async () => {
  const { server, visit, saves } = await openShop(false, PATIENT_CLIENT);
  const options = { server, path: "/stages", role: "shop", closeTimeout: 0 } as const;
  const service = serve(stages, {
    ...options,
    store: temporaryFolder(),
    authenticate: () => true,
    reauthenticate: false,
  });
  onTestFinished(() => service.close());
  const [stay, tea] = [await visit("stay"), await visit("tea")];
  await Promise.all([shown(stay).toBe("Deposit"), saves(1)]);
  await stay.close();
  expect(await sessionsIn(tea, 125)).toBe(2);
  await visit("coffee");
  await saves(2);
  expect(await sessionsIn(tea, 365)).toBe(3);
  await visit("milk");
  await saves(3);
  expect(await sessionsIn(tea)).toBe(3);
});

test("a page without IndexedDB is told so", PATIENT, async () => {
  const { profile, visit, save } = await openShop();
  await profile.addInitScript("delete window.indexedDB");
  await shown(await visit("tea")).toMatch(/IndexedDB .* pass folder: false/);
  expect(save.calls).toBe(0);
});

test("a logout ends another tab's run, and the next run starts afresh", PATIENT, async () => {
  const { visit, saves } = await openShop();
  const [tea, coffee] = [await visit("tea"), await visit("coffee")];
  await saves(2);
  await coffee.evaluate(() => void indexedDB.deleteDatabase("aura-client/shop"));
  for (const page of [tea, coffee])
    await shown(page).toMatch(/has deleted .* without that data\.$/);
  expect(await tea.evaluate(() => indexedDB.databases())).toEqual([]);
  await visit("tea");
  await saves(3);
  expect(await sessionsIn(tea)).toBe(1);
});
