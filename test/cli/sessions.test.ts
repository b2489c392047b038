/** The list of `aura sessions`, on SQLite. */
import { cpSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import Sqlite from "libsql";
import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import { ask, serve } from "../../hosts/server/index.ts";
import { aura } from "../codegen/workbench.ts";
import { bill } from "../contracts/haggle/generated/bill.protocol.ts";
import { stay } from "../contracts/stay/generated/stay.protocol.ts";
import { temporaryFolder } from "../hosts/relay/harness.ts";
import { frontOffice, mia, office, params, patiently, reviewed } from "./expense/office.ts";

afterEach(() => vi.unstubAllEnvs());

async function sessions(store: string, ...args: string[]) {
  const { code, out, errors } = await aura(store, ["sessions", ".", ...args]);
  const text = [...out, ...errors].join("\n");
  expect(text).not.toMatch(/sesame|[^\P{C}\n]/u);
  const lines = out
    .slice(1)
    .map((line) => line.replaceAll(/ +/g, " ").replaceAll(/\b\d+[dhms]\b(?: \d+[hms]\b)?/g, "T"));
  return { code, text, lines };
}

function filesOf(folder: string) {
  return [".", ...readdirSync(folder, { recursive: true, encoding: "utf8" })].map((name) => {
    const { size, mtimeMs, mode } = statSync(join(folder, name));
    return { name, size, mtimeMs, mode };
  });
}

function change(store: string, sql: string): void {
  const sqlite = new Sqlite(join(store, "sessions.db"));
  sqlite.exec(sql);
  sqlite.close();
}

it("shows a reassigned session with its current user", async () => {
  const store = temporaryFolder();
  const { service, claim } = await office(store);
  await claim("taxi");
  await service.reassign("taxi", { from: mia, to: "max" });
  expect((await sessions(store, "--user", "max")).lines[0]).toBe(
    "open expense taxi T max waits for max as manager to answer Approve (due in T)",
  );
  expect((await sessions(store, "--user", "Mia")).text).toBe("No sessions found.");
});

it("shows no deadline for an interrupt, for which service.list has the latest date", async () => {
  const store = temporaryFolder();
  const service = serve(bill, {
    store,
    role: ["guest", "desk"],
    actions: {
      guest: { "Pay | Waive": ask, Pay: ask, Waive: ask },
      desk: { Void: ask, Done: () => "done" },
    },
  });
  onTestFinished(() => service.close());
  await service.start({ id: "s" });
  await expect.poll(() => service.prompts(), patiently).toHaveLength(2);
  const [listed] = await service.list();
  const endless = listed?.waiting.filter(({ deadline }) => deadline.getTime() === 8.64e15);
  expect(endless).toMatchObject([{ step: "Void" }]);
  const { text } = await sessions(store);
  expect(text).toMatch(/Pay \| Waive \(due in/);
  expect(text).toMatch(/to answer Void(?! \()/);
});

it("lists and filters the sessions of all services while they run", async () => {
  const store = temporaryFolder();
  const { service, claim, approve, settle } = await office(store);
  expect((await sessions(store)).text).toBe("No sessions found.");
  for (const id of ["taxi", "hotel", "train"]) await claim(id);
  await claim("lunch", "max");
  await approve("hotel");
  await settle("train");
  await service.cancel("lunch", "sesame");
  await reviewed(store, "taxi", ["ann", "ben", "cy", "di"]);
  const { code, lines, text } = await sessions(store);
  expect([code, ...lines.slice(0, 3), ...lines.slice(3).toSorted()]).toEqual([
    0,
    "open expense taxi T Mia waits for Mia as manager to answer Approve (due in T)",
    "open expense hotel T Mia waits for provider to answer Settled (due in T)",
    "open review taxi T ann, ben, cy and 1 more waits for ann, ben, cy and 1 more as reviewer to answer Vote (due in T)",
    "0 stalled, 0 blocked, 3 open, 2 ended.",
    "ended expense lunch T max aborted T ago: Cancelled",
    "ended expense train T Mia completed T ago",
  ]);
  expect(text).toMatch(/Approve \(due in (?:7d|6d 23h)\)/);
  const filtered = async (flags: string) => (await sessions(store, ...flags.split(" "))).lines;
  expect(await filtered("--state open --limit 1")).toEqual([
    lines[0],
    "3 open. 2 not shown: raise --limit, or filter.",
  ]);
  expect(await filtered("--protocol review")).toEqual([
    lines[2],
    "0 stalled, 0 blocked, 1 open, 0 ended.",
  ]);
  for (const user of ["u7", "Mia"])
    expect(await filtered(`--user ${user}`)).toContain("0 stalled, 0 blocked, 2 open, 1 ended.");
  expect(await sessions(store, "taxi")).toMatchObject({
    code: 2,
    text: expect.stringMatching(/^several sessions/),
  });
  const [{ session = "" } = {}] = await service.list({ id: "taxi" });
  for (const args of [["taxi", "--protocol", "expense"], [session], [session.slice(0, 8)]])
    expect(JSON.parse((await sessions(store, ...args, "--json")).text)).toMatchObject({
      id: "taxi",
      session,
      waiting: [{ kind: "answer", step: "Approve", from: [{ role: "manager", user: "u7" }] }],
    });
  expect((await sessions(store, "sesame")).text).toMatch(/^the store has no session with that id/);
  await settle("taxi");
  expect(JSON.parse((await sessions(store, "--json")).text)).toMatchObject({
    counts: { open: 2, ended: 3 },
  });
});

it("shows why a session is blocked", async () => {
  const store = temporaryFolder();
  const first = await office(store);
  await first.claim("taxi");
  await first.service.close();
  const failure = new Error("no postgres://app:sesame@db/app?password=sesame");
  const { service } = await office(store, { failure });
  await service.answer("taxi", "Approve", { note: "" }, { user: mia });
  await expect
    .poll(async () => (await sessions(store, "--state", "blocked")).lines[0], patiently)
    .toBe(
      "blocked expense taxi T Mia cannot run: the actions function threw: no postgres://app:…@db/app?password=… (next attempt due in T)",
    );
  expect(JSON.parse((await sessions(store, "--state", "blocked", "--json")).text)).toMatchObject({
    sessions: [{ state: "blocked" }],
    counts: { blocked: 1 },
  });
});

it("shows a failed step, how to continue, and the cause after a cancellation", async () => {
  const store = temporaryFolder();
  const Payout = () => Promise.reject(new Error("no bank?token=sesame"));
  const service = serve(stay, {
    store,
    role: ["guest", "platform"],
    onFailure: "stall",
    onError: () => undefined,
    actions: { platform: { Charge: () => 1, Payout } },
  });
  onTestFinished(() => service.close());
  const first = async () => (await sessions(store)).lines[0];
  await service.start({ id: "b" });
  await expect
    .poll(first, patiently)
    .toBe("stalled stay b T - Payout failed after 1 attempt: no bank?token=…");
  expect((await sessions(store)).text).toMatch(/service\.retry\(id\).*service\.cancel\(id\)/);
  await service.cancel("b");
  await expect
    .poll(first, patiently)
    .toBe("ended stay b T - aborted T ago: Cancelled: no bank?token=…");
});

it("shows the clients that sessions wait for", async () => {
  const store = temporaryFolder();
  const { service, visit } = await frontOffice(store);
  await service.start({ id: "taxi", params, users: { manager: mia } });
  const run = visit(() => new Promise(() => undefined));
  await expect
    .poll(async () => (await sessions(store)).lines.slice(0, 2), patiently)
    .toEqual([
      expect.stringContaining("taxi T Mia waits for Mia as manager to connect"),
      expect.stringMatching(/expense [\da-f]{12} T Mia waits for Approve from Mia as manager/),
    ]);
  const [, { id } = { id: "" }] = await service.list();
  expect(JSON.parse((await sessions(store, id, "--json")).text)).toMatchObject({ id });
  await Promise.allSettled([run.result, service.cancel(id)]);
});

it("keeps control characters from the terminal, and prints an id that opens the session", async () => {
  const [store, id] = [temporaryFolder(), "a\u001b[2J\u009b\u202e\n\u{e0001}"];
  await (await office(store)).claim(id, id.repeat(99));
  const {
    lines: [line = ""],
  } = await sessions(store);
  expect(line.length).toBeLessThan(250);
  const { text } = await sessions(store, line.split(" ")[2] ?? "", "--json");
  expect(JSON.parse(text)).toMatchObject({ id });
});

it.each([
  ["after a crash", []],
  ["in a backup without the log's index", ["shm"]],
  ["after a shutdown", ["shm", "wal"]],
])("changes no file %s", async (_, absent: string[]) => {
  const [store, copy] = [temporaryFolder(), join(temporaryFolder(), "a ?#% b")];
  const { service, claim } = await office(store);
  await claim("taxi");
  if (absent.includes("wal")) await service.close();
  cpSync(store, copy, { recursive: true, filter: (path) => !path.endsWith(".lock") });
  for (const end of absent) rmSync(join(copy, `sessions.db-${end}`), { force: true });
  const before = filesOf(copy);
  expect((await sessions(copy)).lines).toContain("0 stalled, 0 blocked, 1 open, 0 ended.");
  expect(filesOf(copy)).toEqual(before);
});

it("takes keys from the environment or a file", async () => {
  const [store, secretKey] = [temporaryFolder(), Buffer.alloc(32, 251)];
  await (await office(store, { secretKey })).claim("taxi");
  const missing = expect.stringMatching(
    /key that encrypts the session is missing.*AURA_SECRET_KEY/,
  );
  expect(await sessions(store)).toMatchObject({ code: 1, text: missing });
  expect(await sessions(store, "taxi")).toMatchObject({ code: 2, text: missing });
  expect(readdirSync(store)).not.toContain("server.key");
  await reviewed(store, "paper", ["ann"]);
  vi.stubEnv("AURA_SECRET_KEY", "00".repeat(32));
  expect((await sessions(store)).text).toMatch(/paper.*1 session cannot be read/s);
  writeFileSync(join(store, "key"), `${secretKey.toString("base64")}\n`);
  expect((await sessions(store, "--key-file", "key")).text).toContain("2 open");
  vi.stubEnv("AURA_SECRET_KEY", secretKey.toString("hex"));
  expect((await sessions(store)).text).toContain("2 open");
  vi.stubEnv("AURA_SECRET_KEY", "sesame");
  expect((await sessions(store)).text).toMatch(/^AURA_SECRET_KEY holds no valid key/);
});

it("counts the sessions of each key, and says where the key is", async () => {
  const [store, secretKey] = [temporaryFolder(), Buffer.alloc(32, 251)];
  const { service, claim } = await office(store, { secretKey });
  await claim("taxi");
  await reviewed(store, "paper", ["ann"]);
  const own = expect.stringMatching(/^[\da-f]{64} 1 0 the store$/);
  expect(await sessions(store, "--keys")).toMatchObject({
    code: 1,
    lines: [own, `${service.publicKey} 1 0 missing`],
  });
  vi.stubEnv("AURA_PREVIOUS_KEYS", `${secretKey.toString("hex")},${"00".repeat(32)}`);
  expect((await sessions(store)).text).toMatch(/taxi.*1 session cannot be read/s);
  await service.cancel("taxi");
  const { code, lines, text } = await sessions(store, "--keys");
  expect([code, lines[0], lines[2]]).toEqual([
    0,
    `${service.publicKey} 0 1 AURA_PREVIOUS_KEYS #1`,
    own,
  ]);
  expect(text).not.toContain(secretKey.toString("hex"));
  await service.forget("taxi");
  expect((await sessions(store, "--keys")).lines[0]).toMatch(/ 0 0 .*no session needs it/);
  expect((await sessions(store, "--keys", "sesame")).code).toBe(2);
  vi.stubEnv("AURA_PREVIOUS_KEYS", "sesame");
  expect((await sessions(store)).text).toMatch(/^AURA_PREVIOUS_KEYS holds no valid key/);
});

it("lists around damaged sessions, and refuses a newer store", async () => {
  const store = temporaryFolder();
  const { service, claim } = await office(store);
  await claim("taxi");
  await service.close();
  change(
    store,
    `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 450)
    INSERT INTO aura_sessions (service, id, version, kind, is_open, head)
    SELECT service, i, version, kind, is_open, head FROM aura_sessions, n`,
  );
  for (const flags of [[], ["--state", "open"]])
    expect((await sessions(store, ...flags)).text).toMatch(
      /taxi.*450 sessions cannot be read: .* is damaged/s,
    );
  change(store, "UPDATE aura_session_settings SET value = '99' WHERE name = 'schema_version'");
  expect(await sessions(store)).toMatchObject({
    code: 2,
    text: expect.stringContaining("written by a newer version"),
  });
});

it.each([
  ["missing", "there is no session store in"],
  ["sessions.db", "the folder that holds sessions.db"],
  [".", "it is not a SQLite database"],
  ["postgre://aura:sesame@localhost/db", "the store is invalid"],
  ["password=sesame", "the store is invalid"],
  [". --key-file sesame", "--key-file does not name a file"],
  [". --secret-key=sesame", "unknown option"],
  [". --out page.html", "need a session"],
])("refuses aura sessions %s", async (line, advice) => {
  const folder = temporaryFolder();
  writeFileSync(join(folder, "sessions.db"), "text\n".repeat(999));
  const { code, errors } = await aura(folder, ["sessions", ...line.split(" ")]);
  expect([code, errors, readdirSync(folder)]).toEqual([
    2,
    [expect.stringContaining(advice)],
    ["sessions.db"],
  ]);
  expect(errors.join()).not.toContain("sesame");
});
