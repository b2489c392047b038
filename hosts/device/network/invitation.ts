/**
 * How a new device comes into an account: one that belongs to it shows a code, and the new one is given it. With that,
 * the two meet at the relay. Others may have seen the code, too. They learn nothing: what the new device says is sealed
 * to a key that the code names, and the answer to the new device. So they cannot answer in the place of the one that
 * invites, either. They can be faster than the new device; then it is told so, and so is whoever invites.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Asking } from "../../../protocols/index.ts";
import { encodeRoster, readRoster } from "../../../runtime/account/roster-encoding.ts";
import { equalBytes, labelled } from "../../../runtime/crypto/hash.ts";
import { SEALING_KEY_BYTES, open, seal, sealingKeyOf } from "../../../runtime/crypto/hpke.ts";
import { signatures } from "../../../runtime/crypto/signature.ts";
import { encode, readCbor } from "../../../runtime/value/cbor.ts";
import { DEVICE_ID } from "../../../runtime/event/envelope.ts";
import { memberAgain } from "../../../runtime/membership/voting-memory.ts";
import type { AccountRoster, Device, DeviceMember, TimeSource } from "../../../runtime/index.ts";
import { bytes, fits, integer, optional, record, text } from "../../../runtime/schema.ts";
import type { Schema } from "../../../runtime/schema.ts";
import type { Channel } from "../../../runtime/ledger/sync/channel.ts";
import { Inbox } from "../../../runtime/ledger/sync/inbox.ts";
import { markClosed, meetAtRelay } from "./invitation-meeting.ts";
import { invitationCode, readInvitationCode } from "./invitation-code.ts";
import { CHANNEL_KEY_BYTES, channelSecretFields } from "../transport/place.ts";
import type { RelayAccess, ChannelSecret } from "../transport/place.ts";
import type { AccountPlace, RelayConnection } from "./relay.ts";
import { RelayChannel } from "./channel/relay-channel.ts";
import { peerText } from "../../../runtime/event/peer-text.ts";
import { anySignal } from "../../../runtime/time/signals.ts";
import { refuseNewerMessage } from "../../../runtime/value/newer-message.ts";

/** What whoever has the code is told. */
interface Welcome {
  /** Of the constitution that is to name the new device. */
  readonly height: number;
  /** The request is sealed to it. */
  readonly key: Uint8Array;
}

type Card = Required<Omit<DeviceMember, "kind">>;

/** What the new device asks for. */
interface Request {
  readonly card: Card;
  /** The answer is sealed with it. */
  readonly secret: Uint8Array;
  /** By the card's signing key: nobody comes with the keys of another. */
  readonly signature: Uint8Array;
}

/** What it is told once the account has decided. */
interface Answer {
  /** The account with the new device, and the relay channel where it meets. */
  readonly joined?: (ChannelSecret & { readonly roster: Uint8Array }) | undefined;
  /** Why it does not have it. */
  readonly refusal?: string | undefined;
}

const INFO = "aura/invitation/v1";
/** What has no answer is said again after so many epochs. */
const AGAIN_AFTER = 5;
/** Epochs that a joining device waits for the inviting one to appear. */
const INVITER_WAIT = 120;
const CLOSED = new Map([
  ["used", "the invitation has already been used"],
  ["withdrawn", "the invitation was withdrawn"],
  ["expired", "the invitation has expired"],
]);
const MAX_ROSTER_BYTES = 1 << 18;
const LIMITS = { maxBytes: 2 * MAX_ROSTER_BYTES, maxDepth: 4 };
const welcome = record<Welcome>({ height: integer({ min: 1 }), key: bytes(SEALING_KEY_BYTES) });
const request = record<Request>({
  card: record<Card>({
    id: text({ matches: DEVICE_ID }),
    signingKey: bytes(32),
    votingKey: record<Card["votingKey"]>({ root: bytes(32), from: integer({ min: 0 }) }),
  }),
  secret: bytes(CHANNEL_KEY_BYTES),
  signature: bytes(64),
});
const answer = record<Answer>({
  joined: optional(
    record<ChannelSecret & { readonly roster: Uint8Array }>({
      roster: bytes({ max: MAX_ROSTER_BYTES }),
      ...channelSecretFields,
    }),
  ),
  refusal: optional(text()),
});

export interface Inviting {
  readonly device: Device;
  readonly time: TimeSource;
  readonly access: RelayAccess;
  /** The account's own connection. */
  readonly relay: RelayConnection;
  readonly expires: number;
  readonly roster: () => AccountRoster;
  /** The encoded data keys for a member that has been admitted, which then needs no other device to come online. */
  readonly dataKeysFor: (id: string) => Promise<Uint8Array | undefined>;
  /** Has the account take the device in. */
  readonly admit: (
    member: Required<DeviceMember>,
    pending: Asking & { readonly expires: number },
  ) => Promise<unknown>;
  /** Hears why a device that came was not taken in; the code holds for the next try. */
  readonly onError: (error: unknown) => void;
}

/** A single-use invitation for a new device or guardian. @tier everyday */
export interface DeviceInvitation {
  /** Pass it to `joinAccount`. Keep it secret: anyone who has it can ask to join. */
  readonly code: string;
  /** The epoch from which the code no longer works. On the default clock, that is a Unix time in seconds. */
  readonly expires: number;
  /** Id of the device that joined. Rejects if the invitation is withdrawn or expires first. */
  readonly joined: Promise<string>;
  /** Invalidates the code, and cancels a join that still awaits approval. */
  readonly withdraw: () => Promise<void>;
}

/** Waits for a new device until one has come. */
export async function invite(inviting: Inviting): Promise<DeviceInvitation> {
  const { device, time, access, relay, expires, onError } = inviting;
  const { random } = device;
  const opening = random(32);
  const key = await sealingKeyOf(opening);
  const meeting = { url: relay.place().url, roomKey: nameOf(key) };
  const { promise: joined, resolve, reject } = withResolver<string>();
  joined.catch(() => undefined);
  const closing = new AbortController();
  /** The admission in progress, or the one that succeeded. */
  let admission: Promise<unknown> | undefined;
  let admitted: string | undefined;
  const take = async (card: Card, gone: Asking): Promise<void> => {
    closing.signal.throwIfAborted();
    if (!isMember(card, inviting.roster())) {
      if (admission !== undefined) throw late();
      requireFreeName(card, inviting.roster());
      const signal = anySignal([gone.signal, closing.signal]);
      admission = inviting.admit({ ...card, kind: "device" }, { signal, expires });
      try {
        await admission;
      } catch (error) {
        admission = undefined;
        if (time.epoch() >= expires && error instanceof ProtocolError && error.missing.length > 0) {
          const expired = unapproved(error.missing);
          reject(expired);
          throw expired;
        }
        closing.signal.throwIfAborted();
        throw error;
      }
    }
    admission ??= Promise.resolve();
    admitted = card.id;
  };
  const found = (channel: Channel): void => {
    receive(channel, { ...inviting, key, opening, take }).then(resolve, (error: unknown) => {
      if (!closing.signal.aborted) onError(error);
      channel.close();
    });
  };
  const lent = relay.client.logs?.() && relay.lend();
  const leave = await meetAtRelay(meeting, { time, random, found, ...access, onError, lent });
  const close = async (reason: "withdrawn" | "expired"): Promise<void> => {
    cancelTimer();
    closing.abort(closed(reason));
    // Lets a waiting device be told the outcome.
    await Promise.allSettled([admission]);
    if (admitted === undefined) reject(closing.signal.reason);
    markClosed(
      relay.client,
      new RelayChannel(meeting.roomKey, random),
      admitted === undefined ? reason : "used",
    );
    await leave();
    opening.fill(0);
  };
  let ended: Promise<void> | undefined;
  const cancelTimer = time.at(expires, () => void (ended ??= close("expired")).catch(onError));
  return {
    code: invitationCode(meeting),
    expires,
    joined,
    withdraw: () => (ended ??= close("withdrawn")),
  };
}

/** Only `what` reaches the joining device, so it includes the remedy. */
function requireFreeName(
  { id, signingKey }: Card,
  { constitution: { members, former } }: AccountRoster,
): void {
  const hasKey = (one: { readonly signingKey: Uint8Array }): boolean =>
    equalBytes(one.signingKey, signingKey);
  const own = members.find(hasKey)?.id;
  const fail = (what: string): never => {
    throw new ProtocolError({ code: "NotAdmitted", what, todo: "The code is still valid" });
  };
  if (former.some(hasKey))
    fail("its keys belong to a removed device; use an empty folder and a new name");
  if (own !== undefined && own !== id)
    fail(`it was already admitted as ${own}; join under that name`);
  if (former.some((one) => one.id === id))
    fail(`the name ${id} belonged to a removed member; choose another name`);
  if (own === undefined && members.some((one) => one.id === id))
    fail(`the name ${id} is taken; choose another name`);
}

/** Checked before admission: a member that never receives the roster would block the quorum. */
function requireCapacity(roster: AccountRoster): void {
  // Admission can add the current constitution to the earlier ones, and one member.
  const grown = encodeRoster({ ...roster, earlier: [...roster.earlier, roster.constitution] });
  if (grown.length + 512 <= MAX_ROSTER_BYTES) return;
  throw new ProtocolError({
    code: "NotAdmitted",
    what: "the account's membership history exceeds the 256 KiB that an invitation carries",
    todo: "Invite from the account's oldest device, whose roster is the smallest",
  });
}

interface Receiving extends Pick<Inviting, "device" | "relay" | "roster" | "time" | "dataKeysFor"> {
  readonly key: Uint8Array;
  /** The secret of the key. */
  readonly opening: Uint8Array;
  readonly take: (card: Card, asking: Asking) => Promise<void>;
}

async function receive(channel: Channel, receiving: Receiving): Promise<string> {
  const { device, relay, roster, time, key, opening, take } = receiving;
  const inbox = Inbox.of(channel);
  const hello = encode({ height: roster().constitution.height + 1, key });
  const sealed = { info: INFO, aad: key, sealed: await answerTo(hello, { channel, inbox, time }) };
  const { card, secret, signature } = read(await open(opening, sealed), request);
  if (!signatures.verify(card.signingKey, signed(key, { card, secret }), signature))
    throw refused(`${card.id} sent an invalid signature for its keys`);
  const say = (message: Answer, dataKeys?: Uint8Array): void => {
    const before = dataKeys ? [keysChannel(secret, device).seal(dataKeys)] : [];
    const answered = new RelayChannel(secret, device.random).seal(encode(message));
    const send = (): void => [...before, answered].forEach((one) => channel.send(one));
    send();
    // Whoever asks again has not heard it.
    channel.onMessage(send);
  };
  const gone = new AbortController();
  channel.onClose(() => gone.abort());
  try {
    requireCapacity(roster());
    await take(card, gone);
  } catch (error) {
    say({
      refusal: error instanceof ProtocolError ? error.what : "the inviting device had an error",
    });
    throw error;
  }
  const dataKeys = await receiving.dataKeysFor(card.id);
  const { url: _, ...channelSecret } = relay.place();
  say({ joined: { roster: encodeRoster(roster()), ...channelSecret } }, dataKeys);
  return card.id;
}

/** The data keys have a message of their own. Earlier releases skip one that they cannot open, but refuse an unknown field. */
function keysChannel(secret: Uint8Array, { random }: Device): RelayChannel {
  return new RelayChannel(labelled(`${INFO} data keys`, secret), random);
}

/** Whether the account has taken the device in, which may have gone off before it knew. */
function isMember({ id, signingKey, votingKey }: Card, { constitution }: AccountRoster): boolean {
  const same = constitution.members.find((member) => member.id === id);
  if (same === undefined || !equalBytes(same.signingKey, signingKey)) return false;
  if (same.kind === "guardian") return true;
  return same.votingKey !== undefined && equalBytes(same.votingKey.root, votingKey.root);
}

/** What a device needs to take part in its account. */
export interface Joined {
  readonly roster: AccountRoster;
  readonly place: AccountPlace;
  /** None for a guardian, in a recovery, or from an inviter of version 0.3 or earlier. */
  readonly dataKeys: Uint8Array | undefined;
}

/**
 * Joins the account that a code is of. A device that was taken in and has lost the answer can come again with another
 * code.
 *
 * @throws ProtocolError `InvalidInput` for a code that is none; `NotAdmitted` where the account does not take the device
 *   in; `Aborted` where the other device goes away
 */
export async function join(
  code: string,
  device: Device,
  time: TimeSource,
  access: RelayAccess = {},
  signal?: AbortSignal,
): Promise<Joined> {
  const meeting = readInvitationCode(code);
  const { random } = device;
  const { promise: met, resolve, reject } = withResolver<Spoken>();
  const found = (channel: Channel): void => {
    const inbox = Inbox.of(channel);
    const spoken = (first: Uint8Array): void => resolve({ channel, inbox, first });
    // Others who have the code may wait there, as this device does.
    inbox.next().then(spoken, () => undefined);
  };
  const onClosed = (reason: string): void => reject(closed(reason));
  met.catch(() => undefined);
  const leave = await meetAtRelay(meeting, {
    time,
    random,
    found,
    ...access,
    onClosed,
    onError: reject,
  });
  const cancelTimer = time.at(time.epoch() + INVITER_WAIT, () => reject(unanswered()));
  const cancel = (): void => {
    reject(interrupted(signal));
    met.then(
      ({ channel }) => channel.close(),
      () => undefined,
    );
  };
  signal?.addEventListener("abort", cancel);
  if (signal?.aborted === true) cancel();
  try {
    const { roster, dataKeys, ...secret } = await ask(
      { ...(await met), time },
      meeting.roomKey,
      device,
    );
    return { roster: readRoster(roster), place: { url: meeting.url, ...secret }, dataKeys };
  } catch (error) {
    throw error instanceof ProtocolError && error.code === "Aborted" ? interrupted(signal) : error;
  } finally {
    cancelTimer();
    signal?.removeEventListener("abort", cancel);
    await leave();
  }
}

/** The first end that says something. */
interface Spoken extends Pick<End, "channel" | "inbox"> {
  readonly first: Uint8Array;
}

/** The other device, by way of a relay that comes and goes. */
interface End {
  readonly channel: Channel;
  readonly inbox: Inbox;
  readonly time: TimeSource;
}

/** Says something until there is an answer: what is said while one of the two has lost the relay, nobody hears. */
async function answerTo(said: Uint8Array, { channel, inbox, time }: End): Promise<Uint8Array> {
  let cancel = (): void => undefined;
  const say = (): void => {
    channel.send(said);
    cancel = time.at(time.epoch() + AGAIN_AFTER, say);
  };
  say();
  try {
    return await inbox.next();
  } finally {
    cancel();
  }
}

async function ask({ first, ...end }: Spoken & End, name: Uint8Array, device: Device) {
  const { height, key } = read(first, welcome);
  if (!equalBytes(nameOf(key), name)) throw refused("the inviter's key does not match the code");
  const { random, signing } = device;
  const { id, signingKey, votingKey } = await memberAgain(device, height);
  const asked = { card: { id, signingKey, votingKey }, secret: random(CHANNEL_KEY_BYTES) };
  const signature = signatures.sign(signing.secretKey, signed(key, asked));
  const plaintext = encode({ ...asked, signature });
  const letter = { recipient: key, info: INFO, aad: key, plaintext, entropy: random(64) };
  const sealed = await seal(letter);
  const relayChannel = new RelayChannel(asked.secret, random);
  let opened: Uint8Array | undefined;
  let dataKeys: Uint8Array | undefined;
  // The other end may have said its first word again meanwhile.
  while (opened === undefined) {
    const message = await answerTo(sealed, end);
    dataKeys ??= keysChannel(asked.secret, device).open(message);
    opened = relayChannel.open(message);
  }
  const { joined, refusal = "it gave no reason" } = read(opened, answer);
  if (joined === undefined) throw refused(refusal);
  return { ...joined, dataKeys };
}

/** What a code says of the key of its invitation, and the secret of the relay channel where the two meet. */
function nameOf(key: Uint8Array): Uint8Array {
  return labelled(`${INFO} key`, key);
}

/** What the new device signs: that it comes with this invitation, and drew the secret. */
function signed(key: Uint8Array, { card, secret }: Omit<Request, "signature">): Uint8Array {
  const { id, signingKey, votingKey } = card;
  return labelled(`${INFO} request`, key, secret, encode({ id, signingKey, votingKey }));
}

function read<Value>(encoded: Uint8Array | undefined, schema: Schema<Value>): Value {
  const reading = encoded && readCbor(encoded, LIMITS);
  if (reading?.ok === true && fits(schema, reading.value)) return reading.value;
  refuseNewerMessage("the other device's message", encoded);
  throw refused("the two devices do not understand each other: one may need an update");
}

function closed(state: string): ProtocolError {
  const what = CLOSED.get(state) ?? "the invitation is no longer valid";
  const reason = state === "withdrawn" ? "Cancelled" : state === "expired" ? "Expired" : undefined;
  return new ProtocolError({ code: "NotAdmitted", reason, what, todo: "Use a new invitation" });
}

function unapproved(missing: readonly string[]): ProtocolError {
  return new ProtocolError({
    code: "NotAdmitted",
    reason: "Expired",
    what: `the invitation has expired without the approval of ${missing.join(", ")}`,
    todo: "Bring them online and invite again. Remove a lost device first: with Home.lost if two others remain, or else with a recovery or the manual override",
    missing,
  });
}

function unanswered(): ProtocolError {
  return new ProtocolError({
    code: "Timeout",
    what: "the inviting device did not answer: it is offline or has restarted, or the code is mistyped or no longer valid",
    todo: "Make a new invitation, and keep that device online",
  });
}

function interrupted(signal: AbortSignal | undefined): ProtocolError {
  const isCancelled = signal?.aborted === true;
  const what = isCancelled ? "the join was cancelled" : "the inviting device disconnected";
  return new ProtocolError({
    code: "Aborted",
    reason: isCancelled ? "Cancelled" : "Disconnected",
    what,
    todo: "Join again with the same folder and name",
  });
}

/** Told to both: one of the two devices is not that of the account's holder. */
function late(): ProtocolError {
  return new ProtocolError({
    code: "NotAdmitted",
    what: "another device has already used this invitation",
    todo: "Check which device has joined, and remove it if it is not yours",
  });
}

function refused(why: string): ProtocolError {
  return new ProtocolError({
    code: "NotAdmitted",
    reason: "Declined",
    what: `the account did not admit this device: ${peerText(why)}`,
    todo: "Try again, with a new invitation if this one has ended",
  });
}

function withResolver<T>() {
  let resolve: (value: T) => void = () => undefined;
  let reject: (error: unknown) => void = () => undefined;
  const promise = new Promise<T>((settle, fail) => {
    resolve = settle;
    reject = fail;
  });
  return { promise, resolve, reject };
}
