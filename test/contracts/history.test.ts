/** `run.history()` on `fleet`, on an account's Homes, and between contacts. */
import { expect, it } from "vitest";
import type { HistoryEntry } from "../../dsl/index.ts";
import { contact, createAccount } from "../../hosts/device/index.ts";
import { accepted, ask, uncounted } from "../../index.ts";
import { fleet } from "../../runtime/simulator/testing.ts";
import { World } from "../hosts/device/world/world.ts";
import { chair, member } from "./council/actions.ts";
import { council } from "./council/generated/council.protocol.ts";
import { debate } from "./election/generated/debate.protocol.ts";
import { outbid } from "./outbid/generated/outbid.protocol.ts";
import { waver } from "./outbid/generated/waver.protocol.ts";
import { rental } from "./rental/generated/rental.protocol.ts";
import { tender } from "./rental/generated/tender.protocol.ts";
import { DAY_OF_STAY, guest, host, lines } from "./rental/roles.ts";

interface Followed {
  readonly history: () => AsyncIterable<HistoryEntry>;
}

async function all({ history }: Followed, entries: HistoryEntry[] = []): Promise<HistoryEntry[]> {
  for await (const entry of history()) entries.push(entry);
  return entries;
}

const desk = { Stay: { Ruling: () => 40 } };
const AT_GUEST = [
  `Ask ${JSON.stringify(DAY_OF_STAY)} counted`,
  'Code "[secret]" counted',
  "Pay 90 counted",
  "Stay.Dispute noisy counted",
  "Stay.Ruling 40 counted",
];

it("gives each message once across a restart, and again after the end", async () => {
  const devices = fleet("ann", "hal", "dan");
  const { runs } = await devices.start(rental, {
    participants: { guest: "ann", host: "hal", desk: "dan" },
    actions: { guest: { ...guest, Pay: ask }, host, desk },
  });
  const followed = all(runs.ann);
  await devices.skip("1h");
  await devices.restart("ann");
  for await (const prompt of runs.ann.prompts()) if (prompt.step === "Pay") await prompt.answer(90);
  expect(lines(await followed)).toEqual(AT_GUEST);
  expect(await all(runs.ann)).toEqual(await followed);
  const revealed = [];
  for (const run of [runs.ann, runs.hal, runs.dan])
    for await (const entry of run.history())
      if (entry.step === "Code") revealed.push(entry.value?.reveal());
  expect(revealed).toEqual(["4711", "4711"]);
});

it("gives the turn of each message if the members of a family take turns to decide", async () => {
  const said = ["Speak", "Rest", "Speak", "Speak", "Rest", "Rest", "Speak", "Adjourn"] as const;
  const { runs } = await fleet("ann", "bob", "cat", "clerk").start(debate, {
    participants: { member: ["ann", "bob", "cat"], clerk: "clerk" },
    actions: {
      member: { "Speak | Rest | Adjourn": ({ turn }) => said[turn] ?? "Adjourn" },
      clerk: { Minutes: () => "closed" },
    },
  });
  const live = await Promise.all(Object.values(runs).map((run) => all(run)));
  for (const entries of [...live, await all(runs.clerk)])
    expect(entries.map(({ step, turn, status }) => `${step} ${turn} ${status}`)).toEqual([
      ...said.map((step, turn) => `${step} ${turn} counted`),
      "Minutes 0 counted",
    ]);
});

it("shows a bidder none of the other bids before their quorum", async () => {
  const devices = fleet("ann", "bob", "cat", "shop");
  const { runs } = await devices.start(tender, {
    participants: { bidder: ["ann", "bob", "cat"], buyer: "shop" },
    actions: { bidder: { Bid: ask }, buyer: { Tip: () => 1, Close: () => "done" } },
  });
  const bid = async (run: typeof runs.ann, cents: number): Promise<void> => {
    for await (const prompt of run.prompts()) return prompt.answer(cents);
  };
  const shown: HistoryEntry[] = [];
  const followed = all(runs.bob, shown);
  await bid(runs.ann, 20);
  await devices.skip("1m");
  expect(shown).toEqual([]);
  await bid(runs.bob, 30);
  const bids = (await followed).filter(({ step }) => step === "Bid");
  expect(bids.map(({ author, value }) => `${author} ${JSON.stringify(value)}`).toSorted()).toEqual([
    "ann 20",
    "bob 30",
  ]);
});

it.each([
  ["counts the bids that the buyer has needed", accepted, ["counted", "counted"]],
  ["leaves bids sent if the buyer has had one to spare", uncounted, ["sent", "sent", "sent"]],
])("%s, at a bidder", async (_, ofAnn, statuses) => {
  const devices = fleet("ann", "bob", "cat", "shop");
  const Bid = { accept: (cents: number) => (cents === 1 ? ofAnn : accepted) };
  const { runs } = await devices.start(tender, {
    participants: { bidder: ["ann", "bob", "cat"], buyer: "shop" },
    actions: { bidder: { Bid: ask }, buyer: { Bid, Tip: () => 1, Close: () => "done" } },
  });
  const bidders = [runs.ann, runs.bob, runs.cat].slice(0, statuses.length);
  const prompts = [];
  for (const run of bidders)
    for await (const prompt of run.prompts()) {
      prompts.push(prompt);
      break;
    }
  await Promise.all(prompts.map((prompt, at) => prompt.answer((at + 1) as never)));
  await devices.skip("1m");
  for (const run of bidders) {
    await run.result;
    const bids = (await all(run)).filter(({ step }) => step === "Bid");
    expect(new Set(bids.map(({ status }) => status))).toEqual(new Set(statuses));
  }
});

it("counts the message of the member that only selects, at each member", async () => {
  const { runs } = await fleet("ann", "ben", "cy", "dee").start(council, {
    participants: { chair: "ann", member: ["ben", "cy"], clerk: "dee" },
    actions: { chair, member },
  });
  await Promise.all(Object.values(runs).map(({ result }) => result));
  for (const run of [runs.ben, runs.cy])
    expect((await all(run)).filter(({ step }) => step === "Minutes")).toMatchObject([
      { author: "ben", status: "counted" },
    ]);
});

it("marks a bid that the buyer on the same device has left out", async () => {
  const Bid = { accept: (cents: number) => (cents < 10 ? uncounted : accepted) };
  const { runs } = await fleet("ann", "bob", "cat").start(tender, {
    participants: { bidder: ["ann", "bob", "cat"], buyer: "ann" },
    actions: {
      bidder: { Bid: ({ self }) => (self === "ann" ? 1 : 20) },
      buyer: { Bid, Tip: () => 1, Close: () => "done" },
    },
  });
  expect(lines(await all(runs.ann))).toContain("Bid 1 uncounted");
});

it("has the first messages on a Home that has lost power", async () => {
  const world = new World();
  await world.account(["laptop", "phone"]);
  const shown: HistoryEntry[] = [];
  const Pay = () => new Promise<never>(() => undefined);
  const onRun = (run: Followed) => void all(run, shown);
  world.home("phone").handle(rental, () => ({ actions: { guest: { ...guest, Pay } }, onRun }));
  const run = world.home("laptop").start(rental, {
    participants: { guest: "phone", host: "laptop", desk: "laptop" },
    actions: { host, desk },
  });
  await world.until(() => shown.length === 2);
  world.crash("phone");
  shown.length = 0;
  (await world.open("phone")).handle(rental, () => ({ actions: { guest }, onRun }));
  await world.run(run.result);
  await world.until(() => shown.length === AT_GUEST.length);
  await world.settle();
  expect(lines(shown)).toEqual(AT_GUEST);
  expect(await world.run(all(run))).toHaveLength(AT_GUEST.length + 1);
});

it("has the messages of a session with a contact", async () => {
  const world = new World();
  for (const name of ["ann", "inn"])
    await world.run(
      createAccount(world.device(name).options(), "phone", `ws://${name}.invalid/token`),
    );
  const [ann, inn] = [await world.open("ann"), await world.open("inn")];
  const other = contact(await inn.card());
  inn.handle(rental, () => ({ actions: { host, desk } }), { with: ["contact"] });
  const run = ann.start(rental, {
    participants: { guest: ann.id, host: other, desk: other },
    actions: { guest },
  });
  expect(lines(await world.run(all(run)))).toEqual(AT_GUEST);
});

it.each([
  ["lost won won lost", "buyer"],
  ["won lost lost won", "buyer"],
  ["won lost won lost", "boss"],
  ["lost won lost won", "boss"],
] as const)(
  "gives a late call the fate of its own round of a race, in the rounds %s with %s offline",
  async (rounds, offline) => {
    const devices = fleet("boss", "buyer", "seller");
    const { runs } = await devices.start(outbid, {
      participants: { boss: "boss", buyer: "buyer", seller: "seller" },
      actions: { boss: { Stop: ask }, buyer: { Ready: ask, Deal: { Bid: () => 5 } }, seller: {} },
    });
    const answer = async (device: "boss" | "buyer"): Promise<void> => {
      for await (const prompt of runs[device].prompts()) return prompt.answer(1);
    };
    for (const round of rounds.split(" ")) {
      await devices.skip(5);
      if (round === "lost") {
        // Without the buyer the call is stopped. Without the boss it completes.
        await devices.offline(offline);
        await answer("boss");
        await devices.skip(5);
      }
      await answer("buyer");
      await devices.skip(5);
      await devices.online(offline);
    }
    await runs.buyer.result;
    const bids = (await all(runs.buyer)).filter(({ step }) => step === "Deal.Bid");
    expect(bids.map(({ status }) => status).join(" ")).toBe(
      rounds.replaceAll("won", "counted").replaceAll("lost", "discarded"),
    );
  },
);

it.each(["won lost won lost", "won won lost won", "passed lost won won", "won passed lost won"])(
  "gives a late call in a branch the fate of its own round of a race, in the rounds %s",
  async (text) => {
    const rounds = text.split(" ");
    const devices = fleet("boss", "buyer", "seller");
    const { runs } = await devices.start(waver, {
      participants: { boss: "boss", buyer: "buyer", seller: "seller" },
      actions: {
        boss: { Stop: ask },
        buyer: {
          Ready: ask,
          "Buy | Pass": ({ turn }) => (rounds[turn] === "passed" ? "Pass" : "Buy"),
          Deal: { Bid: () => 5 },
        },
        seller: {},
      },
    });
    const answer = async (device: "boss" | "buyer"): Promise<void> => {
      for await (const prompt of runs[device].prompts())
        if (prompt.step === "Stop" || prompt.step === "Ready") return prompt.answer(1);
    };
    for (const round of rounds) {
      await devices.skip(5);
      if (round === "lost") {
        await devices.offline("boss");
        await answer("boss");
        await devices.skip(5);
      }
      await answer("buyer");
      await devices.skip(5);
      await devices.online("boss");
    }
    await runs.buyer.result;
    const bids = (await all(runs.buyer)).filter(({ step }) => step === "Deal.Bid");
    expect(bids.map(({ status }) => status)).toEqual(
      rounds.flatMap((round) => ({ won: "counted", lost: "discarded" })[round] ?? []),
    );
  },
);
