/** Devices of an account as an application has them, each with its holder's word, in this process and on one clock. */
import { AccountDevice } from "../../../hosts/device/index.ts";
import type { Policy } from "../../../hosts/device/index.ts";
import { accepted } from "../../../dsl/index.ts";
import { memoryMarks } from "../../../protocols/index.ts";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";
import {
  MemoryLedger,
  accountRoster,
  deviceOf,
  drawDeviceSecrets,
  inProcessChannel,
  makeMember,
  replicate,
  virtualClock,
} from "../../../runtime/index.ts";
import type {
  AccountRoster,
  Device,
  Observer,
  SignedEvent,
  TimeSource,
} from "../../../runtime/index.ts";
import { found } from "../../runtime/stage.ts";

interface TeamMember {
  readonly device: Device;
  readonly ledger: MemoryLedger;
  readonly account: AccountDevice;
  /** Nothing that it does from then on comes about, as when the power goes. */
  readonly kill: () => void;
}

export interface Team {
  readonly members: readonly TeamMember[];
  /** Lets everyone run, and time pass whenever nobody has anything to do, until there is an answer. */
  readonly until: <T>(answer: Promise<T>) => Promise<T>;
  /** Lets everyone run, and so many epochs pass. */
  readonly pass: (epochs: number) => Promise<void>;
  /** The power of a device goes, and it is on again with what it had on its disk. */
  readonly restart: (name: string) => Promise<TeamMember>;
}

interface Watching {
  readonly observe?: Observer;
  /** Is given each secret that a device keeps for itself. */
  readonly saved?: (secret: Uint8Array) => void;
  /** Epochs that an event takes to reach a device. With it, events travel one by one and can overtake each other. */
  readonly delay?: (event: SignedEvent, to: string) => number;
}

/** @param policyOf what a device's holder says otherwise than yes to everything */
export async function teamOf(
  names: readonly string[],
  policyOf: (name: string) => Partial<Policy> = () => ({}),
  watching: Watching = {},
): Promise<Team> {
  const devices = names.map((name) => {
    const random = seededEntropy("team", name);
    return { ...deviceOf(name, drawDeviceSecrets(random)), random };
  });
  const cards = devices.map((device) => makeMember(device, 0));
  const roster = accountRoster(await Promise.all(cards));
  const time = virtualClock();
  let said = 0;
  const observe: Observer = (notice) => {
    said += 1;
    watching.observe?.(notice);
  };
  const begin = (device: Device, events: readonly SignedEvent[]): TeamMember =>
    memberOf(device, events, { ...watching, roster, time, observe, policy: policyOf(device.id) });
  const members = devices.map((device) => begin(device, []));
  const { delay } = watching;
  if (delay === undefined) members.forEach((one, at) => connect(one, members.slice(at + 1)));
  else for (const one of members) forward(one, members, time, delay);
  const run = async (isOver: () => boolean): Promise<void> => {
    for (let quiet = 0, before = said; !isOver(); quiet += 1) {
      await new Promise((resolve) => setImmediate(resolve));
      if (said !== before) [quiet, before] = [0, said];
      if (quiet < 50) continue;
      time.advance(1);
      quiet = 0;
    }
  };
  return {
    members,
    until: async (answer) => {
      let isOver = false;
      const over = (): void => void (isOver = true);
      answer.then(over, over);
      await run(() => isOver);
      return answer;
    },
    restart: async (name) => {
      const at = names.indexOf(name);
      const before = found(members[at]);
      before.kill();
      const { ledger } = before;
      const events = ledger.sessions().flatMap((session) => ledger.events({ session }));
      const again = begin(before.device, events);
      members[at] = again;
      connect(
        again,
        members.filter((one) => one !== again),
      );
      return again;
    },
    pass: (epochs) => {
      const end = time.epoch() + epochs;
      return run(() => time.epoch() >= end);
    },
  };
}

interface Surroundings extends Watching {
  readonly roster: AccountRoster;
  readonly time: TimeSource;
  readonly observe: Observer;
  readonly policy: Partial<Policy>;
}

/** @param events what the device has on its disk */
function memberOf(
  plain: Device,
  events: readonly SignedEvent[],
  { roster, time, observe, policy, saved }: Surroundings,
): TeamMember {
  let isOn = true;
  const requirePower = (): void => {
    if (!isOn) throw new Error("there is no power");
  };
  const { erasable } = plain;
  const save = (name: string, secret: Uint8Array) => {
    requirePower();
    saved?.(secret.slice());
    return erasable.save(name, secret);
  };
  const ledger = new MemoryLedger(roster, requirePower);
  for (const { bytes } of events) ledger.restore(bytes);
  const account = new AccountDevice({
    device: { ...plain, erasable: { ...erasable, save } },
    ledger,
    time,
    marks: memoryMarks(),
    observe,
    policy: { change: () => true, reshare: () => accepted, derive: () => accepted, ...policy },
    onError: (error) => {
      if (isOn) throw error;
    },
  });
  return { device: plain, ledger, account, kill: () => void (isOn = false) };
}

function connect(one: TeamMember, others: readonly TeamMember[]): void {
  for (const other of others) {
    const [near, far] = inProcessChannel();
    replicate(one.ledger, near, other.device.id);
    replicate(other.ledger, far, one.device.id);
  }
}

function forward(
  { device, ledger }: TeamMember,
  members: readonly TeamMember[],
  time: TimeSource,
  delay: NonNullable<Watching["delay"]>,
): void {
  const send = (event: SignedEvent): void => {
    if (event.author !== device.id) return;
    for (const other of members.filter((member) => member.ledger !== ledger)) {
      const epochs = delay(event, other.device.id);
      const deliver = (): void => void other.ledger.append(event.bytes);
      if (epochs === 0) setImmediate(deliver);
      else time.at(time.epoch() + epochs, deliver);
    }
  };
  for (const session of ledger.sessions()) ledger.events({ session }).forEach(send);
  ledger.subscribe(send);
}
