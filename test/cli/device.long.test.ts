/** The interactive device, in the simulator. */
import { PassThrough } from "node:stream";
import { beforeEach, expect, it } from "vitest";
import { createAccount, needsPassphrase } from "../../hosts/device/index.ts";
import { DeviceConsole } from "../../cli/device/console.ts";
import { Keyboard } from "../../cli/device/keyboard.ts";
import { Questions } from "../../cli/device/questions.ts";
import { virtualClock } from "../../runtime/index.ts";
import { World } from "../hosts/device/world/world.ts";

let world = new World();
beforeEach(() => void (world = new World()));

const create = (name: string, relay?: string): Promise<void> =>
  createAccount(world.device(name).options(), name, relay);
const lastWord = (line: string): string => line.split(" ").at(-1) ?? "";

async function sitAt(name: string, agrees: boolean) {
  const said: string[] = [];
  const say = (line: string): void => void said.push(line);
  const console = await DeviceConsole.open(
    { ...world.device(name).options(), agrees },
    { cwd: "/", out: say, error: say },
  );
  const keyboard = new PassThrough();
  void console.run(new Keyboard(keyboard, say));
  const type = (line: string): void => void keyboard.write(`${line}\n`);
  /** Waits for a line, and consumes it. */
  const hears = async (what: RegExp): Promise<string> => {
    const index = (): number => said.findIndex((line) => what.test(line));
    await world
      .until(() => index() >= 0, 600)
      .catch(() => expect.fail(`no ${what} in:\n${said.join("\n")}`));
    return said.splice(index(), 1).join();
  };
  const answers = (line: string, what: RegExp): Promise<string> => (type(line), hears(what));
  return { type, hears, answers, said };
}

it("encrypts, counts, links, issues tickets and sets a passphrase", async () => {
  for (const name of ["ann", "ben"]) await create(name);
  const [ann, ben] = [await sitAt("ann", false), await sitAt("ben", false)];
  const ciphertext = lastWord(await ann.answers("encrypt two  spaces", /^Ciphertext/));
  await ann.answers(`decrypt "${ciphertext}"`, /^Plaintext: two {2}spaces$/);
  await ann.answers("count invoice 5", /^invoice: 1 to 5$/);
  const ticket = lastWord(await ann.answers("ticket", /^Ticket/));
  await ann.answers(`check-ticket ${ticket}`, /ticket of ann is valid/);
  await ann.answers("revoke-tickets", /^All tickets/);
  await ann.answers(`check-ticket ${ticket}`, /revoked/);
  for (const user of [ann, ben])
    for (const key of ["sig", "link"]) await user.answers(`share 1 ${key}`, /can use/);
  await ann.answers("offer", /then: link/);
  await ann.answers((await ben.answers("offer", /then: link/)).replace(/.*then: /, ""), /^Linked/);
  await ann.answers("links", /^ +[0-9a-f]{64}$/);
  await ann.answers("replace sig", /new sig key/);
  await ann.answers("passphrase\nsesame\nsesam", /passphrases differ/);
  await ann.answers("passphrase\nsesame\nsesame", /passphrase is set/);
  expect(await needsPassphrase(world.device("ann").options())).toBe(true);
  expect(ann.said.join()).not.toContain("sesam");
});

it("warns about a context that is not NFC, and derives from it as typed", async () => {
  await create("ann");
  const ann = await sitAt("ann", false);
  await ann.answers("share 1", /can use/);
  const composed = lastWord(await ann.answers("derive mail zo\u00EB", /^mail/));
  expect(ann.said.join()).not.toContain("NFC");
  expect(lastWord(await ann.answers("derive mail zoe\u0308", /^mail/))).not.toBe(composed);
  await ann.hears(/context is not in Unicode NFC/);
});

it("removes a lost device, and shows the result in status", async () => {
  await world.account(["laptop", "phone", "tablet"]);
  await world.close("laptop", "phone", "tablet");
  const [laptop, phone] = [await sitAt("laptop", false), await sitAt("phone", false)];
  laptop.type("lost tablet");
  await phone.hears(/laptop reports tablet as lost/);
  phone.type("yes");
  await laptop.hears(/^tablet has left/);
  expect(await phone.answers("status", /^Relay/)).toBe(
    "Relay: connected. Quorum: 2. Recoverable: no.",
  );
  await laptop.answers("invite", /device join/);
  await laptop.answers("cancel", /invitation was withdrawn/);
});

it("a laptop invites a phone, and the two derive a key when both say yes", async () => {
  await create("laptop", "ws://relay.invalid");
  const laptop = await sitAt("laptop", true);
  await world.run(world.join("phone", await laptop.answers("invite", /aura device join/)));
  const phone = await sitAt("phone", false);
  await laptop.hears(/^phone has joined the account/);
  await laptop.answers("devices", /phone +there/);
  laptop.type("share 2");
  await phone.hears(/laptop wants any 2 of laptop, phone to use the dkd key. Type yes or no/);
  phone.type("yes");
  await laptop.hears(/Any 2 of laptop, phone can use the dkd key together/);
  laptop.type("watch");
  laptop.type("derive mail \u202Eother");
  await phone.hears(/derive the key of mail \\u\{202e\}other/);
  const [unwanted] = (await laptop.hears(/dkd +\w+: waits for phone/)).trim().split(" ");
  laptop.type("watch");
  laptop.type(`cancel ${unwanted}`);
  await phone.hears(/^That question no longer needs/);
  laptop.type("derive mail ada@example.org");
  await phone.hears(
    /laptop wants to derive the key of mail ada@example.org. This device will learn the key, as will laptop/,
  );
  // Soon after a question was withdrawn, the first one does not count.
  phone.type("yes");
  phone.type("y");
  expect(await laptop.hears(/mail ada@example.org: [0-9a-f]{64}$/)).toBeDefined();

  phone.type("lock backup 2h");
  await phone.hears(/phone holds the backup lock for up to 2h/);
  await laptop.answers("lock backup", /phone.*lock|lock.*phone/);
  laptop.type("derive mail again");
  await phone.hears(/mail again/);
  laptop.said.length = 0;
  const [id = ""] = (await laptop.answers("sessions", /dkd/)).trim().split(" ");
  await laptop.answers(`cancel ${id}`, /cancelled by the user of laptop/);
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
  await create("desktop");
  const desktop = await sitAt("desktop", false);
  desktop.type("share two");
  await desktop.hears(/^Type share <threshold> \[key\]$/);
  desktop.type("derive mail");
  await desktop.hears(/^Type derive <application> <context>$/);
  desktop.type("invite gaurdian");
  await desktop.hears(/^Type invite \[guardian\] \[lifetime\]$/);
  await desktop.answers("lock backup 10x", /lease cannot be "10x"/);
  await desktop.answers("lock backup 4d", /lease cannot be .*262144s/);
  await desktop.answers("invite guardian 0m", /lifetime cannot be "0m"/);
  await desktop.answers("ticket 10m", /^Ticket: /);
  desktop.type("veto");
  await desktop.hears(/^There is no command veto/);
  desktop.type("sign invoice 7");
  await desktop.hears(/no sig key yet. Type share <threshold> sig/);
  desktop.type("entrust 1");
  await desktop.hears(/has 0 guardians. Type invite guardian/);
  desktop.type("recover");
  await desktop.hears(/on a guardian's device: desktop is not a guardian/);
  desktop.type("unlock backup");
  await desktop.hears(/no such lock/);
  desktop.type("sessions");
  await desktop.hears(/No running sessions/);
  desktop.type("yes");
  await desktop.hears(/No question is pending/);
});

it("a relay's address that is none is refused, and nothing is made of it", async () => {
  await expect(create("tablet", "--yes")).rejects.toThrow(/invalid relay URL/);
  await create("tablet");
  await expect(create("tablet")).rejects.toThrow(/already holds an account/);
});
