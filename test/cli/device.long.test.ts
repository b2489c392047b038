/** The interactive device, in the simulator. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { beforeEach, expect, it, onTestFinished } from "vitest";
import { createAccount, needsPassphrase } from "../../hosts/device/index.ts";
import { platformOf } from "../../hosts/device/folder/platform.ts";
import { writeWhole } from "../../runtime/platform/files.ts";
import { savedCooldown } from "../../cli/device/cooldown.ts";
import { Questions } from "../../cli/device/questions.ts";
import { virtualClock } from "../../runtime/index.ts";
import { isValid } from "../hosts/device/sign-bytes/scene.ts";
import { DAY, World } from "../hosts/device/world/world.ts";
import { seatIn } from "./seat.ts";

let world = new World();
beforeEach(() => void (world = new World()));

const create = (name: string, relay?: string): Promise<void> =>
  createAccount(world.device(name).options(), name, relay);
const lastWord = (line: string): string => line.split(" ").at(-1) ?? "";

const sitAt = (name: string, agrees: boolean, cooldown?: number) =>
  seatIn(world, name, agrees, cooldown);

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
  await ann.answers("links", /^ +[0-9a-f]{64}, key [\w-]{43}$/);
  await ann.answers("replace sig", /new sig key/);
  await ann.answers("passphrase\nsesame\nsesam", /passphrases differ/);
  await ann.answers("passphrase\nsesame\nsesame", /passphrase is set/);
  expect(await needsPassphrase(world.device("ann").options())).toBe(true);
  expect(ann.said.join()).not.toContain("sesam");
});

it("signs text, hex and a file as plain bytes, which the other user sees", async () => {
  const folder = mkdtempSync(`${tmpdir()}/aura-bytes-`);
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const members = ["laptop", "phone"];
  await world.run((await world.account(members)).makeKey("token", { members, threshold: 2 }));
  await world.close(...members);
  const [laptop, phone] = [await sitAt("laptop", false), await sitAt("phone", false)];
  const key = Buffer.from(
    lastWord(await phone.answers("verifying-key token", /^Public key \(hex/)),
    "hex",
  );
  writeFileSync(`${folder}/a file`, "\u001B[2J\u202E\n");
  for (const [value, message, shown] of [
    ["text two  spaces", Buffer.from("two  spaces"), 'text "two  spaces"'],
    ["hex 00 FF", Uint8Array.of(0, 255), "hex 00ff"],
    [
      `file ${folder}/a file`,
      Buffer.from("\u001B[2J\u202E\n"),
      String.raw`text "\u001b[2J\u{202e}\n"`,
    ],
  ] as const) {
    laptop.type(`sign-bytes token ${value}`);
    expect(await phone.hears(/laptop wants the token key to sign/)).toContain(shown);
    phone.type("yes");
    const signature = Buffer.from(
      lastWord(await laptop.hears(/^Signature \(base64url/)),
      "base64url",
    );
    expect(isValid(key, message, signature)).toBe(true);
  }
  laptop.type("sign-bytes token text no");
  await phone.hears(/wants the token key/);
  phone.type("no");
  await laptop.hears(/does not approve/);
  await laptop.answers("sign-bytes token hex 0x1", /not hexadecimal/);
  await laptop.answers("sign-bytes token two words", /Type text, hex or file/);
  await laptop.answers(`sign-bytes token file ${folder}/none`, /cannot be read.*ENOENT/);
  await laptop.answers(`sign-bytes token file ${folder}`, /not a regular file/);
  await laptop.answers("sign-bytes sig text hello", /sig key, which is reserved/);
  await laptop.answers("help", /sign-bytes <key> .* plain Ed25519 signature/);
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

it("follows the advice for one lost device of two, up to a working key", async () => {
  const folder = mkdtempSync(`${tmpdir()}/aura-roster-`);
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const members = ["laptop", "phone"];
  await world.run(
    (await world.account(members, ["bob"])).makeKey("dkd", { members, threshold: 2 }),
  );
  await world.close("laptop", "phone", "bob");
  const [laptop, bob] = [await sitAt("laptop", false), await sitAt("bob", false)];
  expect(await laptop.answers("derive mail ada", /aura device: override/)).not.toContain(
    "Home.lost",
  );
  for (const line of ["lost phone", "lost phone abandonKeys"])
    expect(await laptop.answers(line, /aura device: override/)).not.toMatch(/abandonKeys|guardian/);
  await bob.answers("override phone", /bob has no vote/);
  await laptop.answers("override laptop", /among the other members/);
  await laptop.answers(
    "override phone",
    /Too few shares will be left of dkd.*derived.*lost for good/,
  );
  await laptop.answers("no", /Nothing was changed/);
  await laptop.answers("override phone", /Continue\?/);
  await laptop.answers("yes", /have bob adopt it/);
  await bob.answers(`adopt ${folder}/roster`, /ENOENT.*Name the file/);
  const code = (await laptop.answers(`roster ${folder}/roster`, /must show/)).slice(-24, -1);
  await laptop.answers(`roster ${folder}/roster`, /Name a new file/);
  await bob.answers(`adopt ${folder}/roster`, new RegExp(`show ${code}`));
  await bob.answers("yes", /has adopted/);
  await laptop.answers("replaceKey dkd", /^Type replace <key>$/);
  await laptop.answers("replace dkd", /has a new dkd key/);
  await laptop.answers("entrust 1", /can recover/);
  await laptop.answers("derive mail ada", /^mail ada/);
});

it("recovers a phone after two days, while the guardians quit and return", async () => {
  const guardians = ["bob", "cy"];
  const phone = await world.account(["phone"], guardians);
  await world.run(phone.makeKey("dkd", { members: ["phone"], threshold: 1 }));
  await world.run(phone.entrust("dkd", { members: guardians, threshold: 2 }));
  await world.close("phone", ...guardians);
  const visit = async (name: string): Promise<void> => {
    const guardian = await sitAt(name, true);
    await world.pass(60);
    await guardian.quit();
  };
  const bob = await sitAt("bob", true);
  await bob.answers("cancel-recovery", /has withdrawn/);
  await world.run(world.join("new", await bob.answers("recover", /aura device join/)));
  const owner = await sitAt("new", true);
  await world.pass(60);
  await bob.quit();
  await owner.answers("status", /^Recovery to new: open, waiting for cy/);
  for (const name of ["cy", "bob", "cy"]) await visit(name);
  await owner.answers("status", /^Recovery to new: open, in its cooldown/);
  await world.pass(2 * DAY);
  await owner.answers("status", /^Recovery to new: open, waiting for .*bob/);
  for (let round = 0; round < 3; round += 1) for (const name of guardians) await visit(name);
  await owner.answers("status", /^Recovery to new: adopted/);
  await owner.answers("derive mail ada", /^mail ada/);
  await owner.answers("replace dkd", /has a new dkd key/);
  owner.said.length = 0;
  await owner.answers("status", /^Guardian cy must come online/);
});

it("remembers the latest cooldown, and refuses a damaged one", async () => {
  await create("ann");
  const options = world.device("ann").options();
  expect(await savedCooldown(options)).toBeUndefined();
  for (const cooldown of [DAY, 600, undefined]) await (await sitAt("ann", false, cooldown)).quit();
  expect(await savedCooldown(options)).toBe(600);
  const { files } = await platformOf(options).openDisk(options.folder, () => undefined, {});
  writeWhole(files, options.folder, "cli-cooldown", Buffer.from("60"));
  await expect(sitAt("ann", false)).rejects.toThrow(/is damaged.*--cooldown/);
  await (await sitAt("ann", false, DAY)).quit();
  expect(await savedCooldown(options)).toBe(DAY);
});

it("advises no guardians to an account without them", async () => {
  const members = ["laptop", "phone"];
  await world.run((await world.account(members)).makeKey("dkd", { members, threshold: 2 }));
  await world.close(...members);
  const laptop = await sitAt("laptop", true);
  await laptop.answers("override phone", /continues without/);
  await laptop.answers("status", /too few shares left/);
  await laptop.answers("derive mail ada", /without phone. Call replaceKey/);
});

/** Bob, whose saved cooldown is five minutes, starts to recover the phone. All others but the new device are closed. */
async function recovering(guardians: readonly string[]) {
  const members = ["laptop", "phone"];
  const home = await world.account(members, [...guardians]);
  await world.run(home.makeKey("dkd", { members, threshold: 2 }));
  await world.run(home.entrust("dkd", { members: guardians, threshold: 2 }));
  await world.close(...members, ...guardians);
  await (await sitAt("bob", true, 300)).quit();
  const bob = await sitAt("bob", true);
  await world.run(world.join("new", await bob.answers("recover phone", /aura device join/)));
  await bob.hears(/^The cooldown is 5 minutes/);
  return { bob, owner: await sitAt("new", true, 300) };
}

it("explains a refusal, a no and a quit during a recovery", async () => {
  const { bob } = await recovering(["bob", "cy", "di", "ed"]);
  const undecided = await sitAt("cy", false, 300);
  await undecided.hears(/cooldown is 5 minutes. Do the new device/);
  await undecided.quit();
  await undecided.hears(/^You will be asked again/);
  expect(undecided.said.join()).not.toMatch(/no longer needs|declined/);
  const cy = await sitAt("cy", false);
  await cy.hears(/Do the new device/);
  await cy.answers("no", /only this guardian's part.*bob must type recover again/);
  await sitAt("di", true);
  await bob.shows(/di: .*is 5 minutes and this guardian's is 2 days.*longer one/);
  await bob.quit();
  await bob.hears(/^The recovery continues when you reopen/);
  expect(bob.said.join()).not.toContain("invitation");
  const laptop = await sitAt("laptop", false);
  await laptop.hears(/cooldown is 5 minutes, during which no is a veto/);
  await laptop.answers("no", /^This device vetoes/);
});

it("says whom to open after a recovery, and tells the removed device", async () => {
  const { owner } = await recovering(["bob", "cy"]);
  await sitAt("cy", true, 300);
  await owner.shows(/^Key dkd.*not usable yet: open laptop to finish/);
  const phone = await sitAt("phone", false);
  await phone.hears(/have recovered the account/);
  await phone.answers("derive mail ada", /^This device was removed/);
  phone.said.length = 0;
  await phone.answers("status", /^Relay/);
  expect(phone.said[0]).toMatch(/^This device was removed/);
});

it("a laptop invites a phone, and the two derive a key when both say yes", async () => {
  await create("laptop", "ws://relay.invalid");
  const laptop = await sitAt("laptop", true);
  await world.run(world.join("phone", await laptop.answers("invite", /aura device join/)));
  const phone = await sitAt("phone", false);
  await laptop.hears(/^phone has joined the account/);
  await laptop.answers("devices", /phone +online/);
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
  await desktop.hears(/^There is no such command/);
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
