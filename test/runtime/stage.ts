/**
 * Where the tests of the runtime play: devices with their ledgers on one virtual clock. Nothing is
 * left to chance: all randomness comes from names, and time passes when all who run are asleep.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { Script } from "../../dsl/projection/script.ts";
import { seededEntropy } from "../../runtime/crypto/entropy.ts";
import { makeVotingSecret, votingKeyOf } from "../../runtime/crypto/voting-key.ts";
import { memorySecrets } from "../../runtime/event/erasable.ts";
import { sealingKeyOf } from "../../runtime/crypto/hpke.ts";
import { secretOfKey } from "../../runtime/event/sealed.ts";
import { factEvent } from "../../runtime/membership/propose.ts";
import { keepSecret } from "../../runtime/membership/voting-memory.ts";
import { nameOfKey } from "../../runtime/session/sealing/offers.ts";
import {
  AccountKeeper,
  MemoryLedger,
  accountRoster,
  deviceOf,
  drawDeviceSecrets,
  publicSide,
  runScript,
  virtualClock,
} from "../../runtime/index.ts";
import type {
  AccountRoster,
  Device,
  Ledger,
  Notice,
  Outcome,
  ScriptsByRole,
  Session,
  TimeSource,
} from "../../runtime/index.ts";

export const deviceNames = ["alice", "bob", "carol", "dave", "erin", "frank", "grace"] as const;

/** How a role ended: a test that expects the one gets the other in its failure message. */
export type Ending = Outcome | ProtocolError;

interface Part {
  readonly script: Script;
  /** The scripts of all roles; where not given, the role's own is all that is known. */
  readonly scripts?: ScriptsByRole;
  readonly session: Session;
  /** Device id of the player. */
  readonly device: string;
  readonly inputs?: unknown;
  /** The device's own ledger where not given. */
  readonly ledger?: Ledger;
  /** Cancels the part. */
  readonly signal?: AbortSignal;
}

export interface Stage {
  readonly devices: readonly Device[];
  readonly roster: AccountRoster;
  readonly clock: ReturnType<typeof virtualClock>;
  /** Everything that the players told their observers, in order. */
  readonly notices: readonly Notice[];
  readonly device: (id: string) => Device;
  /** The ledger of a device: one for all, or one each. */
  readonly ledger: (id: string) => MemoryLedger;
  /** Starts a role. How it ends is the promise's value, whether well or not. */
  readonly play: (part: Part) => Promise<Ending>;
  /** Lets everyone run until each has ended or sleeps. */
  readonly settle: () => Promise<void>;
  /** How many have neither ended nor failed. */
  readonly running: () => number;
}

/**
 * The first `size` devices, in an account of their own.
 *
 * @param ledgers one perfect ledger for all, or one a device that others must deliver to
 * @param roster where alice is not to be the only one who has a vote
 */
export function stageOf(
  size: number,
  ledgers: "shared" | "own" = "shared",
  roster: AccountRoster = makeRoster(size),
): Stage {
  // Only journals are erased, as if the power went just after that: a role that has ended can run again.
  const devices = namesOf(size).map((id) => ({
    ...makeDevice(id),
    erasable: keepingSecrets(),
    random: seededEntropy("stage", "draws", id),
  }));
  const shared = new MemoryLedger(roster);
  const each = new Map(
    devices.map(({ id }) => [id, ledgers === "shared" ? shared : new MemoryLedger(roster)]),
  );
  const clock = virtualClock();
  const { time, sleepers } = countSleepers(clock);
  const notices: Notice[] = [];
  let running = 0;
  const device = (id: string) => found(devices.find((candidate) => candidate.id === id));
  const ledger = (id: string) => found(each.get(id));
  const play = async (part: Part): Promise<Ending> => {
    running += 1;
    const { script, scripts, session, inputs, device: id, signal } = part;
    const known = {
      ...(scripts === undefined ? {} : { scripts }),
      ...(signal === undefined ? {} : { signal }),
    };
    const observe = (notice: Notice) => void notices.push(notice);
    const world = { device: device(id), ledger: part.ledger ?? ledger(id), time, observe };
    try {
      return await runScript({ ...world, ...known, script, session, inputs });
    } catch (error) {
      if (error instanceof ProtocolError) return error;
      throw error;
    } finally {
      running -= 1;
    }
  };
  const settle = async (): Promise<void> => {
    // A role that has forked sleeps more than once: all are asleep when that lasts.
    for (let turn = 0, asleep = 0; asleep < 10; turn += 1) {
      if (turn === 100_000) throw new Error("the players neither sleep nor end");
      await new Promise((resolve) => setImmediate(resolve));
      asleep = sleepers() < running ? 0 : asleep + 1;
    }
  };
  return { devices, roster, clock, notices, device, ledger, play, settle, running: () => running };
}

function keepingSecrets(): Device["erasable"] {
  const store = memorySecrets();
  return {
    ...store,
    erase: (name) => (name.includes("-journal-") ? store.erase(name) : undefined),
  };
}

const sealing = await Promise.all(
  deviceNames.map(async (id) => {
    const secret = seededEntropy("stage", "sealing", id)(32);
    const key = await sealingKeyOf(secret);
    return { id, secret, key, name: nameOfKey(key) };
  }),
);

/** What sessions with sealed steps name: each device has offered a key, and all have heard of it. */
export function sealingKeysOf(stage: Stage): Readonly<Record<string, string>> {
  const keys = sealing.slice(0, stage.devices.length);
  for (const { id, secret, key, name } of keys) {
    const device = stage.device(id);
    void device.erasable.save(secretOfKey(name), secret);
    const offer = factEvent(stage.ledger(id), device, "OfferSealingKey", { serial: 0, key }, 0);
    for (const other of stage.devices) stage.ledger(other.id).append(offer.bytes);
  }
  return Object.fromEntries(keys.map(({ id, name }) => [id, name]));
}

/** What sessions have a device say of the account, in which alice alone has a vote. */
export function keeperIn({ device, ledger, clock }: Stage, id: string): AccountKeeper {
  if (id === "alice") void keepSecret(device(id).erasable, votesOfAlice);
  const onError = (error: unknown): never => {
    throw error;
  };
  const about = { device: device(id), ledger: ledger(id), time: clock };
  return new AccountKeeper({ ...about, approve: () => false, onError });
}

/** Lets time pass whenever all sleep, until all have ended. */
export async function untilOver(stage: Stage): Promise<void> {
  for (await stage.settle(); stage.running() > 0; await stage.settle()) {
    if (!stage.clock.jump()) throw new Error("somebody waits, and for nothing");
  }
}

/** Lets `epochs` pass, one by one, with everyone running in between. */
export async function pass(stage: Stage, epochs: number): Promise<void> {
  await stage.settle();
  for (let epoch = 0; epoch < epochs; epoch += 1) {
    stage.clock.advance(1);
    await stage.settle();
  }
}

/** The outcome of a role that must have ended well. */
export function outcomeOf(ending: Ending | undefined): Outcome {
  if (ending === undefined || ending instanceof ProtocolError) throw ending ?? new Error("nobody");
  return ending;
}

/** The error of a role that must have failed. */
export function errorOf(ending: Ending | undefined): ProtocolError {
  if (ending instanceof ProtocolError) return ending;
  throw new Error("the role did not fail");
}

// Keys are slow to make and to check, and the same in every test.
const made = new Map<string, Device>();
const rosters = new Map<number, AccountRoster>();

/** She alone decides who belongs to the account. */
export const votesOfAlice = makeVotingSecret(seededEntropy("stage", "votes")(32), 0, 4);

function namesOf(size: number): readonly string[] {
  return Array.from({ length: size }, (_, at) => deviceNames[at] ?? `member-${at + 1}`);
}

function makeRoster(size: number): AccountRoster {
  const devices = namesOf(size).map(makeDevice);
  const keys = devices.map((device) => ({
    ...publicSide(device),
    ...(device.id === "alice" ? { votingKey: votingKeyOf(votesOfAlice) } : {}),
  }));
  const roster = rosters.get(size) ?? accountRoster(keys);
  rosters.set(size, roster);
  return roster;
}

export function makeDevice(id: string): Device {
  const secrets = drawDeviceSecrets(seededEntropy("stage", id));
  // Not frozen, so that a test can keep what a device would erase.
  const device = made.get(id) ?? deviceOf(id, secrets, { ...memorySecrets() });
  made.set(id, device);
  return device;
}

/** A waiting role has a timer, one for each wait. */
function countSleepers(clock: TimeSource): { time: TimeSource; sleepers: () => number } {
  let sleepers = 0;
  const at: TimeSource["at"] = (epoch, callback, order) => {
    let sleeps = true;
    sleepers += 1;
    const awake = () => {
      if (sleeps) sleepers -= 1;
      sleeps = false;
    };
    const fire = () => {
      awake();
      callback();
    };
    const cancel = clock.at(epoch, fire, order);
    return () => {
      awake();
      cancel();
    };
  };
  return { time: { epoch: () => clock.epoch(), at }, sleepers: () => sleepers };
}

export function found<T>(value: T | undefined): T {
  if (value === undefined) throw new Error("the test looks for something that is not there");
  return value;
}
