/** A keeper whose disk fails, one that others keep busy, and one that nobody listens to. */
import { expect, test } from "vitest";
import { accountRoster } from "../../../runtime/account/authority.ts";
import { SEALING_KEY_BYTES } from "../../../runtime/crypto/hpke.ts";
import { publicSide } from "../../../runtime/event/device.ts";
import { factEvent } from "../../../runtime/membership/propose.ts";
import { MemoryLedger } from "../../../runtime/ledger/memory.ts";
import { AccountKeeper } from "../../../runtime/membership/keeper.ts";
import { makeVotingKey } from "../../../runtime/membership/voting-memory.ts";
import { virtualClock } from "../../../runtime/time/virtual-clock.ts";
import { Phone } from "./phones.ts";

/** A device alone in its account, with what it may do before it keeps or reads a secret. */
async function alone(before: { save: () => void; load: () => void }) {
  const { device: plain } = new Phone("alice");
  const votingKey = await makeVotingKey(plain, 0);
  const { erasable } = plain;
  const device = {
    ...plain,
    erasable: {
      ...erasable,
      load: (name: string) => {
        before.load();
        return erasable.load(name);
      },
      save: (name: string, secret: Uint8Array) => {
        before.save();
        return erasable.save(name, secret);
      },
    },
  };
  const ledger = new MemoryLedger(accountRoster([{ ...publicSide(device), votingKey }]));
  const time = virtualClock();
  const errors: unknown[] = [];
  const onError = (error: unknown): void => void errors.push(error);
  const keeper = new AccountKeeper({ device, ledger, time, approve: () => true, onError });
  await keeper.settled();
  return { device, ledger, time, keeper, errors };
}

test("a vote that could not be kept is cast once there is space again", async () => {
  let isFull = true;
  const save = (): void => {
    if (isFull) throw new Error("ENOSPC");
  };
  const { keeper, time, errors, ledger } = await alone({ save, load: () => undefined });
  const change = keeper.change({ add: [await new Phone("bob").member(1)] });
  await keeper.settled();
  expect(ledger.state.constitution.height).toBe(0);
  expect(errors.length).toBeGreaterThan(0);
  isFull = false;
  time.advance(1);
  await keeper.settled();
  expect(ledger.state.constitution.height).toBe(1);
  await change;
  expect(time.next()).toBeUndefined();
});

test("a keeper that was closed does not try again", async () => {
  const save = (): never => {
    throw new Error("ENOSPC");
  };
  const { keeper, time } = await alone({ save, load: () => undefined });
  const change = keeper.change({ add: [await new Phone("bob").member(1)] });
  await keeper.settled();
  keeper.close();
  await expect(change).rejects.toThrow(/closed/);
  expect(time.next()).toBeUndefined();
});

test("a hundred events that come at once are looked at together", async () => {
  let looks = 0;
  const load = (): void => void (looks += 1);
  const { ledger, device, keeper } = await alone({ save: () => undefined, load });
  const on = ledger.state.constitution.hash;
  const other = new MemoryLedger(ledger.state.roster);
  const events = Array.from({ length: 100 }, (_, round) => {
    const said = { on, round, stage: "approved" } as const;
    const { bytes } = factEvent(other, device, "SupportConstitution", said, 1);
    other.append(bytes);
    return bytes;
  });
  looks = 0;
  ledger.receive(events, []);
  await keeper.settled();
  expect(looks).toBeGreaterThan(0);
  expect(looks).toBeLessThan(10);
});

test("what a device writes while it keeps its vote does not make it one that ran from two states", async () => {
  let serial = 0;
  let write = (): void => undefined;
  const { ledger, device, keeper } = await alone({ save: () => write(), load: () => undefined });
  write = () => {
    const offer = { serial, key: new Uint8Array(SEALING_KEY_BYTES) };
    serial += 1;
    ledger.append(factEvent(ledger, device, "OfferSealingKey", offer, 1).bytes);
  };
  await keeper.change({ add: [await new Phone("bob").member(1)] });
  expect(serial).toBeGreaterThan(0);
  expect(ledger.forks(ledger.account)).toEqual([]);
});

test("a device that does not belong to the account hears that it has no say", async () => {
  const { ledger } = await alone({ save: () => undefined, load: () => undefined });
  const { device } = new Phone("mallory");
  const [time, approve] = [virtualClock(), () => true];
  const keeper = new AccountKeeper({ device, ledger, time, approve, onError: () => undefined });
  const member = publicSide(device);
  await expect(keeper.change({ add: [member] })).rejects.toMatchObject({ code: "NotAdmitted" });
});

test("where no device has a vote, nobody waits for one", async () => {
  const { device } = new Phone("alice");
  const ledger = new MemoryLedger(accountRoster([publicSide(device)]));
  const onError = (error: unknown): never => expect.fail(String(error));
  const time = virtualClock();
  const keeper = new AccountKeeper({ device, ledger, time, approve: () => true, onError });
  const change = keeper.change({ add: [await new Phone("bob").member(1)] });
  await expect(change).rejects.toThrow(
    /no device of the account has a vote. Create the roster with/,
  );
});
