/** Operations that leave the members and keys as they are. */
import assert from "node:assert/strict";
import type { Home, HomeStatus } from "../../../agent/index.ts";
import { pingPong } from "../../../examples/01-ping-pong/generated/ping-pong.protocol.ts";
import { verifyStatement } from "../../../protocols/index.ts";
import { makeReceipt } from "../../../runtime/receipt/make.ts";
import { DAY } from "../world/world.ts";
import type { Life, Operation } from "./life.ts";

const until = 2 ** 40;

function holdersOf({ keys }: HomeStatus, keyset: string): readonly string[] {
  return keys.find((key) => key.keyset === keyset && key.usable)?.members ?? [];
}

export async function derive(life: Life, id: string): Promise<void> {
  const derived = await life.call(id, "derive", (home, options) =>
    home.derive({ application: "mail", context: "inbox" }, options),
  );
  if (derived !== undefined) life.model.observe("dkd", derived.value.secretKey);
}

export async function sign(life: Life, id: string): Promise<void> {
  const asked = { purpose: "login", message: Uint8Array.of(life.chance.below(256)), until };
  const signed = await life.call(id, "sign", (home, options) => home.sign(asked, options));
  if (signed === undefined) return;
  const { statement, signature, publicKey } = signed.value;
  assert(
    verifyStatement({ ...statement, ...asked }, signature, publicKey, 0),
    "the signature is invalid",
  );
  life.model.observe("sig", publicKey);
}

async function encrypt(life: Life, id: string): Promise<void> {
  const plaintext = Uint8Array.of(life.model.secrets.length);
  const sealed = await life.call(id, "encrypt", (home) => home.encrypt(plaintext));
  if (sealed !== undefined) life.model.secrets.push({ plaintext, ciphertext: sealed.value });
}

/** Up to two devices ask at once. At most one holds the lock, and one gets it if it is free. */
async function lock(life: Life, id: string): Promise<void> {
  const { model, chance, world } = life;
  if (chance.happens(0.5) && model.lock !== undefined) {
    const { holder, held } = model.lock;
    model.lock = undefined;
    await life.call(holder, "release", async () => held.release());
  }
  const terms = { majority: chance.happens(0.5), lease: life.pick([100, 3 * DAY]) };
  // A lease ends a little later for the voters than for its holder.
  const isFree = model.lock === undefined || world.clock.now > model.lock.held.until + 60;
  const rivals = [...new Set([id, life.pick(life.devices)])];
  const overlaps: string[] = [];
  const take = async (holder: string, signal: AbortSignal): Promise<void> => {
    const held = await life.home(holder).lock("backup", { ...terms, signal });
    const before = model.lock;
    if (before?.held.signal.aborted === false && life.devices.includes(before.holder))
      overlaps.push(`${before.holder} and ${holder} hold the lock`);
    if (held.token <= model.lastToken)
      overlaps.push(`token ${held.token} follows ${model.lastToken}`);
    [model.lock, model.lastToken] = [{ holder, held }, held.token];
  };
  await life.call(id, `lock ${JSON.stringify({ rivals, ...terms })}`, async (_, { signal }) => {
    const outcomes = await Promise.allSettled(rivals.map((rival) => take(rival, signal)));
    const refusals = outcomes.filter((outcome) => outcome.status === "rejected");
    if (isFree && refusals.length === rivals.length) throw refusals[0]?.reason;
  });
  assert.deepEqual(overlaps, []);
}

async function count(life: Life, id: string): Promise<void> {
  const size = life.pick([1, 10]);
  const counted = await life.call(id, "count", (home, options) =>
    home.count("invoices", { ...options, size }),
  );
  if (counted === undefined) return;
  assert(counted.value.first > life.model.lastCount, "a counter value was given out twice");
  life.model.lastCount = counted.value.first + size - 1;
}

async function tickets(life: Life, id: string): Promise<void> {
  const ticket = await life.call(id, "issueTicket", (home) => home.issueTicket());
  if (ticket === undefined) return;
  const checked = await life.call(life.pick([...life.homes.keys()]), "checkTicket", (home) =>
    home.checkTicket(ticket.value),
  );
  assert.equal(checked?.value.device ?? id, id);
  if (await life.call(id, "revokeTickets", (home, options) => home.revokeTickets(options)))
    await assert.rejects(life.world.run(life.home(id).checkTicket(ticket.value)));
}

async function peerOf({ world }: Life): Promise<Home> {
  if (world.devices.has("peer")) return world.home("peer");
  const peer = await world.account(["peer"]);
  for (const keyset of ["sig", "link"])
    await world.run(peer.makeKey(keyset, { members: ["peer"], threshold: 1 }));
  return peer;
}

async function link(life: Life, id: string): Promise<void> {
  const peer = await peerOf(life);
  const linked = await life.call(id, "link", async (home, options) => {
    const [ours, theirs] = [
      await home.offerLink({ ...options, until }),
      await peer.offerLink({ until }),
    ];
    const made = await home.link({ own: ours.offer, ...theirs }, options);
    assert.deepEqual((await peer.link({ own: theirs.offer, ...ours })).secret, made.secret);
    return made;
  });
  life.model.link = linked?.value;
}

function session(life: Life, pinger: string): Promise<unknown> {
  const participants = { pinger, ponger: life.pick([...life.homes.keys()]) };
  return life.call(
    pinger,
    `session with ${participants.ponger}`,
    async (home, options) =>
      home.start(pingPong, { participants, params: { rounds: 1 }, ...options }).result,
  );
}

/** Not a fault: calls must succeed with a clock 30 epochs ahead. */
function skew(life: Life, id: string): Promise<void> {
  life.log.push(`${id}: clock 30 epochs ahead`);
  life.world.skew(id, 30);
  return life.world.settle();
}

/** Once every device has chosen a retention, an old session is deleted on all of them. */
async function expireHistory(life: Life, id: string): Promise<void> {
  const { world } = life;
  const takeLock = (): Promise<unknown> =>
    life.call(id, "lock and release", async (home) => (await home.lock("history")).release());
  await takeLock();
  const old = life.home(id).account.agent.ledger.state.lock("history")?.session;
  assert(old !== undefined, "the lock has no session");
  // Enough later history for that session to be archived.
  for (let left = 14; left > 0; left -= 1) await takeLock();
  await world.settle();
  for (const device of life.devices) {
    life.log.push(`${device}: restart with a retention of one day`);
    await world.close(device);
    await world.run(life.open(device, { retention: DAY }));
  }
  await world.pass(4 * DAY);
  await world.settle();
  for (const device of life.devices)
    assert.throws(() => makeReceipt(life.home(device).account.agent.ledger, old), /retention/);
}

/** An operation on any device that has a share of these keys. */
function onDevice(
  weight: number,
  run: (life: Life, id: string) => Promise<unknown>,
  ...keysets: readonly string[]
): Operation {
  return {
    weight,
    plan: (life, status) => {
      const able = life.devices.filter((id) =>
        keysets.every((keyset) => holdersOf(status, keyset).includes(id)),
      );
      return able.length === 0 ? undefined : () => run(life, life.pick(able));
    },
  };
}

export const everyday = {
  derive: onDevice(4, derive, "dkd"),
  sign: onDevice(4, sign, "sig"),
  link: onDevice(4, link, "sig", "link"),
  encrypt: onDevice(4, encrypt),
  lock: onDevice(5, lock),
  count: onDevice(2, count),
  tickets: onDevice(2, tickets),
  session: onDevice(2, session),
  skew: onDevice(1, skew),
  // Scripted lives only: it assumes that there are no faults.
  expireHistory: onDevice(0, expireHistory),
};
