/** What may happen to a ledger: events that are right, wrong, in conflict, and no events at all. */
import { type SignedEvent } from "../event/envelope.ts";
import { abortedStep, completedStep } from "../event/record.ts";
import {
  DEVICES,
  OPERATION,
  OTHER_SESSION,
  RELATIONSHIP,
  SESSION,
  STORY,
  VOTERS,
  type Adoption,
  accountEvent,
  adopted,
  deviceMember,
  guardianMember,
  memberKeys,
  stepBy,
} from "./cast.ts";
import type { Random } from "./random.ts";

/**
 * A causal graph like a protocol's: devices write, naming events that they saw. All are admitted; some
 * fill a slot twice, or use a nonce twice.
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

/** The whole account: members, locks, counters, tickets, sessions, and noise. */
export function accountHistory(random: Random, length: number): readonly Uint8Array[] {
  const made = Array.from({ length }, () => oneOf(random, makers)(random));
  // One rival stays short of a quorum: of two that are elected, a replica keeps the one that it adopted first.
  const withheld = new Set(ways[random.of(1, 4)]?.votes.slice(1).map(({ bytes }) => bytes));
  // Without some of these the account stays as it is, and little else happens.
  return random.shuffled([...begun, ...made.filter((bytes) => !withheld.has(bytes))]);
}

/** Rival ways for the account to go on, three constitutions long; half of what is voted for has a quorum. */
const ways: readonly Adoption[] = [0, 1].flatMap((way) => {
  const last = { frank: stepBy("frank", { payload: way, epoch: 3 }).hash };
  const first = adopted({ add: [deviceMember("frank"), guardianMember("gran")] });
  const second = adopted({ add: [deviceMember("heidi")], remove: ["frank"] }, first.next, last);
  const other = adopted({ remove: way === 0 ? ["carol", "gran"] : ["heidi"] }, second.next);
  return [first, second, other];
});
const begun = ways.slice(0, 1).flatMap(({ votes }) => votes.map(({ bytes }) => bytes));

const name = (random: Random): string => random.of("bob", "carol", "frank", "gran", "heidi");
function oneOf<T>(random: Random, items: readonly T[]): T {
  const item = items[random.below(items.length)];
  if (item === undefined) throw new TypeError("nothing to choose from");
  return item;
}

/** A vote, now and then under a constitution that comes later or never. */
const asVote = (random: Random) => ({
  author: random.of(...VOTERS),
  epoch: random.below(3),
  ...(random.below(4) === 0 ? { on: oneOf(random, ways).next } : {}),
});
const byDevice = (random: Random) => ({
  author: random.of("alice", name(random)),
  epoch: random.below(20),
  nonce: random.below(9),
});

const makers: readonly ((random: Random) => Uint8Array)[] = [
  (random) => oneOf(random, oneOf(random, ways).votes).bytes,
  (random) => oneOf(random, oneOf(random, ways).votes).bytes,
  (random) => accountEvent("BumpSessionEpoch", { to: 1 + random.below(3) }, asVote(random)).bytes,
  (random) => {
    const about = { relationship: RELATIONSHIP, session: "07", device: name(random) };
    const payload = { ...about, previous: random.below(5) };
    return accountEvent("IncrementCounter", payload, asVote(random)).bytes;
  },
  (random) => {
    const range = { start: 1 + random.below(5), size: 1 + random.below(3), expires: 30 };
    const about = { relationship: RELATIONSHIP, session: "07", device: name(random) };
    const payload = { ...about, ...range };
    return accountEvent("ReserveCounterRange", payload, asVote(random)).bytes;
  },
  (random) => {
    const grant = { token: 1 + random.below(3), from: random.below(9), lease: 4 };
    const payload = { operation: OPERATION, holder: name(random), session: "07", ...grant };
    return accountEvent("GrantOperationLock", payload, asVote(random)).bytes;
  },
  (random) => {
    const payload = { operation: OPERATION, token: 1 + random.below(3) };
    return accountEvent("ReleaseOperationLock", payload, byDevice(random)).bytes;
  },
  (random) => {
    const ticket = { serial: random.below(3), sessionEpoch: random.below(3), expires: 25 };
    const payload = { ...ticket, digest: memberKeys("a ticket").signingKey };
    return accountEvent("CachePresenceTicket", payload, byDevice(random)).bytes;
  },
  (random) => {
    const kind = random.of("device" as const, "device" as const, "guardian" as const);
    const fields = { ...byDevice(random), authorization: { kind }, iteration: random.below(2) };
    return stepBy(fields.author, { ...fields, payload: random.below(2) }).bytes;
  },
  (random) => {
    const fields = { ...byDevice(random), session: STORY.id };
    const opened = { step: "opened", type: "SessionOpened", payload: STORY.origin };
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
    const fields = { ...byDevice(random), session: STORY.id };
    return stepBy(fields.author, { ...fields, ...end }).bytes;
  },
  (random) => Uint8Array.from({ length: 1 + random.below(60) }, () => random.below(256)),
  (random) => {
    const { bytes } = stepBy(name(random));
    const at = random.below(bytes.length);
    const bit = random.below(8);
    return bytes.map((byte, index) => (index === at ? byte ^ (1 << bit) : byte));
  },
];
