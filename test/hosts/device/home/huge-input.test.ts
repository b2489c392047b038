/** Every call refuses a huge text or list with a short error, which quotes none of it. */
import { beforeAll, expect, it } from "vitest";
import { ProtocolError } from "../../../../dsl/index.ts";
import {
  Home,
  contact,
  createAccount,
  joinAccount,
  readCard,
} from "../../../../hosts/device/index.ts";
import { recoverAccount } from "../../../../hosts/device/index.ts";
import type { OpenHomeOptions } from "../../../../hosts/device/index.ts";
import { pingPong } from "../../../fixtures/protocols/ping-pong/generated/ping-pong.protocol.ts";
import { makeKit } from "../kits/scene.ts";
import { World } from "../world/world.ts";

const RELAY = "ws://relay.invalid";
const TEXT = "zebra ".repeat(300_000);
/** Joined, it would exceed the longest string. */
const TEXTS = Array.from({ length: 1000 }, () => TEXT);
const IDS = Array.from({ length: 200_000 }, (_, at) => `id-${at}`);
const SAME = IDS.map(() => "laptop");
const BYTES = Uint8Array.of(1);
const SHARING = { members: ["laptop", "phone"], threshold: 2 };
const STATEMENT = { purpose: "login", message: BYTES, until: "1h" };
const MAIL = { application: "mail", context: "ada" };

const world = new World();
let words: readonly string[] = [];
let code = "";

beforeAll(async () => {
  const home = await world.account(["laptop", "phone"], ["bob"]);
  for (const key of ["dkd", "sig", "ssh"]) await world.run(home.makeKey(key, SHARING));
  await world.run(home.entrust("dkd", { members: ["bob"], threshold: 1 }));
  ({ words } = await makeKit(world, "laptop"));
  ({ code } = await world.run(home.invite()));
  await world.settle();
}, 600_000);

const on =
  (device: string, method: keyof Home) =>
  (...args: readonly unknown[]) =>
  (): unknown =>
    Reflect.apply(
      Reflect.get(world.home(device), method) as () => unknown,
      world.home(device),
      args,
    );
const call = (method: keyof Home, ...args: readonly unknown[]) => on("laptop", method)(...args);
const folder = (): OpenHomeOptions => world.device("new").options();
const recover = (name: string, kit: object) => () =>
  recoverAccount(folder(), name, { relay: RELAY, words, ...kit }, folder().time);
const start = (others: object) =>
  call("start", pingPong, { params: { rounds: 1 }, participants: { pinger: "laptop", ...others } });
const open = (options: object) => () => Home.open({ ...folder(), ...options });

const withText: Readonly<Record<string, () => unknown>> = {
  "createAccount: name": () => createAccount(folder(), TEXT),
  "createAccount: relay": () => createAccount(folder(), "new", TEXT),
  "joinAccount: name": () => joinAccount(folder(), TEXT, code),
  "joinAccount: code": () => joinAccount(folder(), "new", TEXT),
  "recoverAccount: name": recover(TEXT, {}),
  "recoverAccount: relay": recover("new", { relay: TEXT }),
  "recoverAccount: words": recover("new", { words: TEXT }),
  "recoverAccount: list of words": recover("new", { words: TEXTS }),
  contact: () => contact(TEXT),
  readCard: () => readCard(TEXT),
  "open: relay": open({ relay: TEXT }),
  "open: closeTimeout": open({ closeTimeout: TEXT }),
  "open: ifOpen": open({ ifOpen: TEXT }),
  "invite: kind": call("invite", TEXT),
  "invite: lifetime": call("invite", "device", { lifetime: TEXT }),
  lost: call("lost", TEXT),
  "makeRecoveryKit: cooldown": call("makeRecoveryKit", { cooldown: TEXT }),
  "checkKit: words": call("checkKit", TEXT),
  "checkKit: list of words": call("checkKit", TEXTS),
  revokeKit: call("revokeKit", TEXT),
  "makeKey: name": call("makeKey", TEXT, SHARING),
  "makeKey: threshold": call("makeKey", "new", { ...SHARING, threshold: TEXT }),
  "makeKey: pace": call("makeKey", "new", { ...SHARING, pace: TEXT }),
  publicPackage: call("publicPackage", TEXT),
  replaceKey: call("replaceKey", TEXT),
  reshare: call("reshare", TEXT),
  removeDevice: call("removeDevice", TEXT),
  "removeDevice: threshold": call("removeDevice", "phone", { threshold: TEXT }),
  "entrust: key": call("entrust", TEXT, { members: ["bob"], threshold: 1 }),
  "derive: application": call("derive", { ...MAIL, application: TEXT }),
  "derive: context": call("derive", { ...MAIL, context: TEXT }),
  "derive: pace": call("derive", MAIL, { pace: TEXT }),
  "sign: purpose": call("sign", { ...STATEMENT, purpose: TEXT }),
  "sign: until": call("sign", { ...STATEMENT, until: TEXT }),
  "signBytes: key": call("signBytes", TEXT, BYTES),
  "signBytes: bytes": call("signBytes", "ssh", TEXT),
  verifyingKey: call("verifyingKey", TEXT),
  encrypt: call("encrypt", TEXT),
  decrypt: call("decrypt", TEXT),
  secrets: call("secrets", TEXT),
  "secrets: id": () => world.home("laptop").secrets("pool").take(TEXT),
  lock: call("lock", TEXT),
  "lock: lease": call("lock", "job", { lease: TEXT }),
  "count: size": call("count", TEXT, { size: TEXT }),
  link: call("link", { ours: TEXT, theirs: TEXT }),
  issueTicket: call("issueTicket", { lifetime: TEXT }),
  checkTicket: call("checkTicket", TEXT),
  receipt: call("receipt", TEXT),
  moveRelay: call("moveRelay", TEXT),

  "start: role": start({ ponger: "phone", [TEXT]: "phone" }),
  "start: device": start({ ponger: TEXT }),
};

const withList = (list: readonly string[]): Readonly<Record<string, () => unknown>> => ({
  "recoverAccount: lost": recover("new", { lost: list }),
  recover: on("bob", "recover")(list),
  checkKit: call("checkKit", list),
  "makeKey: members": call("makeKey", "new", { members: list, threshold: 2 }),
  "replaceKey: members": call("replaceKey", "dkd", { members: list }),
  "reshare: members": call("reshare", "dkd", { members: list }),
  "reshare: devices": call("reshare", "dkd", { devices: list }),
  "removeDevice: devices": call("removeDevice", "bob", { devices: list }),
  "entrust: keys": call("entrust", list, { members: ["bob"], threshold: 1 }),
  "entrust: members": call("entrust", "dkd", { members: list, threshold: 1 }),
  "derive: devices": call("derive", MAIL, { devices: list }),
  "sign: devices": call("sign", STATEMENT, { devices: list }),
  "signBytes: devices": call("signBytes", "ssh", BYTES, { devices: list }),
  "lock: devices": call("lock", "job", { devices: list }),
});

const cases = [
  ...Object.entries(withText),
  ...Object.entries({ "one text": [TEXT], texts: TEXTS, ids: IDS, repeats: SAME }).flatMap(
    ([kind, list]) =>
      Object.entries(withList(list)).map(([name, run]) => [`${name}, with ${kind}`, run] as const),
  ),
];

const refusalOf = (run: () => unknown): Promise<unknown> =>
  world.run(Promise.resolve().then(run), 600).catch((error: unknown) => error);

it.each(cases)(
  "%s",
  async (_, run) => {
    const error = await refusalOf(run);
    expect(error instanceof ProtocolError && error.code).toMatch(/^Invalid/);
    expect(String(error).length).toBeLessThan(500);
    expect(String(error)).not.toContain("zebra");
  },
  120_000,
);

it("does not quote a folder's name that is too long", async () => {
  const error = await Home.open({ folder: TEXT }).catch((cause: unknown) => cause);
  expect(String(error)).toMatch(/^.{0,100}its name is too long.{0,100}$/);
});

it.each([
  ["NameTaken", recover("phone", {})],
  ["UnknownDevice", recover("new", { lost: ["fone"] })],
  ["UnknownDevice", recover("new", { lost: IDS })],
  ["UnknownDevice", on("bob", "recover")(["fone"])],
  ["UnknownDevice", on("bob", "recover")(["bob"])],
  ["UnknownDevice", call("lost", "fone")],
  ["UnknownDevice", call("removeDevice", "fone")],
  ["UnknownDevice", call("reshare", "dkd", { remove: ["fone"] })],
  ["UnknownDevice", call("replaceKey", "dkd", { remove: ["fone"] })],
])(
  "gives a mistake that a user can correct the reason %s (%#)",
  async (reason, run) => {
    expect(await refusalOf(run)).toMatchObject({ code: "InvalidInput", reason });
  },
  120_000,
);
