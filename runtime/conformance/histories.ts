/**
 * Generates random inputs for the conformance suite: valid, invalid and conflicting events, and
 * garbage bytes. The suite tests custom `Ledger` implementations. It appends one such *history* to
 * several ledgers in different orders, and expects the same answers from all. A *slot* is one
 * author's step in one iteration of a session.
 */
import { type SignedEvent } from "../event/envelope.ts";
import { abortedStep, completedStep } from "../event/record.ts";
import {
  DEVICES,
  OPERATION,
  OTHER_SESSION,
  COUNTER_ID,
  SESSION,
  OPENED_SESSION,
  VOTERS,
  type Adoption,
  accountEvent,
  adopted,
  deviceMember,
  guardianMember,
  memberKeys,
  stepBy,
} from "./fixtures.ts";
import type { Random } from "./random.ts";

/**
 * Generates a causal graph like a protocol's, in which devices name earlier events as parents. All
 * are admissible, but some fill a slot twice or reuse a nonce.
 */
export function causalHistory(random: Random, length: number): readonly SignedEvent[] {
  const events: SignedEvent[] = [];
  const nonces = new Map<string, number>();
  for (let at = 0; at < length; at++) {
    const author = random.of(...DEVICES);
    const nonce = nonces.get(author) ?? 0;
    nonces.set(author, nonce + (random.below(8) === 0 ? 0 : 1));
    const [step, type] = random.of(["Commit", "RecordCommitment"], ["Lock/Request", "RequestLock"]);
    const seen = events.filter(() => random.below(2) === 0).slice(-3);
    events.push(
      stepBy(author, {
        nonce,
        step,
        type,
        epoch: random.below(50),
        session: random.below(7) === 0 ? OTHER_SESSION : SESSION,
        iteration: random.below(2),
        parents: seen.map(({ hash }) => hash),
        payload: { value: random.below(3) },
      }),
    );
  }
  return events;
}

/**
 * Generates a shuffled mix of membership changes, locks, counters, tickets, session records and
 * garbage.
 */
export function accountHistory(random: Random, length: number): readonly Uint8Array[] {
  const made = Array.from({ length }, () => oneOf(random, makers)(random));
  // Keep one of two rival membership changes short of a quorum. If both were elected, the state
  // would depend on the order of arrival.
  const withheld = new Set(rivalChains[random.of(1, 4)]?.votes.slice(1).map(({ bytes }) => bytes));
  // Always include the votes for the first successor, because most other events have no effect
  // without it.
  return random.shuffled([...firstVotes, ...made.filter((bytes) => !withheld.has(bytes))]);
}

/**
 * Two chains of three membership configurations each, with the votes that adopt them, as one flat
 * list. They share the first and fork at the second (indexes 1 and 4), where both remove `frank`
 * but record different last events for him.
 */
const rivalChains: readonly Adoption[] = [0, 1].flatMap((chain) => {
  const last = { frank: stepBy("frank", { payload: chain, epoch: 3 }).hash };
  const first = adopted({ add: [deviceMember("frank"), guardianMember("gran")] });
  const second = adopted({ add: [deviceMember("heidi")], remove: ["frank"] }, first.next, last);
  const third = adopted({ remove: chain === 0 ? ["carol", "gran"] : ["heidi"] }, second.next);
  return [first, second, third];
});
const firstVotes = rivalChains.slice(0, 1).flatMap(({ votes }) => votes.map(({ bytes }) => bytes));

const randomMember = (random: Random): string =>
  random.of("bob", "carol", "frank", "gran", "heidi");
function oneOf<T>(random: Random, items: readonly T[]): T {
  const item = items[random.below(items.length)];
  if (item === undefined) throw new TypeError("nothing to choose from");
  return item;
}

/**
 * Returns random fields for a vote, sometimes under a constitution that is adopted later or never.
 */
const randomVoteFields = (random: Random) => ({
  author: random.of(...VOTERS),
  epoch: random.below(3),
  ...(random.below(4) === 0 ? { on: oneOf(random, rivalChains).next } : {}),
});
const randomDeviceFields = (random: Random) => ({
  author: random.of("alice", randomMember(random)),
  epoch: random.below(20),
  nonce: random.below(9),
});

/**
 * Generators of one random input each: account events, protocol steps, session records, random
 * bytes, and an event with a flipped bit.
 */
const makers: readonly ((random: Random) => Uint8Array)[] = [
  (random) => oneOf(random, oneOf(random, rivalChains).votes).bytes,
  (random) => oneOf(random, oneOf(random, rivalChains).votes).bytes,
  (random) =>
    accountEvent("BumpSessionEpoch", { to: 1 + random.below(3) }, randomVoteFields(random)).bytes,
  (random) => {
    const about = { relationship: COUNTER_ID, session: "07", device: randomMember(random) };
    const payload = { ...about, previous: random.below(5) };
    return accountEvent("IncrementCounter", payload, randomVoteFields(random)).bytes;
  },
  (random) => {
    const range = { start: 1 + random.below(5), size: 1 + random.below(3), expires: 30 };
    const about = { relationship: COUNTER_ID, session: "07", device: randomMember(random) };
    const payload = { ...about, ...range };
    return accountEvent("ReserveCounterRange", payload, randomVoteFields(random)).bytes;
  },
  (random) => {
    const grant = { token: 1 + random.below(3), from: random.below(9), lease: 4 };
    const payload = { operation: OPERATION, holder: randomMember(random), session: "07", ...grant };
    return accountEvent("GrantOperationLock", payload, randomVoteFields(random)).bytes;
  },
  (random) => {
    const payload = { operation: OPERATION, token: 1 + random.below(3) };
    return accountEvent("ReleaseOperationLock", payload, randomDeviceFields(random)).bytes;
  },
  (random) => {
    const ticket = { serial: random.below(3), sessionEpoch: random.below(3), expires: 25 };
    const payload = { ...ticket, digest: memberKeys("a ticket").signingKey };
    return accountEvent("CachePresenceTicket", payload, randomDeviceFields(random)).bytes;
  },
  (random) => {
    const kind = random.of("device" as const, "device" as const, "guardian" as const);
    const fields = {
      ...randomDeviceFields(random),
      authorization: { kind },
      iteration: random.below(2),
    };
    return stepBy(fields.author, { ...fields, payload: random.below(2) }).bytes;
  },
  (random) => {
    const fields = { ...randomDeviceFields(random), session: OPENED_SESSION.id };
    const opened = { step: "opened", type: "SessionOpened", payload: OPENED_SESSION.origin };
    return stepBy(fields.author, { ...fields, ...opened }).bytes;
  },
  (random) => {
    const role = random.of("leader", "crowd");
    const end = random.of<{ step: string; type: string; payload: object }>(
      {
        step: completedStep(role),
        type: "SessionCompleted",
        payload: { role, blamed: [] },
      },
      { step: abortedStep(role), type: "GaveUp", payload: { reason: "tired", blamed: [] } },
    );
    const fields = { ...randomDeviceFields(random), session: OPENED_SESSION.id };
    return stepBy(fields.author, { ...fields, ...end }).bytes;
  },
  (random) => Uint8Array.from({ length: 1 + random.below(60) }, () => random.below(256)),
  (random) => {
    const { bytes } = stepBy(randomMember(random));
    const at = random.below(bytes.length);
    const bit = random.below(8);
    return bytes.map((byte, index) => (index === at ? byte ^ (1 << bit) : byte));
  },
];
