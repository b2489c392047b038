/** Devices of which no two are ever on at the same time. Only the relay is always there, with their letters. */
import { expect, it } from "vitest";
import { MemoryRelay } from "./world/relay.ts";
import { AccountDevice } from "../../../hosts/device/index.ts";
import { Mailbox } from "../../../hosts/device/network/channel/mailbox.ts";
import { RelayChannel } from "../../../hosts/device/network/channel/relay-channel.ts";
import { accepted } from "../../../dsl/index.ts";
import { approvals } from "../../fixtures/protocols/approvals/generated/approvals.protocol.ts";
import { memoryMarks } from "../../../protocols/index.ts";
import { isOver } from "../../../runtime/account/sessions.ts";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";
import {
  MemoryLedger,
  accountRoster,
  deviceOf,
  drawDeviceSecrets,
  makeMember,
  virtualClock,
} from "../../../runtime/index.ts";
import type { Device, SignedEvent } from "../../../runtime/index.ts";
import { show } from "../../../runtime/event/show.ts";
import { found } from "../../runtime/stage.ts";

const HOUR = 3600;
const names = ["alice", "bob", "carol"];
const time = virtualClock();
const relay = new MemoryRelay().connect(() => true);
const relayChannel = new RelayChannel(new Uint8Array(32).fill(5), seededEntropy("channel"));
const devices = names.map((name) => {
  const random = seededEntropy("apart", name);
  return deviceOf(name, drawDeviceSecrets(random), undefined, random);
});
const roster = accountRoster(await Promise.all(devices.map((device) => makeMember(device, 0))));
/** What each has on its disk. */
const disks = new Map(names.map((name) => [name, [] as SignedEvent[]]));
/** Whoever has heard that the payment is released. */
const released = new Set<string>();

interface On {
  readonly account: AccountDevice;
  /** The power goes: whatever it is at comes to nothing. */
  readonly off: () => void;
}

function switchOn(device: Device): On {
  const disk = found(disks.get(device.id));
  let isOn = true;
  const requirePower = (): void => {
    if (!isOn) throw new Error("there is no power");
  };
  const ledger = new MemoryLedger(roster, (events) => {
    requirePower();
    disk.push(...events);
  });
  for (const { bytes } of [...disk]) ledger.restore(bytes);
  const save = (name: string, secret: Uint8Array) => {
    requirePower();
    return device.erasable.save(name, secret);
  };
  const erase = (name: string) => (isOn ? device.erasable.erase(name) : undefined);
  const mailbox = new Mailbox({ relay, relayChannel, ledger, device: device.id, time });
  const account = new AccountDevice({
    device: { ...device, erasable: { ...device.erasable, save, erase } },
    ledger,
    time,
    marks: memoryMarks(),
    policy: { change: () => true, derive: () => accepted, reshare: () => accepted },
    onError: (error) => {
      if (isOn) throw error;
    },
  });
  void approve(account);
  const off = (): void => {
    isOn = false;
    mailbox.close();
    account.close();
  };
  return { account, off };
}

/** Its holder approves of whatever is to be paid. */
async function approve({ agent }: AccountDevice): Promise<void> {
  for await (const invitation of agent.invitations(approvals)) {
    const { result } = agent.join(invitation, { inputs: { approves: () => true } });
    const note = (): void => void released.add(agent.device.id);
    result.then(note, () => undefined);
  }
}

/** Lets so many epochs pass, with whoever is on at work. */
async function pass(epochs: number): Promise<void> {
  for (let epoch = 0; epoch < epochs; epoch += 1) {
    for (let turn = 0; turn < 20; turn += 1) await new Promise((resolve) => setImmediate(resolve));
    time.advance(1);
  }
}

it("two of three approve, and a key is shared anew, within a day or two", async () => {
  const all = devices.map(switchOn);
  const alice = found(all[0]).account;
  const made = alice.makeKey("dkd", { members: names, threshold: 2 });
  await pass(100);
  await made;
  const payment = {
    participants: { clerk: "alice", approver: names },
    params: { to: "the baker", cents: 1250 },
    inputs: { approves: () => true },
  };
  alice.agent.start(approvals, { ...payment, pace: HOUR });
  const sharing = { members: names, threshold: 3 };
  alice.reshare("dkd", { ...sharing, pace: HOUR }).catch(() => undefined);
  await pass(1);
  for (const { off } of all) off();
  const start = time.epoch();
  /** Id of a device → what it knew when it was on last. */
  const known = new Map<string, object>();
  const isOpen = () => [...known.values()].some((each) => show(each) !== show(settled));
  for (let turn = 1; (known.size < 3 || isOpen()) && turn < 96; turn += 1) {
    const { account, off } = switchOn(found(devices[turn % 3]));
    await pass(30);
    const open = account.agent.ledger.state.sessions().filter((session) => !isOver(session));
    const [key] = account.constitution.keys;
    const about = { threshold: key?.threshold, open: open.map(({ protocol }) => protocol) };
    known.set(account.agent.device.id, about);
    off();
    time.advance(start + (turn * HOUR) / 2 - time.epoch());
  }
  console.info(`it took ${(time.epoch() - start) / HOUR} hours`);
  expect([...known.values()]).toEqual([settled, settled, settled]);
  expect(released).toEqual(new Set(names));
});

/** All have the key as it was shared anew, and nobody waits for anything. */
const settled = { threshold: 3, open: [] };
