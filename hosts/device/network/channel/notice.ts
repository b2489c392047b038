/**
 * Says to an account's members where they meet from now on, since one that knows the secret of the relay channel before
 * has left the account. The new secret is sealed to each that is to have it: to the key that it has offered last, whose
 * secret a device keeps however long it is off.
 */
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { hkdf } from "../../../../runtime/crypto/kdf.ts";
import { labelled, lengthPrefixed, toHex } from "../../../../runtime/crypto/hash.ts";
import { open, seal, sealingKeyOf } from "../../../../runtime/crypto/hpke.ts";
import { signatures } from "../../../../runtime/crypto/signature.ts";
import { encode, readCbor } from "../../../../runtime/value/cbor.ts";
import type { Device } from "../../../../runtime/event/device.ts";
import { secretOfKey } from "../../../../runtime/event/sealed.ts";
import type { Ledger } from "../../../../runtime/ledger/ledger.ts";
import { bytes, fits, integer, list, record, text } from "../../../../runtime/schema.ts";
import { offeredBy } from "../../../../runtime/session/sealing/offers.ts";
import { CHANNEL_KEY_BYTES } from "../../transport/place.ts";

interface Box {
  /** Device id, and the name of the sealing key that it has offered. */
  readonly to: string;
  readonly key: string;
  readonly sealed: Uint8Array;
}

interface Said {
  /** Device id. */
  readonly from: string;
  /** How many have left the account: none of them is told. */
  readonly left: number;
  /** How many notices its author had seen: of two, the later one holds. */
  readonly serial: number;
  /** Hash of the secret: no notice sends members to different relay channels. */
  readonly commitment: string;
  readonly boxes: readonly Box[];
}

export interface ChannelNotice extends Said {
  readonly signature: Uint8Array;
}

const INFO = "aura/notice/v2";
const MAX_BOXES = 64;
/** Names the sealing key that every backup of a device can derive. */
const OWN = "identity";
const LIMITS = { maxBytes: 1 << 17, maxDepth: 4 };
const notice = record<ChannelNotice>({
  from: text({ max: 64 }),
  left: integer({ min: 1 }),
  serial: integer({ min: 0 }),
  commitment: text({ max: 64 }),
  boxes: list(
    record<Box>({ to: text({ max: 64 }), key: text({ max: 64 }), sealed: bytes({ max: 2048 }) }),
    { max: MAX_BOXES },
  ),
  signature: bytes(64),
});

/** Whose notices they are, and in which relay channel: the id of a document there names it. */
export interface NoticeReader {
  readonly device: Device;
  readonly ledger: Ledger;
  readonly logId: string;
}

/** A device id, with a sealing key and that key's name. */
export interface Recipient {
  readonly to: string;
  readonly key: Uint8Array;
  readonly name: string;
}

/** A notice of a relay channel's secret, to all members of the account that can be sealed to. */
export async function makeNotice(
  reader: NoticeReader,
  serial: number,
  plaintext: Uint8Array,
  requesters: readonly Recipient[] = [],
): Promise<Uint8Array> {
  const { device, ledger } = reader;
  const { members, former, voters } = ledger.state.constitution;
  const offers = members.flatMap(({ id }) => lastOfferOf(ledger, id));
  // Nobody could answer the key request of a sole device that is restored from an older backup.
  const own =
    voters.length === 1
      ? [{ to: device.id, key: await sealingKeyOf(ownSecret(device)), name: OWN }]
      : [];
  return sealNotice(reader, { left: former.length, serial }, plaintext, [
    ...offers,
    ...requesters,
    ...own,
  ]);
}

export function lastOfferOf(ledger: Ledger, to: string): readonly Recipient[] {
  return offeredBy(ledger, to)
    .slice(0, 1)
    .map((offer) => ({ ...offer, to }));
}

/** A signed notice for exactly these recipients. */
export async function sealNotice(
  { device, ledger, logId }: NoticeReader,
  { left, serial }: Pick<ChannelNotice, "left" | "serial">,
  plaintext: Uint8Array,
  recipients: readonly Recipient[],
): Promise<Uint8Array> {
  const { random, id: from } = device;
  const about = { from, left, serial, commitment: commitmentTo(plaintext) };
  const boxes: Box[] = [];
  for (const { to, key, name } of recipients.slice(0, MAX_BOXES)) {
    const aad = aadOf(logId, about, to);
    const letter = { recipient: key, info: INFO, aad, plaintext, entropy: random(64) };
    // Whoever offers a malformed key is told nothing, and holds nobody up.
    const sealed = (await seal(letter).catch(refusal)) ?? new Uint8Array();
    boxes.push({ to, key: name, sealed });
  }
  const said = { ...about, boxes };
  const signature = signatures.sign(device.signing.secretKey, spoken(ledger, logId, said));
  return encode({ ...said, signature });
}

export function readNotice(encoded: Uint8Array): ChannelNotice | undefined {
  const reading = readCbor(encoded, LIMITS);
  return reading.ok && fits(notice, reading.value) ? reading.value : undefined;
}

export function isSignedWith(
  key: Uint8Array,
  said: ChannelNotice,
  { ledger, logId }: NoticeReader,
): boolean {
  return signatures.verify(key, spoken(ledger, logId, said), said.signature);
}

/** The new secret; nothing where it was not sealed to this device, or to a key that it has used up. */
export async function openNotice(
  said: ChannelNotice,
  { device, logId }: NoticeReader,
  requested?: { readonly name: string; readonly secret: Uint8Array },
): Promise<Uint8Array | undefined> {
  const boxes = said.boxes.filter(({ to }) => to === device.id);
  const known = [requested ?? [], { name: OWN, secret: ownSecret(device) }]
    .flat()
    .find(({ name }) => boxes.some(({ key }) => key === name));
  const box = boxes.find(({ key }) => key === known?.name) ?? boxes[0];
  const secret = known?.secret ?? (box && (await device.erasable.load(secretOfKey(box.key))));
  if (box === undefined || secret === undefined) return undefined;
  const aad = aadOf(logId, said, device.id);
  const opened = await open(secret, { info: INFO, aad, sealed: box.sealed }).catch(refusal);
  const isRight = opened?.length === CHANNEL_KEY_BYTES && commitmentTo(opened) === said.commitment;
  return isRight ? opened : undefined;
}

function ownSecret({ signing, id }: Device): Uint8Array {
  return hkdf(signing.secretKey, "aura/notice-key/v1", id, 32);
}

export function commitmentTo(channelKey: Uint8Array): string {
  return toHex(labelled(`${INFO} commitment`, channelKey));
}

function refusal(error: unknown): undefined {
  if (error instanceof ProtocolError) return undefined;
  throw error;
}

type About = Omit<Said, "boxes">;

function aadOf(logId: string, { from, left, serial }: About, to: string): Uint8Array {
  return lengthPrefixed(logId, from, String(left), String(serial), to);
}

function spoken(
  { account }: Ledger,
  logId: string,
  { from, left, serial, commitment, boxes }: Said,
) {
  const plain = boxes.map(({ to, key, sealed }) => ({ to, key, sealed }));
  return labelled(INFO, account, logId, encode({ from, left, serial, commitment, boxes: plain }));
}
