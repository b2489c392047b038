/** What people type to two devices that share an account, over a relay. */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { afterAll, expect, it, vi } from "vitest";
import { createAccount, joinAccount } from "../../agent/index.ts";
import { startRelay } from "../../agent/relay/server.ts";
import { DeviceConsole } from "../../cli/device-console.ts";
import { Questions } from "../../cli/questions.ts";
import { virtualClock, wallClock } from "../../runtime/index.ts";

const cwd = mkdtempSync(join(tmpdir(), "aura-device-"));
const time = wallClock({ epochMs: 1000 });
const closers: (() => Promise<void>)[] = [];
afterAll(async () => {
  for (const close of closers.toReversed()) await close();
});

async function sitAt(name: string, agrees: boolean) {
  const said: string[] = [];
  const say = (line: string): void => void said.push(line);
  const host = { cwd, out: say, error: say };
  const console = await DeviceConsole.open({ folder: join(cwd, name), time, agrees }, host);
  closers.push(() => console.close());
  const keyboard = new PassThrough();
  void console.run(keyboard);
  const hears = (what: RegExp): Promise<string> =>
    vi.waitFor(() => {
      const line = said.find((each) => what.test(each));
      expect(line, said.join("\n")).toBeDefined();
      return line ?? "";
    }, 30_000);
  const type = (line: string): void => {
    say(`> ${line}`);
    keyboard.write(`${line}\n`);
  };
  return { type, hears, said };
}

it("a laptop invites a phone, and the two derive a key when both say yes", async () => {
  const relay = await startRelay({ host: "127.0.0.1", port: 0, folder: join(cwd, "relay") });
  closers.push(relay.close);
  await createAccount({ folder: join(cwd, "laptop") }, "laptop", relay.url);
  const laptop = await sitAt("laptop", true);
  laptop.type("invite");
  const line = await laptop.hears(/aura device join/);
  await joinAccount({ folder: join(cwd, "phone") }, "phone", line.split(" ").at(-1) ?? "", time);
  const phone = await sitAt("phone", false);
  await laptop.hears(/^phone has joined the account/);
  const asking = setInterval(() => laptop.type("devices"), 200);
  await laptop.hears(/phone +there/);
  clearInterval(asking);
  laptop.type("share 2");
  await phone.hears(/laptop wants any 2 of laptop, phone to use the dkd key. Type yes or no/);
  phone.type("yes");
  await phone.hears(/laptop wants the account to have a new dkd key/);
  phone.type("yes");
  await laptop.hears(/Any 2 of laptop, phone can use the dkd key together/);
  laptop.type("watch");
  laptop.type("derive mail \u202Eother");
  await phone.hears(/derive the key of mail \\u\{202e\}other/);
  const [unwanted] = (await laptop.hears(/dkd +\w+: waits for phone/)).trim().split(" ");
  laptop.type("watch");
  laptop.type(`cancel ${unwanted}`);
  await phone.hears(/^That question is over/);
  laptop.type("derive mail ada@example.org");
  await phone.hears(/laptop wants to derive the key of mail ada@example.org/);
  // Soon after a question was withdrawn, the first one does not count.
  phone.type("yes");
  phone.type("y");
  expect(await laptop.hears(/mail ada@example.org: [0-9a-f]{64}$/)).toBeDefined();

  phone.type("lock backup");
  await phone.hears(/Only phone may backup/);
  laptop.type("lock backup");
  const looking = setInterval(() => laptop.type("sessions"), 200);
  const [id = ""] = (await laptop.hears(/take-lock/)).trim().split(" ");
  clearInterval(looking);
  laptop.type(`cancel ${id}`);
  await laptop.hears(/the holder of laptop has ended it/);
});

it("of two questions, the second one comes when the first has its answer", async () => {
  const said: string[] = [];
  const questions = new Questions((line) => void said.push(line), virtualClock());
  const asking = new AbortController();
  const answers = [questions.ask("Tea?", asking), questions.ask("Milk?", asking)];
  expect(said).toEqual(["Tea? Type yes or no."]);
  questions.answer(true);
  expect(said.at(-1)).toBe("Milk? Type yes or no.");
  questions.answer(false);
  expect(await Promise.all(answers)).toEqual([true, false]);
});

it("a yes to a question that was withdrawn just now is not taken for the next", async () => {
  const said: string[] = [];
  const questions = new Questions((line) => void said.push(line), virtualClock());
  const tea = new AbortController();
  const answers = [questions.ask("Tea?", tea), questions.ask("All keys?", new AbortController())];
  tea.abort();
  expect(said.at(-1)).toBe("All keys? Type yes or no.");
  questions.answer(true);
  questions.answer(false);
  expect(await Promise.all(answers)).toEqual([false, false]);
});

it("who leaves something out is told what to type", async () => {
  await createAccount({ folder: join(cwd, "desktop") }, "desktop");
  const desktop = await sitAt("desktop", false);
  desktop.type("share two");
  await desktop.hears(/^Type share <threshold> \[key\]$/);
  desktop.type("derive mail");
  await desktop.hears(/^Type derive <application> <context>$/);
  desktop.type("invite gaurdian");
  await desktop.hears(/^Type invite \[guardian\]$/);
  desktop.type("veto");
  await desktop.hears(/^There is no command veto/);
  desktop.type("sign invoice 7");
  await desktop.hears(/no sig key yet. Type share <threshold> sig/);
  desktop.type("entrust 1");
  await desktop.hears(/has 0 guardians. Type invite guardian/);
  desktop.type("recover");
  await desktop.hears(/on a guardian's device: desktop is none/);
  desktop.type("unlock backup");
  await desktop.hears(/no such lock/);
  desktop.type("sessions");
  await desktop.hears(/nothing now/);
  desktop.type("yes");
  await desktop.hears(/Nobody has asked/);
});

it("a relay's address that is none is refused, and nothing is made of it", async () => {
  const folder = join(cwd, "tablet");
  await expect(createAccount({ folder }, "tablet", "--yes")).rejects.toThrow(/invalid relay URL/);
  await createAccount({ folder }, "tablet");
  await expect(createAccount({ folder }, "tablet")).rejects.toThrow(/has a device .* already/);
});
