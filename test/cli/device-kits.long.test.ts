/** Recovery kits at the console of `aura device`, in the simulator. */
import { Readable } from "node:stream";
import { beforeEach, expect, it } from "vitest";
import { recoverFromKit } from "../../cli/device/kits.ts";
import { Keyboard } from "../../cli/terminal/keyboard.ts";
import { World } from "../hosts/device/world/world.ts";
import { seatIn } from "./seat.ts";

type Seat = Awaited<ReturnType<typeof seatIn>>;

let world = new World();
beforeEach(() => void (world = new World()));

/** Returns what `make-kit` has printed, and clears the screen. */
async function paperOf(seat: Seat) {
  const [id = ""] = /kit-[\w-]+/.exec(await seat.hears(/^Write down/)) ?? [];
  const relay = (await seat.hears(/^Relay URL/)).replace("Relay URL: ", "");
  const rows = seat.said.splice(0).filter((line) => /^ +\d+\. /.test(line));
  return { id, relay, rows, words: rows.join().match(/[a-z]+/g) ?? [] };
}

async function recover(name: string, paper: { relay: string; rows: string[] }, lost?: string[]) {
  const said: string[] = [];
  const say = (line: string): void => void said.push(line);
  const keyboard = new Keyboard(Readable.from([paper.rows.join("\r\n")]), say);
  const kit = { relay: paper.relay, lost };
  await world.run(recoverFromKit(world.device(name).options(), name, kit, keyboard, say));
  return said;
}

/** Two devices with a 2-of-2 key, whose users approve a kit. */
async function pairWithKit(command: string) {
  const members = ["laptop", "phone"];
  await world.run((await world.account(members)).makeKey("dkd", { members, threshold: 2 }));
  await world.close(...members);
  const [laptop, phone] = [
    await seatIn(world, "laptop", false),
    await seatIn(world, "phone", false),
  ];
  laptop.type(command);
  const question = await phone.hears(/^laptop wants the account to add the recovery kit kit-/);
  await phone.answers("yes", /entrust the dkd key and every later key to the recovery kit kit-/);
  phone.type("yes");
  return { laptop, phone, question, paper: await paperOf(laptop) };
}

it("makes a kit, checks it as pasted, and recovers the only device from it", async () => {
  await world.account(["phone"]);
  await world.close("phone");
  const phone = await seatIn(world, "phone", false);
  await phone.answers("share 1", /can use/);
  const key = await phone.answers("derive mail ada", /^mail ada/);
  await phone.answers("make-kit 2 days", /cooldown cannot be "2 days"/);
  phone.type("make-kit");
  const paper = await paperOf(phone);
  const { id, rows, words } = paper;
  expect([words.length, paper.relay]).toEqual([24, "ws://relay.invalid"]);
  await phone.answers("status", new RegExp(`^Recovery kit ${id}: recovers everything$`));
  await phone.answers("devices", new RegExp(`${id} a recovery kit$`));
  await phone.answers("entrust 1", /has 0 guardians/);

  phone.said.length = 0;
  for (const typed of [
    `\n${rows.join("\n")}`,
    `\n${words.join("\r\n\r\n")}`,
    ` ${words.join(" ")}`,
  ])
    await phone.answers(`check-kit${typed}\n`, /^These words would recover everything/);
  await phone.answers(`check-kit\n${words.with(6, "zzzz").join("\n")}\n`, /^word 7 is not/);
  await phone.answers(`check-kit\n${words.slice(1).join(" ")}\n\n`, /24 words, not 23/);
  await phone.answers(`check-kit\nmy kit\n${words.join("\n")}\n`, /^word 1 is not/);
  expect(phone.said.filter((line) => !/^Enter the kit's|words so far/.test(line))).toEqual([]);
  expect(await phone.answers("zebra", /command/)).not.toContain("zebra");
  await phone.quit();

  const reopened = await seatIn(world, "phone", false);
  expect(reopened.said.join()).not.toContain("cooldown");
  await reopened.quit();
  expect((await recover("new", paper))[0]).toMatch(/^This removes all other devices/);
  const owner = await seatIn(world, "new", false);
  await owner.hears(/^This device has the account/);
  expect(await owner.answers("derive mail ada", /^mail ada/)).toBe(key);
  const old = await seatIn(world, "phone", false);
  await old.shows(new RegExp(`^This device was removed.*someone else has the words of ${id}`));
});

it("asks the other device about a kit's use and its revocation", async () => {
  const { laptop, phone, question, paper } = await pairWithKit("make-kit");
  expect(question).toMatch(/read every key and document, and remove all devices at once/);
  await laptop.quit();
  await phone.answers("override laptop", /No recovery kit follows.*recover --lost laptop/);
  await phone.answers("no", /Nothing was changed/);
  await recover("new", paper, ["laptop"]);
  const owner = await seatIn(world, "new", false);
  await phone.hears(/recovery kit kit-\w+ were used .* to new, and to remove laptop.*no veto/);
  await phone.answers("no", /^This device stays out.*reopen it and answer yes/);
  await phone.quit();
  const again = await seatIn(world, "phone", false);
  await again.hears(/recovery kit kit-\w+ were used/);
  again.type("yes");
  await owner.shows(/^Key dkd: any 2 of phone, new; not entrusted$/);

  owner.type(`revoke-kit ${paper.id}`);
  await again.hears(/^new wants.* to revoke the recovery kit kit-.*no longer bring/);
  again.type("yes");
  await owner.hears(/is revoked. If its words were stolen/);
  await owner.answers(`check-kit\n${paper.rows.join("\n")}\n`, /would not recover/);
});

it("vetoes a kit with a cooldown, and follows the advice", async () => {
  const { laptop, phone, question, paper } = await pairWithKit("make-kit 2d");
  expect(question).toMatch(/unless one vetoes within 2 days/);
  await phone.answers("status", /^Recovery kit .*; cooldown of 2 days$/);
  await recover("thief", paper);
  await seatIn(world, "thief", false);
  await phone.hears(/were used .* to thief.*2 days, during which no is a veto/);
  const advice = await phone.answers("no", /^This device refuses the recovery/);
  await laptop.hears(/were used/);
  await laptop.hears(/no longer needs an answer/);
  await world.pass(10);
  phone.type(/revoke-kit [\w-]+/.exec(advice)?.[0] ?? "");
  await laptop.hears(/to revoke the recovery kit/);
  laptop.type("yes");
  await phone.hears(/is revoked/);
});

it("says to replace a kit after an override, and asks it to adopt nothing", async () => {
  const { laptop, phone, paper } = await pairWithKit("make-kit");
  await laptop.quit();
  await phone.answers("override laptop", /Continue\?/);
  await phone.answers("yes", new RegExp(`^Type make-kit, and then revoke-kit ${paper.id}`));
  expect(phone.said.join()).not.toContain("adopt it");
  await phone.answers("replace dkd", /has a new dkd key/);
  phone.type("make-kit");
  const next = await paperOf(phone);
  await phone.answers(`revoke-kit ${paper.id}`, /is revoked/);
  await phone.answers(`check-kit\n${next.rows.join("\n")}\n`, /would recover everything/);
});
