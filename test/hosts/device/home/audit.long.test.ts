/** Receipts and ledger inspection on every member, after each way in which the membership can change. */
import { expect, it } from "vitest";
import { eventHash } from "../../../../runtime/event/envelope.ts";
import { changedByHand, checkReceipt, makeReceipt } from "../../../../runtime/index.ts";
import { keysIn } from "../../../runtime/receipt/keys.ts";
import type { Ledger } from "../../../../runtime/index.ts";
import { inspectLedger, readLedger } from "../../../../runtime/node.ts";
import type { Files } from "../../../../runtime/platform/files.ts";
import { Scene, of } from "../account/scene.ts";
import { DAY } from "../world/world.ts";
import { sampled } from "../../../seed.ts";

const LEDGER = "/aura/ledger";

interface History {
  readonly play: () => Promise<Scene>;
  /** The devices that are open at the end. */
  readonly open: readonly string[];
  /** Devices that receipts may list as unproved, because a manual override came before them. */
  readonly unproved?: readonly string[];
}

async function withKey(
  devices: readonly string[],
  guardians: readonly string[] = [],
): Promise<Scene> {
  const w = await Scene.create(devices, guardians);
  await w.run(w.on("laptop").makeKey("dkd", of(Math.min(2, devices.length), ...devices)));
  if (guardians.length > 0) await w.run(w.on("laptop").entrust("dkd", of(1, ...guardians)));
  await w.settle();
  return w;
}

async function override(w: Scene, lost: string): Promise<void> {
  const roster = changedByHand(w.on("laptop").agent.ledger, { remove: [lost] });
  await w.run(w.home("laptop").adopt(roster));
}

const histories: Readonly<Record<string, History>> = {
  "invitations by joined devices": {
    open: ["laptop", "phone", "tablet", "bob"],
    play: async () => {
      const w = await withKey(["laptop", "phone"]);
      await w.add("phone", "tablet");
      await w.add("tablet", "bob", "guardian");
      await w.run(w.on("phone").entrust("dkd", of(1, "bob")));
      return w;
    },
  },
  "a manual override": {
    open: ["laptop", "tablet"],
    unproved: ["tablet"],
    play: async () => {
      const w = await withKey(["laptop", "phone"]);
      await w.close("phone");
      await override(w, "phone");
      await w.add("laptop", "tablet");
      await w.run(w.on("tablet").makeKey("sig", of(2, "laptop", "tablet")));
      return w;
    },
  },
  "a lost device": {
    open: ["laptop", "phone", "watch"],
    play: async () => {
      const w = await withKey(["laptop", "phone", "tablet"]);
      w.crash("tablet");
      await w.run(w.home("phone").lost("tablet"));
      await w.add("phone", "watch");
      await w.run(w.home("watch").count("invoice"));
      return w;
    },
  },
  "a recovery": {
    open: ["bob", "new"],
    play: async () => {
      const w = await withKey(["laptop"], ["bob"]);
      await w.close("laptop");
      await w.run((await w.recover("bob", "new")).recovered);
      return w;
    },
  },
  "a recovery with a survivor": {
    open: ["laptop", "bob", "new"],
    play: async () => {
      const w = await withKey(["laptop", "phone"], ["bob"]);
      await w.close("phone");
      await w.run((await w.recover("bob", "new", ["phone"])).recovered);
      return w;
    },
  },
  "a vetoed recovery": {
    open: ["laptop", "bob"],
    play: async () => {
      const w = await withKey(["laptop"], ["bob"]);
      w.device("laptop").policy = { recovery: () => false };
      const { recovered } = await w.recover("bob", "new");
      await expect(w.run(recovered, DAY)).rejects.toThrow(/laptop rejected the recovery/);
      await w.settle();
      await w.close("new");
      return w;
    },
  },
};

function filesOf(w: Scene, name: string): Files {
  return w.device(name).disk.mount(
    () => true,
    () => expect.unreachable("an inspection wrote to the disk"),
  );
}

function expectReceipts(ledger: Ledger, unproved: readonly string[] = []): void {
  const sessions = ledger.state.sessions();
  expect(sessions).not.toEqual([]);
  for (const { id } of sessions) {
    const made = makeReceipt(ledger, id);
    const receipt = checkReceipt(JSON.stringify(made), { keys: keysIn(made) });
    expect(unproved).toEqual(expect.arrayContaining([...receipt.unproved]));
  }
}

/** Stops the device, reads its folder, and starts it again. */
async function audit(
  w: Scene,
  name: string,
  stop: "close" | "crash",
  history: History,
): Promise<void> {
  const { unproved } = history;
  const { ledger } = w.on(name).agent;
  const devices = ledger.state.constitution.devices.map(({ id }) => id);
  expectReceipts(ledger, unproved);
  if (stop === "close") await w.close(name);
  else w.crash(name);

  const { quarantine, ...inspection } = inspectLedger(LEDGER, filesOf(w, name));
  expect(inspection, name).toMatchObject({ devices, lost: 0, problems: [] });
  // Only input that the running device rejected, and never admitted.
  const rejected = ledger
    .quarantined()
    .map(({ bytes }) => eventHash(bytes))
    .filter((hash) => ledger.get(hash) === undefined);
  expect(rejected).toEqual(expect.arrayContaining(quarantine.map(({ bytes }) => eventHash(bytes))));
  const stored = readLedger(LEDGER, filesOf(w, name)).ledger;
  expect(stored.state.sessions()).toEqual(ledger.state.sessions());
  expectReceipts(stored, unproved);

  await w.open(name);
  await w.settle();
  expectReceipts(w.on(name).agent.ledger, unproved);
}

const STOPS = ["crash", "close"] as const;
const cases = Object.keys(histories).flatMap((history, at) =>
  sampled(1, at % 2 === 0 ? STOPS : STOPS.toReversed()).map((stop) => ({ history, stop })),
);

it.each(cases)("every member can be audited after $history and a $stop", async (one) => {
  const history = histories[one.history] ?? expect.unreachable();
  const w = await history.play();
  await w.settle();
  for (const name of history.open) await audit(w, name, one.stop, history);
});
