/**
 * The handshake with which a new device joins an account. A member shows a code, which names a
 * relay channel and commits to a one-time public key. The new device seals its request to that key,
 * and the answer is encrypted under a secret from the request.
 *
 * So others who have seen the code can neither read the exchange nor impersonate the inviter. They
 * can use the code first, in which case both the inviter and the real device get an error.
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
import { bytes, fits, integer, oneOf, optional, record, text } from "../../../runtime/schema.ts";
import type { Schema } from "../../../runtime/schema.ts";
import type { Channel } from "../../../runtime/ledger/sync/channel.ts";
import { Inbox } from "../../../runtime/ledger/sync/inbox.ts";
import { markClosed, meetAtRelay } from "./invitation-meeting.ts";
import { invitationCode, readInvitationCode } from "./invitation-code.ts";
import {
  CHANNEL_KEY_BYTES,
  encodedSecretFields,
  fromEncoded,
  toEncoded,
} from "../transport/place.ts";
import type { RelayAccess, ChannelSecret, Encoded, AccountPlace } from "../transport/place.ts";
import type { RelayConnection } from "./account-relay.ts";
import { RelayChannel } from "./channel/relay-channel.ts";
import { peerText } from "../../../runtime/event/peer-text.ts";
import { anySignal } from "../../../runtime/time/signals.ts";
import { refuseNewerMessage } from "../../../runtime/value/newer-message.ts";
import { isRecoveryKit } from "../../../runtime/account/kit.ts";

/** The inviter's first message, sent to any device that has the code. */
interface Welcome {
  /** The height of the constitution that will add the new device. */
  readonly height: number;
  /** The inviter's one-time public key, to which the request is sealed. */
  readonly key: Uint8Array;
  /**
   * Makes a joining device stop as `Outdated` before the account votes on it: 2 if it is older than
   * 0.5, and 3 if it is older than 0.6. Version 0.5 can leave it out.
   */
  readonly version?: 2 | 3 | undefined;
}

/**
 * The joining device's id and public keys, called its `card` in this file. It is unrelated to
 * `Home.card`.
 */
type JoinerKeys = Required<Omit<DeviceMember, "kind">>;

/** The new device's request to join. */
interface Request {
  /** The new device's id and public keys. */
  readonly card: JoinerKeys;
  /** A random key under which the inviter encrypts its answer. */
  readonly secret: Uint8Array;
  /** A signature by the card's signing key, so that no device can join with another's keys. */
  readonly signature: Uint8Array;
}

/** The inviter's answer to a new device, once the account has decided whether to admit it. */
interface Answer {
  /** On success, the roster that includes the new device, and the account's channel secret. */
  readonly joined?: (Encoded<ChannelSecret> & { readonly roster: Uint8Array }) | undefined;
  /** On failure, the reason why the device was not admitted. */
  readonly refusal?: string | undefined;
}

const INFO = "aura/invitation/v1";
/** Epochs after which an unanswered message is sent again. */
const RESEND_AFTER = 5;
/** Epochs that a joining device waits for the inviting one to appear. */
const INVITER_WAIT = 120;
/** The error text for each reason why an invitation has ended. */
const CLOSED = new Map([
  ["used", "the invitation has already been used"],
  ["withdrawn", "the invitation was withdrawn"],
  ["expired", "the invitation has expired"],
]);
const MAX_ROSTER_BYTES = 1 << 18;
const LIMITS = { maxBytes: 2 * MAX_ROSTER_BYTES, maxDepth: 4 };
const welcome = record<Welcome>({
  height: integer({ min: 1 }),
  key: bytes(SEALING_KEY_BYTES),
  version: optional(oneOf(2, 3)),
});
const request = record<Request>({
  card: record<JoinerKeys>({
    id: text({ matches: DEVICE_ID }),
    signingKey: bytes(32),
    votingKey: record<JoinerKeys["votingKey"]>({ root: bytes(32), from: integer({ min: 0 }) }),
  }),
  secret: bytes(CHANNEL_KEY_BYTES),
  signature: bytes(64),
});
const answer = record<Answer>({
  joined: optional(
    record<Encoded<ChannelSecret> & { readonly roster: Uint8Array }>({
      roster: bytes({ max: MAX_ROSTER_BYTES }),
      ...encodedSecretFields,
    }),
  ),
  refusal: optional(text()),
});

export interface InviteContext {
  readonly device: Device;
  readonly time: TimeSource;
  readonly access: RelayAccess;
  /** The account's own relay connection. */
  readonly relay: RelayConnection;
  readonly expires: number;
  readonly roster: () => AccountRoster;
  /**
   * Returns the encoded data keys for an admitted member, which then needs no other device to come
   * online.
   */
  readonly dataKeysFor: (id: string) => Promise<Uint8Array | undefined>;
  /** Returns true if version 0.5 could not read the constitution, or would encrypt the data keys to threshold keys. */
  readonly refusesVersion5: () => boolean;
  /** Has the account approve and add the new device. */
  readonly admit: (
    member: Required<DeviceMember>,
    pending: Asking & { readonly expires: number },
  ) => Promise<unknown>;
  /**
   * Receives the reason when a device is not admitted. The code stays valid for another attempt.
   */
  readonly onError: (error: unknown) => void;
}

/** A single-use invitation for a new device or guardian. @tier everyday */
export interface DeviceInvitation {
  /** Pass it to `joinAccount`. Keep it secret: anyone who has it can ask to join. */
  readonly code: string;
  /**
   * The epoch from which the invitation's code no longer works. On the default clock, that is a
   * Unix time in seconds.
   */
  readonly expires: number;
  /** Id of the device that joined. Rejects if the invitation is withdrawn or expires first. */
  readonly joined: Promise<string>;
  /** Invalidates the code, and cancels a join that still awaits approval. */
  readonly withdraw: () => Promise<void>;
}

/**
 * Creates an invitation, and serves join requests until it is withdrawn or expires. At most one
 * device is admitted. The account's own relay connection is borrowed if it speaks the log protocol.
 * When the invitation ends, the reason is left at the relay for a device that tries the code later.
 */
export async function invite(context: InviteContext): Promise<DeviceInvitation> {
  const { device, time, access, relay, expires, onError } = context;
  const { random } = device;
  const oneTimeSecret = random(32);
  const key = await sealingKeyOf(oneTimeSecret);
  const rendezvous = { url: relay.place().url, channelKey: channelKeyOf(key) };
  const { promise: joined, resolve, reject } = withResolver<string>();
  joined.catch(() => undefined);
  const closing = new AbortController();
  /** The admission of the invited device to the account, once it is in progress or has succeeded. */
  let admission: Promise<unknown> | undefined;
  let admitted: string | undefined;
  const take = async (card: JoinerKeys, gone: Asking): Promise<void> => {
    closing.signal.throwIfAborted();
    if (!isAlreadyAdmitted(card, context.roster())) {
      if (admission !== undefined) throw alreadyUsedError();
      requireFreeName(card, context.roster());
      const signal = anySignal([gone.signal, closing.signal]);
      admission = context.admit({ ...card, kind: "device" }, { signal, expires });
      try {
        await admission;
      } catch (error) {
        admission = undefined;
        if (time.epoch() >= expires && error instanceof ProtocolError && error.missing.length > 0) {
          const expired = unapprovedError(error.missing, context.roster());
          reject(expired);
          throw expired;
        }
        closing.signal.throwIfAborted();
        throw error;
      }
    }
    // A device that was admitted earlier also uses the invitation up.
    admission ??= Promise.resolve();
    admitted = card.id;
  };
  const found = (channel: Channel): void => {
    serveJoinRequest(channel, { ...context, key, opening: oneTimeSecret, take }).then(
      resolve,
      (error: unknown) => {
        if (!closing.signal.aborted) onError(error);
        channel.close();
      },
    );
  };
  const lent = relay.client.logs?.() && relay.lend();
  const leave = await meetAtRelay(rendezvous, { time, random, found, ...access, onError, lent });
  const close = async (reason: "withdrawn" | "expired"): Promise<void> => {
    cancelTimer();
    closing.abort(closedInvitationError(reason));
    // Wait for an admission in progress, so that the joining device is sent its outcome.
    await Promise.allSettled([admission]);
    if (admitted === undefined) reject(closing.signal.reason);
    markClosed(
      relay.client,
      new RelayChannel(rendezvous.channelKey, random),
      admitted === undefined ? reason : "used",
    );
    await leave();
    oneTimeSecret.fill(0);
  };
  let ended: Promise<void> | undefined;
  const cancelTimer = time.at(expires, () => void (ended ??= close("expired")).catch(onError));
  return {
    code: invitationCode(rendezvous),
    expires,
    joined,
    withdraw: () => (ended ??= close("withdrawn")),
  };
}

/**
 * Throws if the new device's name or key conflicts with a current or former member. An error's
 * `todo` does not reach the joining device, so `what` includes the remedy.
 */
function requireFreeName(
  { id, signingKey }: JoinerKeys,
  { constitution: { members, former } }: AccountRoster,
): void {
  const hasKey = (one: { readonly signingKey: Uint8Array }): boolean =>
    equalBytes(one.signingKey, signingKey);
  const own = members.find(hasKey)?.id;
  const fail = (what: string, reason?: "NameTaken"): never => {
    throw new ProtocolError({ code: "NotAdmitted", reason, what, todo: "The code is still valid" });
  };
  if (isRecoveryKit({ id, signingKey, kind: "guardian" }))
    fail("its name is that of a recovery kit; choose another name", "NameTaken");
  if (former.some(hasKey))
    fail("its keys belong to a removed device; use an empty folder and a new name");
  if (own !== undefined && own !== id)
    fail(`it was already admitted as ${own}; join under that name`);
  if (former.some((one) => one.id === id))
    fail(`the name ${id} belonged to a removed member; choose another name`, "NameTaken");
  if (own === undefined && members.some((one) => one.id === id))
    fail(`the name ${id} is taken; choose another name`, "NameTaken");
}

/**
 * Throws if the roster would be too large to send. This is checked before admission, since a member
 * that never receives the roster would block the quorum.
 */
function requireCapacity(roster: AccountRoster): void {
  // Allow for growth: admission can add the current constitution to the earlier ones, and one
  // member.
  const grown = encodeRoster({ ...roster, earlier: [...roster.earlier, roster.constitution] });
  if (grown.length + 512 <= MAX_ROSTER_BYTES) return;
  throw new ProtocolError({
    code: "NotAdmitted",
    what: "the account's membership history exceeds the 256 KiB that an invitation carries",
    todo: "Invite from the account's oldest device, whose roster is the smallest",
  });
}

interface JoinRequestContext extends Pick<
  InviteContext,
  "device" | "relay" | "roster" | "time" | "dataKeysFor" | "refusesVersion5"
> {
  readonly key: Uint8Array;
  /** The secret half of the invitation's one-time key `key`, which decrypts the join request. */
  readonly opening: Uint8Array;
  /**
   * Admits the device with these keys, unless it is a member already. Throws if the account refuses
   * it, or another device has used the invitation.
   */
  readonly take: (card: JoinerKeys, asking: Asking) => Promise<void>;
}

/**
 * Runs the inviter's side of the handshake with one peer: sends the one-time key, verifies the
 * request, has the device admitted, and answers. Returns the new device's id.
 */
async function serveJoinRequest(channel: Channel, receiving: JoinRequestContext): Promise<string> {
  const { device, relay, roster, time, key, opening: oneTimeSecret, take } = receiving;
  const inbox = Inbox.of(channel);
  const { constitution } = roster();
  const version = receiving.refusesVersion5() ? 3 : 2;
  const hello = encode({ height: constitution.height + 1, key, version });
  const sealed = {
    info: INFO,
    aad: key,
    sealed: await sendUntilAnswered(hello, { channel, inbox, time }),
  };
  const { card, secret, signature } = parseMessage(await open(oneTimeSecret, sealed), request);
  if (!signatures.verify(card.signingKey, signedBytes(key, { card, secret }), signature))
    throw refusedError(`${card.id} sent an invalid signature for its keys`);
  const sendMessage = (message: Answer, extra?: Extra, content?: Uint8Array): void => {
    const before = extra && content ? [extraCipher(extra, secret, device).seal(content)] : [];
    const answered = new RelayChannel(secret, device.random).seal(encode(message));
    const send = (): void => [...before, answered].forEach((one) => channel.send(one));
    send();
    // Answer again after each further message, since a repeated request means that the answer was
    // lost.
    channel.onMessage(send);
  };
  const gone = new AbortController();
  channel.onClose(() => gone.abort());
  try {
    requireCapacity(roster());
    await take(card, gone);
  } catch (error) {
    const known = error instanceof ProtocolError ? error : undefined;
    const refusal = known?.what ?? "the inviting device had an error";
    sendMessage(
      { refusal },
      "name taken",
      known?.reason === "NameTaken" ? new Uint8Array(1) : undefined,
    );
    throw error;
  }
  const dataKeys = await receiving.dataKeysFor(card.id);
  const { url: _, ...channelSecret } = toEncoded(relay.place());
  sendMessage(
    { joined: { roster: encodeRoster(roster()), ...channelSecret } },
    "data keys",
    dataKeys,
  );
  return card.id;
}

/** A message before the answer. A joining device skips one that it does not know, but refuses an answer with an unknown field. */
type Extra = "data keys" | "name taken";

function extraCipher(extra: Extra, secret: Uint8Array, { random }: Device): RelayChannel {
  return new RelayChannel(labelled(`${INFO} ${extra}`, secret), random);
}

/**
 * Returns true if the account has already admitted this device, which may have gone offline before
 * it got the answer.
 */
function isAlreadyAdmitted(
  { id, signingKey, votingKey }: JoinerKeys,
  { constitution }: AccountRoster,
): boolean {
  const same = constitution.members.find((member) => member.id === id);
  if (same === undefined || !equalBytes(same.signingKey, signingKey)) return false;
  if (same.kind === "guardian") return true;
  return same.votingKey !== undefined && equalBytes(same.votingKey.root, votingKey.root);
}

/** The result of joining: everything that a device needs to take part in its account. */
export interface Joined {
  readonly roster: AccountRoster;
  readonly place: AccountPlace;
  /**
   * The account's encoded data keys. Absent for a guardian, in a recovery, and if the inviter sent
   * none.
   */
  readonly dataKeys: Uint8Array | undefined;
}

/**
 * Joins an account with an invitation code. A device that was admitted but missed the answer can
 * try again with another code.
 * @throws ProtocolError `InvalidInput` for an invalid code; `NotAdmitted` if the account refuses
 * the device; `Aborted` if the inviting device disconnects
 */
export async function join(
  code: string,
  device: Device,
  time: TimeSource,
  access: RelayAccess = {},
  signal?: AbortSignal,
): Promise<Joined> {
  const rendezvous = readInvitationCode(code);
  const { random } = device;
  const { promise: met, resolve, reject } = withResolver<FirstContact>();
  const found = (channel: Channel): void => {
    const inbox = Inbox.of(channel);
    const onFirstMessage = (first: Uint8Array): void => resolve({ channel, inbox, first });
    // Use the first peer that sends a message. Other devices with the code may be waiting silently,
    // as this one is.
    inbox.next().then(onFirstMessage, () => undefined);
  };
  const onClosed = (reason: string): void => reject(closedInvitationError(reason));
  met.catch(() => undefined);
  const leave = await meetAtRelay(rendezvous, {
    time,
    random,
    found,
    ...access,
    onClosed,
    onError: reject,
  });
  const cancelTimer = time.at(time.epoch() + INVITER_WAIT, () => reject(unansweredError()));
  const cancel = (): void => {
    reject(interruptedError(signal));
    met.then(
      ({ channel }) => channel.close(),
      () => undefined,
    );
  };
  signal?.addEventListener("abort", cancel);
  if (signal?.aborted === true) cancel();
  try {
    const { roster, dataKeys, ...secret } = await requestAdmission(
      { ...(await met), time },
      rendezvous.channelKey,
      device,
    );
    return { roster: readRoster(roster), place: { url: rendezvous.url, ...secret }, dataKeys };
  } catch (error) {
    throw error instanceof ProtocolError && error.code === "Aborted"
      ? interruptedError(signal)
      : error;
  } finally {
    cancelTimer();
    signal?.removeEventListener("abort", cancel);
    await leave();
  }
}

/** The connection to the first peer that has sent a message, with that message. */
interface FirstContact extends Pick<Connection, "channel" | "inbox"> {
  readonly first: Uint8Array;
}

/** A connection to the other device, through a relay that may drop messages. */
interface Connection {
  readonly channel: Channel;
  readonly inbox: Inbox;
  readonly time: TimeSource;
}

/**
 * Sends a message repeatedly until an answer arrives, since messages are lost while either side is
 * disconnected from the relay.
 */
async function sendUntilAnswered(
  outgoing: Uint8Array,
  { channel, inbox, time }: Connection,
): Promise<Uint8Array> {
  let cancel = (): void => undefined;
  const sendMessage = (): void => {
    channel.send(outgoing);
    cancel = time.at(time.epoch() + RESEND_AFTER, sendMessage);
  };
  sendMessage();
  try {
    return await inbox.next();
  } finally {
    cancel();
  }
}

/**
 * Runs the joining device's side of the handshake: checks the inviter's key against the code, sends
 * the sealed request, and returns the answer.
 */
async function requestAdmission(
  { first, ...end }: FirstContact & Connection,
  channelKey: Uint8Array,
  device: Device,
) {
  const { height, key } = parseMessage(first, welcome);
  if (!equalBytes(channelKeyOf(key), channelKey))
    throw refusedError("the inviter's key does not match the code");
  const { random, signing } = device;
  const { id, signingKey, votingKey } = await memberAgain(device, height);
  const asked = { card: { id, signingKey, votingKey }, secret: random(CHANNEL_KEY_BYTES) };
  const signature = signatures.sign(signing.secretKey, signedBytes(key, asked));
  const plaintext = encode({ ...asked, signature });
  const sealing = { recipient: key, info: INFO, aad: key, plaintext, entropy: random(64) };
  const sealed = await seal(sealing);
  const relayChannel = new RelayChannel(asked.secret, random);
  let opened: Uint8Array | undefined;
  let dataKeys: Uint8Array | undefined;
  let isNameTaken = false;
  // Skip messages that are not the answer, such as a repetition of the inviter's first message.
  while (opened === undefined) {
    const message = await sendUntilAnswered(sealed, end);
    dataKeys ??= extraCipher("data keys", asked.secret, device).open(message);
    isNameTaken ||= extraCipher("name taken", asked.secret, device).open(message) !== undefined;
    opened = relayChannel.open(message);
  }
  const { joined, refusal = "it gave no reason" } = parseMessage(opened, answer);
  if (joined === undefined) throw refusedError(refusal, isNameTaken ? "NameTaken" : "Declined");
  return { ...fromEncoded(joined), dataKeys };
}

/**
 * Hashes an invitation's one-time key. The code contains this hash, which is also the key of the
 * invitation's relay channel.
 */
function channelKeyOf(key: Uint8Array): Uint8Array {
  return labelled(`${INFO} key`, key);
}

/**
 * Returns the bytes that the new device signs, which bind its keys to this invitation and to its
 * answer secret.
 */
function signedBytes(key: Uint8Array, { card, secret }: Omit<Request, "signature">): Uint8Array {
  const { id, signingKey, votingKey } = card;
  return labelled(`${INFO} request`, key, secret, encode({ id, signingKey, votingKey }));
}

function parseMessage<Value>(encoded: Uint8Array | undefined, schema: Schema<Value>): Value {
  const reading = encoded && readCbor(encoded, LIMITS);
  if (reading?.ok === true && fits(schema, reading.value)) return reading.value;
  refuseNewerMessage("the other device's message", encoded);
  throw refusedError(
    "the other device sent an unreadable message: one of the two may need an update",
  );
}

function closedInvitationError(state: string): ProtocolError {
  const what = CLOSED.get(state) ?? "the invitation is no longer valid";
  const reason = state === "withdrawn" ? "Cancelled" : state === "expired" ? "Expired" : undefined;
  return new ProtocolError({ code: "NotAdmitted", reason, what, todo: "Use a new invitation" });
}

function unapprovedError(missing: readonly string[], roster: AccountRoster): ProtocolError {
  const otherwise = roster.constitution.members.some(isRecoveryKit)
    ? "the recovery kit (recoverAccount, naming it in lost)"
    : "a recovery or the manual override";
  return new ProtocolError({
    code: "NotAdmitted",
    reason: "Expired",
    what: `the invitation has expired without the approval of ${missing.join(", ")}`,
    todo: `Bring them online and invite again. Remove a lost device first: with Home.lost if two others remain, or else with ${otherwise}`,
    missing,
  });
}

function unansweredError(): ProtocolError {
  return new ProtocolError({
    code: "Timeout",
    what: "the inviting device did not answer: it is offline or has restarted, or the code is mistyped or no longer valid",
    todo: "Make a new invitation, and keep that device online",
  });
}

function interruptedError(signal: AbortSignal | undefined): ProtocolError {
  const isCancelled = signal?.aborted === true;
  const what = isCancelled ? "the join was cancelled" : "the inviting device disconnected";
  return new ProtocolError({
    code: "Aborted",
    reason: isCancelled ? "Cancelled" : "Disconnected",
    what,
    todo: "Join again with the same folder and name",
  });
}

/**
 * Builds the error for a second device that uses a code. Both sides get it, since one of the two
 * joining devices is not the owner's.
 */
function alreadyUsedError(): ProtocolError {
  return new ProtocolError({
    code: "NotAdmitted",
    what: "another device has already used this invitation",
    todo: "Check which device has joined, and remove it if it is not yours",
  });
}

function refusedError(why: string, reason: "Declined" | "NameTaken" = "Declined"): ProtocolError {
  return new ProtocolError({
    code: "NotAdmitted",
    reason,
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
