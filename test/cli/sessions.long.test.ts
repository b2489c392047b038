/** `aura sessions` as a process beside a server: on PostgreSQL, under writes, and in a browser. It needs a build. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { virtualClock } from "../../runtime/index.ts";
import { browserTest as test, openBrowser } from "../browser.ts";
import { aura } from "../codegen/workbench.ts";
import { useDatabases } from "../hosts/database/stores.ts";
import { temporaryFolder } from "../hosts/relay/harness.ts";
import { root } from "../tidy/source.ts";
import { testWith } from "../tools.ts";
import { frontOffice, mia, office, params, patiently, reviewed } from "./expense/office.ts";

const database = useDatabases();
const [main, cwd] = [join(root, "aura.js"), join(root, "test/cli/expense")];
const run = (...args: string[]) => promisify(execFile)(process.execPath, [main, ...args], { cwd });

/** The texts of the page that a command serves. `SCREENSHOTS=folder` keeps a picture. */
async function seen(name: string, ...args: string[]) {
  const child = spawn(process.execPath, [main, ...args, "--no-open"], {
    cwd,
    stdio: ["ignore", "pipe", "inherit"],
  });
  onTestFinished(() => void child.kill());
  const [browser, printed] = await Promise.all([openBrowser(), once(child.stdout, "data")]);
  onTestFinished(() => browser.close());
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  await page.goto(/http:\S+/.exec(String(printed))?.[0] ?? "");
  const summary = (await page.locator(".summary, p.moment").allInnerTexts()).join("\n");
  const to = process.env["SCREENSHOTS"];
  if (to !== undefined) await page.screenshot({ path: join(to, `${name}.png`) });
  const lanes = (await page.locator(".lanes li").allInnerTexts()).map((text) =>
    text.replaceAll(/\s+/g, " "),
  );
  const arrows = await page.locator(".timeline .arrow").count();
  expect(await page.innerText("body")).not.toMatch(
    /epoch|no data|laptop|client-|server-0|another version/,
  );
  const source = await page.content();
  expect(source.match(/not heard from: server|by epoch \d|"token"/)?.[0]).toBeUndefined();
  child.kill("SIGINT");
  expect(await once(child, "exit")).toEqual([0, null]);
  return { summary, lanes, arrows };
}

testWith("PostgreSQL")("reads a schema in PostgreSQL as a user who may only select", async () => {
  const { url, sql } = await database();
  const said = async (...args: string[]) => {
    const { out, errors } = await aura(cwd, ["sessions", ...args]);
    expect([...out, ...errors].join()).not.toContain("sesame");
    return [...out, ...errors].join("\n");
  };
  expect(await said(`${url}&schema=aura_app`)).toContain("lacks the session tables");
  expect(await sql("SELECT FROM pg_namespace WHERE nspname = 'aura_app'")).toEqual([]);
  const { claim, settle } = await office(`${url}&schema=aura_app`);
  for (const id of ["taxi", "train"]) await claim(id);
  await settle("train");
  await sql("CREATE ROLE reader LOGIN; ALTER ROLE reader SET default_transaction_read_only = on");
  const reader = url.replace("aura@", "reader:sesame@");
  const store = `${reader}&schema=aura_app`;
  expect(await said(reader)).toContain("with ?schema= in the URL: aura_app");
  expect(await said(store)).toContain("Grant it USAGE on the schema aura_app, and SELECT");
  await sql(`GRANT USAGE ON SCHEMA aura_app TO reader;
    GRANT SELECT ON aura_app.aura_sessions, aura_app.aura_session_log, aura_app.aura_session_settings TO reader`);
  expect((await run("sessions", store)).stdout).toMatch(
    /taxi .* to answer Approve.*train .* completed/s,
  );
  expect(await said(store, "--state", "open")).toMatch(/\n1 open\.$/);
  const [, session = ""] = /"session": "(.{12})/.exec(await said(store, "taxi", "--json")) ?? [];
  expect(JSON.parse(await said(store, session, "--json"))).toMatchObject({ id: "taxi" });
  expect(await said(store.replace("reader:", "nobody:"))).toContain("Check the URL's user name");
});

it("reads SQLite while servers write, stop and start", async () => {
  const store = temporaryFolder();
  await (await office(store)).service.close();
  const counts: number[] = [];
  const read = async () => {
    while (counts.length < 5)
      counts.push(Number(/(\d+) ended/.exec((await run("sessions", store)).stdout)?.[1] ?? 0));
  };
  const write = async () => {
    for (let id = 0; counts.length < 5; id += 1) {
      const { service, claim, settle } = await office(store);
      await claim(`${id}`);
      await settle(`${id}`);
      await service.close();
    }
  };
  await Promise.all([read(), write()]);
  expect(counts).toEqual(counts.toSorted((a, b) => a - b));
  expect(counts[4]).toBeGreaterThan(counts[0] ?? 0);
});

test("shows a server's roles in conversation, what they wait for, and who was late", async () => {
  const [store, time] = [temporaryFolder(), virtualClock()];
  time.advanceTo(Math.floor(Date.now() / 1000) - 3 * 86_400);
  const start = time.epoch();
  const first = await office(store, { time });
  await first.claim("taxi");
  await first.service.close();
  time.advanceTo(start + 2 * 86_400);
  const second = await office(store, { time });
  await second.approve("taxi");
  const open = await seen("open", "sessions", store, "taxi");
  expect(open.summary).toMatch(
    /the server signed for .*manager.*waits for provider to answer Settled/s,
  );
  expect([open.arrows, ...open.lanes]).toEqual([
    2,
    expect.stringMatching(/^Mia as manager, on the server waits for Done from finance/),
    expect.stringMatching(/^finance on the server waits for Settled from provider, until \d+d/),
    expect.stringMatching(/^provider on the server is asked for Settled, until \d+d/),
  ]);
  await second.service.close();
  time.advanceTo(start + 15 * 86_400);
  const { service } = await office(store, { time });
  const endedSoon = () => (time.advanceTo(time.epoch() + 1), service.list({ ended: true }));
  await expect.poll(endedSoon, patiently).toHaveLength(1);
  expect((await seen("late", "sessions", store, "taxi")).summary).toMatch(
    /Timeout at Settled.*by 9d after the start; not heard from: provider/s,
  );
});

test("names the members of a family by their users, as text", async () => {
  const [store, markup] = [temporaryFolder(), "</script><b>ben"];
  const service = await reviewed(store, "paper", ["ann", markup]);
  await service.answer("paper", "Vote", true, { user: "ann" });
  const { lanes } = await seen("family", "sessions", store, "paper");
  expect(lanes[0]).toContain(`waits for Vote from ${markup}`);
  expect(lanes[2]).toContain(`${markup} as reviewer, on the server is asked for Vote`);
});

test("shows a session that has not begun, and a client's receipt", async () => {
  const store = temporaryFolder();
  const { service, visit } = await frontOffice(store);
  await service.start({ id: "taxi", params, users: { manager: mia } });
  expect((await seen("early", "sessions", store, "taxi")).summary).toContain(
    "waits for Mia as manager to connect",
  );
  const client = visit(async () => ({ note: "fine" }));
  await expect.poll(() => service.prompts(), patiently).toHaveLength(1);
  const [{ id } = { id: "" }] = await service.prompts();
  await service.answer(id, "Settled", "tx1");
  await client.result;
  const file = join(store, "receipt.json");
  writeFileSync(file, JSON.stringify(await service.receipt(id)));
  expect((await aura(cwd, ["receipt", "--check", file])).out).toContain(
    "the server signed for finance, provider",
  );
  const { summary, arrows } = await seen("receipt", "explore", ".", "--run", file);
  expect([arrows, summary]).toEqual([
    5,
    expect.stringMatching(/manager.*finance and provider finished/),
  ]);
});

it("says if the source is missing, or of another version", async () => {
  const store = temporaryFolder();
  await (await office(store)).claim("taxi");
  const args = ["sessions", store, "taxi", "--source", store, "--out", join(store, "page.html")];
  await expect(run(...args)).rejects.toThrow("the choreography expense is not in");
  writeFileSync(
    join(store, "contract.ts"),
    `import { choreography, one } from "aura-choreography/dsl";
export const expense = choreography("expense", { roles: { manager: one, finance: one }, session: "Approve", within: "1d" })
      .send("Approve", { by: "manager", to: "finance" }).returns("nothing");`,
  );
  const { stdout, stderr } = await run(...args);
  expect(stderr + stdout).toMatch(/another version.*written: /s);
});
