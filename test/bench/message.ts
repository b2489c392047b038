/**
 * What a message of a protocol costs beside one that is written by hand: a rally of ping-pong, and the same
 * to and fro of signed JSON.
 */
import { generateKeyPairSync, sign, verify } from "node:crypto";
import { pinger } from "../fixtures/protocols/ping-pong/generated/ping-pong.pinger.ts";
import { ponger } from "../fixtures/protocols/ping-pong/generated/ping-pong.ponger.ts";
import {
  DeviceAgent,
  MemoryLedger,
  accountRoster,
  deviceOf,
  drawDeviceSecrets,
  inProcessChannel,
  openSession,
  publicSide,
  replicate,
  systemEntropy,
  wallClock,
} from "../../runtime/index.ts";
import type { Channel, Device, Ledger } from "../../runtime/index.ts";
import { filesOfPoll } from "./poll.ts";
import { median } from "./timing.ts";

const turns = 100;
const rounds = 15;
/** Until all is compiled. */
const warmup = 10;

/** Prints a row for each way to play the rally, and how many files a session takes. */
export async function benchMessage(print: (line: string) => void): Promise<void> {
  const devices = ["a", "b"].map((id) => deviceOf(id, drawDeviceSecrets(systemEntropy)));
  const ways = {
    "signed JSON, by hand": byHand,
    "one ledger in memory": inMemory,
    "two replicas": replicated,
  };
  const times = new Map<string, number[]>();
  // In turns, so that whatever else the machine does slows all of them.
  for (let round = 0; round < rounds + warmup; round += 1) {
    for (const [name, play] of Object.entries(ways)) {
      const start = process.cpuUsage();
      await play(devices);
      const { user, system } = process.cpuUsage(start);
      if (round >= warmup)
        times.set(name, [...(times.get(name) ?? []), (user + system) / (2 * turns)]);
    }
  }
  const [bare = Number.NaN] = [...times.values()].map(median);
  for (const [name, each] of times) {
    const cost = median(each);
    const ratio = (cost / bare).toFixed(2).padStart(6);
    print(`${name.padEnd(24)} ${cost.toFixed(0).padStart(6)} µs a message ${ratio} x`);
  }
  const files = await filesOfPoll();
  print(`${files.length} files of runtime/ and dsl/ run in a poll of three in memory`);
}

async function inMemory(devices: readonly Device[]): Promise<void> {
  const ledger = new MemoryLedger(accountRoster(devices.map(publicSide)));
  await rally(devices, [ledger, ledger]);
}

async function replicated(devices: readonly Device[]): Promise<void> {
  const roster = accountRoster(devices.map(publicSide));
  const ledgers = devices.map(() => new MemoryLedger(roster));
  const ends = inProcessChannel();
  const links = ledgers.map((ledger, at) =>
    replicate(ledger, at === 0 ? ends[0] : ends[1], at === 0 ? "b" : "a"),
  );
  await rally(devices, ledgers);
  for (const link of links) link.close();
}

async function rally(devices: readonly Device[], ledgers: readonly Ledger[]): Promise<void> {
  const time = wallClock({ epochMs: 10_000 });
  const [first] = ledgers;
  if (first === undefined) return;
  const session = openSession({
    roster: { account: first.account, constitution: first.state.constitution },
    script: pinger,
    params: { rounds: turns },
    participants: { pinger: "a", ponger: "b" },
    nonce: systemEntropy(16),
  });
  await Promise.all(
    devices.map((device, at) =>
      new DeviceAgent({ device, ledger: ledgers[at] ?? first, time }).run(
        session,
        { pinger, ponger },
        {},
      ),
    ),
  );
}

interface Stroke {
  readonly session: string;
  readonly author: string;
  readonly turn: number;
  readonly stroke: number;
}

/** Each signs what it says, and checks what it hears. */
async function byHand(): Promise<void> {
  const keys = [generateKeyPairSync("ed25519"), generateKeyPairSync("ed25519")] as const;
  const [near, far] = inProcessChannel();
  const say = (channel: Channel, key: (typeof keys)[number], stroke: Stroke): void => {
    const text = Buffer.from(JSON.stringify(stroke));
    channel.send(Buffer.concat([sign(null, text, key.privateKey), text]));
  };
  const read = (bytes: Uint8Array, key: (typeof keys)[number]): Stroke => {
    const text = bytes.subarray(64);
    if (!verify(null, text, key.publicKey, bytes.subarray(0, 64))) throw new Error("forged");
    return JSON.parse(Buffer.from(text).toString()) as Stroke;
  };
  const session = "rally";
  far.onMessage((bytes) => {
    const { turn, stroke } = read(bytes, keys[0]);
    say(far, keys[1], { session, author: "b", turn, stroke: stroke + 1 });
  });
  await new Promise<void>((resolve) => {
    near.onMessage((bytes) => {
      const { turn, stroke } = read(bytes, keys[1]);
      if (stroke !== 2 * turn + 1) throw new Error("another ball");
      if (turn + 1 === turns) resolve();
      else say(near, keys[0], { session, author: "a", turn: turn + 1, stroke: stroke + 1 });
    });
    say(near, keys[0], { session, author: "a", turn: 0, stroke: 0 });
  });
}
