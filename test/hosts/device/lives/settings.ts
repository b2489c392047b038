/** Passphrases, the relay's address, retention and clocks. */
import assert from "node:assert/strict";
import { requireHome } from "../../../../hosts/automerge/documents/require-home.ts";
import { makeReceipt } from "../../../../runtime/receipt/make.ts";
import { DAY } from "../world/world.ts";
import { call } from "./calls.ts";
import { hostOf } from "./documents/at-relay.ts";
import { onDevice } from "./everyday.ts";
import type { Life, Operation } from "./life.ts";
import { allOf } from "./prediction.ts";

/** Sets a passphrase, or removes it. */
async function setPassphrase(life: Life, id: string): Promise<void> {
  const machine = life.machine(id);
  const passphrase = machine.passphrase === undefined ? `the words of ${id}` : undefined;
  life.note(`${id}: setPassphrase ${passphrase ?? null}`);
  await life.world.run(life.home(id).setPassphrase(passphrase ?? null));
  machine.passphrase = passphrase;
  await life.world.run(life.interrupt(id));
}

/** The earlier relays keep running. */
export async function moveRelay(
  life: Life,
  on: string,
  host = `${life.newName("relay")}.invalid`,
): Promise<void> {
  life.movedTo.push(host);
  const from = hostOf(life, on);
  const channel = requireHome(life.home(on), "the test").relay?.accountChannel.moves.channel ?? "";
  const announcements = (): number => life.world.relay.messages(channel, from).length;
  const before = announcements();
  const moved = await call(life, {
    on,
    what: `moveRelay ${host}`,
    wants: [allOf([on])],
    run: (home, options) => home.moveRelay(`ws://${host}`, options),
  });
  // A move that was announced takes effect, even if the call was cancelled or its device crashed.
  if (moved !== undefined || announcements() > before) life.relayHost = host;
}

/** One device is opened with another relay. The other members follow only if their status tells them to. */
async function switchRelay(life: Life, on: string): Promise<void> {
  const { world } = life;
  life.relayHost = `${life.newName("relay")}.invalid`;
  life.movedTo.push(life.relayHost);
  for (const id of new Set([on, ...life.members])) {
    const { pending, recoverable } = await life.home(id).status();
    assert(id === on || !recoverable, `${id} says recoverable at a relay that ${on} has left`);
    if (id !== on && pending.every(({ kind }) => kind !== "relay")) continue;
    life.note(`${id}: open with the relay ${life.relayHost}`);
    await world.close(id);
    await world.run(life.start(id, { relay: `ws://${life.relayHost}` }));
    await world.pass(60);
  }
}

async function setRetention(life: Life, retention: number): Promise<void> {
  life.note(`restart the devices with a retention of ${retention} epochs`);
  life.remember();
  life.retention = retention;
  for (const id of life.devices) {
    if (!life.open.includes(id)) continue;
    await life.world.close(id);
    await life.world.run(life.start(id).then(() => life.interrupt(id)));
  }
  await life.world.pass(40);
}

/** Once every device has chosen a retention, an old session is deleted on all of them. */
async function expireHistory(life: Life, on: string): Promise<void> {
  const takeLock = (): Promise<unknown> =>
    call(life, {
      on,
      what: "lock and release",
      run: async (home) => (await home.lock("history")).release(),
    });
  await takeLock();
  const old = life.home(on).account.agent.ledger.state.lock("history")?.session;
  assert(old !== undefined, "the lock has no session");
  // Enough later history for that session to be archived.
  for (let left = 14; left > 0; left -= 1) await takeLock();
  await life.world.settle();
  await setRetention(life, DAY);
  await life.world.pass(4 * DAY);
  await life.world.settle();
  for (const device of life.devices)
    assert.throws(() => makeReceipt(life.home(device).account.agent.ledger, old), /retention/);
}

/** Not a fault: clocks may differ by less than the shortest lease. */
async function skew(life: Life, id: string): Promise<void> {
  const epochs = life.pick([-40, -30, 30, 40]);
  life.note(`${id}: clock ${epochs} epochs ahead`);
  life.world.skew(id, epochs);
  // A running clock that is set back stands still for that long.
  for (let left = 9; left > 0; left -= 1) await life.world.pass(10);
}

function onMember(weight: number, run: (life: Life, id: string) => Promise<void>): Operation {
  return {
    weight,
    isUndisturbed: true,
    closesOwnSubject: true,
    plan: (life) =>
      life.healthy.length === 0 ? undefined : () => run(life, life.pick(life.healthy)),
  };
}

export const settings = {
  setPassphrase: onMember(1, setPassphrase),
  skew: onMember(2, skew),
  retention: {
    weight: 2,
    isUndisturbed: true,
    plan: (life) =>
      life.faults.size > 0 ? undefined : () => setRetention(life, life.pick([DAY, 40 * DAY])),
  },
  moveRelay: onDevice(2, (life, on) => moveRelay(life, on)),
  // Scripted lives only: these assume that everybody is online.
  switchRelay: onDevice(0, switchRelay),
  expireHistory: onDevice(0, expireHistory),
} satisfies Record<string, Operation>;
