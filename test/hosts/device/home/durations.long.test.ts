/** Every option of `Home` that takes a length of time also takes a duration such as "10m". */
import { expect, it } from "vitest";
import { Home } from "../../../../hosts/device/index.ts";
import { contact } from "../../../../hosts/device/contacts/card.ts";
import { checkout } from "../../../fixtures/protocols/checkout/generated/checkout.protocol.ts";
import { readOffer } from "../../../../protocols/index.ts";
import { toHex, utf8ToBytes } from "../../../../runtime/crypto/hash.ts";
import { LOGIN, Scene, of } from "../account/scene.ts";

const order = { params: { item: "tea" }, inputs: { cents: 1 } };

async function laptopWith(epochMs: number): Promise<{ w: Scene; home: Home; now: () => number }> {
  const w = await Scene.create(["laptop"]);
  await w.close("laptop");
  const time = { ...w.device("laptop").options().time, epochMs };
  return { w, home: await w.open("laptop", { time }), now: () => time.epoch() };
}

it.each([
  [1000, "10m", 600],
  [250, "10m", 2400],
  [7000, "10m", 86],
  [60_000, "601s", 11],
  [250, 600, 600],
] as const)("with epochs of %i ms, takes %s as %i epochs", async (epochMs, given, epochs) => {
  const { w, home, now } = await laptopWith(epochMs);
  await w.pass(10);
  const calls = [
    async () => (await home.lock("backup", { lease: given })).until,
    async () => (await home.count("bills", { lifetime: given })).expires,
  ];
  if (typeof given === "string")
    calls.push(
      async () => (await home.checkTicket(await home.issueTicket({ lifetime: given }))).expires,
      async () => (await home.invite("device", { lifetime: given })).expires,
    );
  for (const call of calls) {
    const end = now() + epochs;
    expect(await w.run(call())).toBe(end);
  }
});

it("counts a session's expiry from now for a duration, and takes a number as the epoch", async () => {
  const { w, home, now } = await laptopWith(500);
  const expiry = (expires: number | "1m", customer: string): number | undefined =>
    home.start(checkout, { ...order, participants: { shop: "laptop", customer }, expires }).session
      .expires;
  expect([expiry("1m", "laptop"), expiry(9999, "laptop")]).toEqual([now() + 120, 9999]);
  // Between accounts, an epoch is a second.
  const other = await w.account(["other"]);
  const card = contact(await w.run(other.card()));
  expect(expiry("1m", card)).toBe(Math.ceil(now() / 2) + 60);
});

it("gives statements and link offers an expiry in Unix seconds, whatever the clock", async () => {
  const { w, home } = await laptopWith(250);
  for (const keyset of ["sig", "link"]) await w.run(home.makeKey(keyset, of(1, "laptop")));
  const before = Math.floor(Date.now() / 1000);
  const { statement } = await w.run(home.sign({ ...LOGIN, until: "10m" }));
  const { offer } = await w.run(home.offerLink({ until: "10m" }));
  for (const { until } of [statement, readOffer(offer)]) {
    expect(until).toBeGreaterThanOrEqual(before + 600);
    expect(until).toBeLessThanOrEqual(Date.now() / 1000 + 600);
  }
});

it("makes a key with epochs of a day, though its own deadline is then over a century ahead", async () => {
  const { w, home } = await laptopWith(86_400_000);
  await w.run(home.makeKey("sig", of(1, "laptop")));
  expect((await home.status()).keys).toMatchObject([{ keyset: "sig" }]);
});

it("records the retention in epochs", async () => {
  const { w } = await laptopWith(500);
  await w.close("laptop");
  const time = { ...w.device("laptop").options().time, epochMs: 500 };
  const home = await w.open("laptop", { time, retention: "90d" });
  await w.settle();
  const [choice] = home.account.agent.ledger.events({ session: toHex(utf8ToBytes("retention")) });
  expect(choice?.payload).toEqual({ epochs: 90 * 86_400 * 2 });
});

it("recovers after a cooldown that is given as a duration", async () => {
  const w = await Scene.create(["phone"], ["bob"]);
  await w.run(w.home("phone").makeKey("dkd", of(1, "phone")));
  await w.run(w.home("phone").entrust("dkd", of(1, "bob")));
  await w.settle();
  await w.close("phone", "bob");
  const cooldowns: number[] = [];
  const isWanted = ({ cooldown }: { cooldown: number }): boolean => cooldowns.push(cooldown) > 0;
  await w.open("bob", { policy: { change: () => true, recovery: { cooldown: "3d", isWanted } } });
  await w.run((await w.recover("bob", "new")).recovered);
  expect(cooldowns).toEqual([3 * 86_400]);
});

const INVALID = [
  "",
  "10",
  "10 m",
  "10M",
  "1.5h",
  "10ms",
  "0s",
  "-1m",
  "36501d",
  `${"9".repeat(400)}d`,
];

it("names the option of an invalid duration, and writes nothing", async () => {
  const { w, home } = await laptopWith(1000);
  await w.settle();
  w.device("laptop").writesUntilCrash = 1000;
  const participants = { shop: "laptop", customer: "laptop" };
  const calls = (value: unknown) =>
    [
      ["lease", "lock", "backup", { lease: value }],
      ["lifetime", "count", "bills", { lifetime: value }],
      ["lifetime", "issueTicket", { lifetime: value }],
      ["lifetime", "invite", "device", { lifetime: value }],
      ["until", "sign", { ...LOGIN, until: value }],
      ["until", "offerLink", { until: value }],
      ["expires", "start", checkout, { ...order, participants, expires: value }],
    ] as const;
  const lengths = [-1, 0, 1.5, Number.NaN, true, {}].flatMap((value) => calls(value).slice(0, 4));
  const outOfRange = [calls("4d")[0], calls("13d")[1], calls("3s")[0], calls(3)[0]];
  const unitless = calls(3_600_000).slice(2, 6);
  const inMilliseconds = calls(Date.now() + 60_000)[6];
  for (const [option, method, ...args] of [
    ...INVALID.flatMap(calls),
    ...lengths,
    ...outOfRange,
    ...unitless,
    inMilliseconds,
  ])
    await expect(
      w.run((async (): Promise<unknown> => Reflect.apply(home[method], home, args))()),
    ).rejects.toMatchObject({
      code: "InvalidInput",
      what: expect.stringMatching(`^${option} cannot be `),
    });
  expect(w.device("laptop").writesUntilCrash).toBe(1000);
});

it("refuses an invalid retention or cooldown before it opens the folder", async () => {
  const open = (options: object): Promise<Home> =>
    Home.open({ folder: "no-such-folder", onError: () => undefined, ...options });
  for (const retention of [...INVALID, "23h"])
    await expect(open({ retention })).rejects.toThrow(/retention cannot be .*"1d"/s);
  await expect(open({ retention: 90 })).rejects.toThrow('"90d" for days');
  for (const cooldown of [...INVALID.filter((each) => each !== "0s"), 0, 48, -1, Number.NaN])
    await expect(open({ policy: { recovery: { cooldown } } })).rejects.toThrow(
      "policy.recovery.cooldown cannot be",
    );
});
