/** Operations that leave the members and keys as they are. */
import assert from "node:assert/strict";
import { contact, createAccount } from "../../../../hosts/device/index.ts";
import type { Home, KeyStatus } from "../../../../hosts/device/index.ts";
import { checkout } from "../../../fixtures/protocols/checkout/generated/checkout.protocol.ts";
import { verifyStatement } from "../../../../protocols/index.ts";
import { DAY, HOUR } from "../world/world.ts";
import { call } from "./calls.ts";
import type { Call } from "./calls.ts";
import type { Life, Operation } from "./life.ts";
import { encryptMark, orderMarks } from "./observer/marks.ts";
import { allOf, holdersOf, shares, votes } from "./prediction.ts";

const until = new Date(4e12);
const LARGEST_RANGE = 2 ** 20;

/** Sometimes a call waits for hours instead of seconds. */
export function drawPace(life: Life): { readonly pace?: number } {
  return life.varies(0.15) ? { pace: HOUR } : {};
}

/** Derives with `dkd`, or signs with `sig`. */
export function usingKey(life: Life, on: string, key: KeyStatus): Call<void> {
  const pace = drawPace(life);
  const asked = { purpose: "login", message: Uint8Array.of(life.chance.below(256)), until };
  const run: Call<void>["run"] = async (home, options) => {
    const given = { ...options, ...pace };
    if (key.keyset === "dkd") {
      const { secretKey } = await home.derive({ application: "mail", context: "inbox" }, given);
      return life.model.observe("dkd", secretKey);
    }
    const { statement, signature, publicKey } = await home.sign(asked, given);
    assert(
      verifyStatement({ ...statement, ...asked, until: 4e9 }, signature, publicKey, 0),
      "the signature is invalid",
    );
    return life.model.observe("sig", publicKey);
  };
  const what = `${key.keyset === "dkd" ? "derive" : "sign"} ${JSON.stringify(pace)}`;
  return { on, what, run, needs: [shares(key)], ifRefused: ["Aborted"] };
}

export function encrypting(life: Life, on: string): Call<void> {
  const suffix = [life.chance.below(256), life.chance.below(256)];
  return { on, what: "encrypt", run: (home) => encryptMark(life, home, { suffix }) };
}

export function counting(
  life: Life,
  on: string,
  size = life.pick([1, 10, LARGEST_RANGE]),
): Call<void> {
  const { model } = life;
  const run: Call<void>["run"] = async (home, options) => {
    const { first } = await home.count("invoices", { ...options, size });
    assert(first > model.lastCount, `counter value ${first} follows ${model.lastCount}`);
    model.lastCount = first + size - 1;
  };
  return { on, what: `count ${size}`, run, needs: [votes(life)], ifAbsent: ["Timeout", "Aborted"] };
}

/** Uses up more values than a recovery skips. */
async function countFar(life: Life, id: string): Promise<void> {
  for (let left = 11; left > 0; left -= 1)
    if ((await call(life, counting(life, id, LARGEST_RANGE))) === undefined) return;
}

/** Up to two devices ask at once. At most one holds the lock, and one gets it if it is free. */
export function locking(life: Life, on: string, rival = on): Call<void> {
  const { model, chance, world } = life;
  const terms = { majority: chance.happens(0.5), lease: life.pick([100, 3 * DAY]) };
  const rivals = [...new Set([on, rival])];
  const take = async (holder: string, signal: AbortSignal): Promise<void> => {
    // A lease ends a little later for the voters than for its holder.
    const claim = (): unknown => model.lockClaims.set(holder, world.clock.now + terms.lease + 200);
    claim();
    const held = await life
      .home(holder)
      .lock("backup", { ...terms, signal })
      .finally(claim);
    const [before, lastToken] = [model.lock, model.lastToken];
    [model.lock, model.lastToken] = [{ holder, held }, held.token];
    assert(
      before?.held.signal.aborted !== false || !life.devices.includes(before.holder),
      `${before?.holder} and ${holder} hold the lock`,
    );
    assert(held.token > lastToken, `token ${held.token} follows ${lastToken}`);
  };
  const run: Call<void>["run"] = async (_, { signal }) => {
    const outcomes = await Promise.allSettled(rivals.map((holder) => take(holder, signal)));
    const errors = outcomes.flatMap((one): unknown =>
      one.status === "rejected" ? one.reason : [],
    );
    const violation = errors.find((error) => error instanceof assert.AssertionError);
    if (violation !== undefined) throw violation;
    if (errors.length === rivals.length) throw errors[0];
  };
  const count = terms.majority ? Math.floor(life.devices.length / 2) + 1 : votes(life).count;
  return {
    on,
    run,
    what: `lock ${JSON.stringify({ rivals, ...terms })}`,
    needs: [{ among: life.devices, count }],
    ifAbsent: ["Aborted", "Timeout"],
    get mayFail() {
      const isClaimed = [...model.lockClaims.values()].some((end) => end > world.clock.now);
      return isClaimed || (rival !== on && life.hasFault(rival)) ? (["Aborted"] as const) : [];
    },
  };
}

async function lock(life: Life, id: string): Promise<void> {
  const { model, chance, world } = life;
  if (chance.happens(0.5) && model.lock !== undefined && life.healthy.includes(model.lock.holder)) {
    const { holder, held } = model.lock;
    life.note(`${holder}: release the lock`);
    model.lock = undefined;
    held.release();
    model.lockClaims.delete(holder);
    await world.pass(5);
  }
  const rivals = life.callers.filter((other) => life.healthy.includes(other));
  await call(life, locking(life, id, life.pick([id, ...rivals])));
}

async function tickets(life: Life, on: string): Promise<void> {
  // It must outlast the difference between two clocks.
  const lifetime = "2h";
  const ticket = await call(life, {
    on,
    what: "issueTicket",
    run: (home) => home.issueTicket({ lifetime }),
  });
  if (ticket === undefined || !life.open.includes(on)) return;
  const checker = life.pick([on, ...life.healthy.filter((id) => life.isCurrent(id))]);
  const { pending } = await life.home(checker).status();
  await call(life, {
    on: checker,
    what: "checkTicket",
    run: async (home) => assert.equal((await home.checkTicket(ticket.value)).device, on),
    wants: checker === on ? [] : [allOf([on])],
    ifAbsent: ["NotAdmitted"],
    mayFail: pending.some(({ kind }) => kind === "revoke-tickets") ? ["NotAdmitted"] : [],
  });
  await call(life, {
    on,
    what: "revokeTickets",
    ifAbsent: ["Timeout", "Aborted"],
    needs: [votes(life)],
    run: async (home, options) => {
      await home.revokeTickets(options);
      await assert.rejects(home.checkTicket(ticket.value), { code: "NotAdmitted" });
    },
  });
}

/** Another account, with a relay of its own. */
async function peerOf({ world }: Life): Promise<Home> {
  if (world.devices.has("peer")) return world.home("peer");
  await world.run(createAccount(world.device("peer").options(), "peer", "ws://peer.invalid"));
  const peer = await world.open("peer");
  peer.handle(checkout, () => ({ inputs: { cents: 450 } }), { with: ["contact"] });
  for (const keyset of ["sig", "link"])
    await world.run(peer.makeKey(keyset, { members: ["peer"], threshold: 1 }));
  return peer;
}

async function link(life: Life, on: string, keys: readonly KeyStatus[]): Promise<void> {
  const peer = await peerOf(life);
  await call(life, {
    on,
    what: "link",
    needs: keys.map(shares),
    ifRefused: ["Aborted"],
    run: async (home, options) => {
      const ours = await home.offerLink({ ...options, until });
      const theirs = await peer.offerLink({ until });
      life.model.link = undefined;
      const value = await home.link({ own: ours.offer, ...theirs }, options);
      assert.deepEqual((await peer.link({ own: theirs.offer, ...ours })).secret, value.secret);
      life.model.link = { value, readers: new Set([on]) };
    },
  });
}

function session(life: Life, on: string): Promise<unknown> {
  const [shop, pace] = [life.pick(life.members), drawPace(life)];
  return call(life, {
    on,
    what: `session with ${shop} ${JSON.stringify(pace)}`,
    needs: [allOf([shop])],
    isShown: () => false,
    run: (home, options) => orderMarks(life, home, shop, { ...options, ...pace }),
  });
}

/** The device orders from another account, or takes its order. No other member is involved. */
async function trade(life: Life, on: string): Promise<void> {
  const peer = await peerOf(life);
  const isShop = life.chance.happens(0.5);
  const request: Call<void> = {
    on,
    what: `${isShop ? "sell to" : "buy from"} a contact`,
    wants: [allOf([on])],
    isShown: () => false,
    run: async (home, options) => {
      const [customer, shop] = isShop ? [peer, home] : [home, peer];
      const participants = { customer: customer.id, shop: contact(await shop.card()) };
      const order = { params: { item: "tea" }, inputs: { address: "Elm Street" }, ...options };
      const { result } = customer.start(checkout, { participants, ...order });
      assert.deepEqual(await result, { order: "tea to Elm Street" });
    },
  };
  await call(life, request);
}

/** An operation on any device that has a share of these keys. */
export function onDevice(
  weight: number,
  run: (life: Life, id: string, keys: readonly KeyStatus[]) => Promise<unknown>,
  ...keysets: readonly string[]
): Operation {
  return {
    weight,
    plan: (life, { status }) => {
      const keys = status.keys.filter(({ keyset, usable }) => usable && keysets.includes(keyset));
      const able = life.callers.filter((id) => keys.every((key) => holdersOf(key).includes(id)));
      if (keys.length < keysets.length || able.length === 0) return undefined;
      return () => run(life, life.pick(able), keys);
    },
  };
}

function useKey(life: Life, id: string, keys: readonly KeyStatus[]): Promise<unknown> {
  return call(life, usingKey(life, id, life.pick(keys)));
}

export const everyday = {
  derive: onDevice(3, useKey, "dkd"),
  sign: onDevice(3, useKey, "sig"),
  link: onDevice(5, link, "sig", "link"),
  encrypt: onDevice(4, (life, id) => call(life, encrypting(life, id))),
  lock: onDevice(4, lock),
  count: onDevice(4, (life, id) => call(life, counting(life, id))),
  countFar: onDevice(1, countFar),
  tickets: onDevice(2, tickets),
  session: onDevice(1, session),
  trade: onDevice(2, trade),
};
