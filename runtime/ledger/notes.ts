/**
 * Notes: signed records on the ledger that belong to no protocol session, such as a report of a
 * lost device. Each is an event in a reserved session that nobody opens, so every release stores
 * and forwards it even without knowing its type, and it is never compacted. A note of a later
 * format gets a new type.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import { toHex, utf8ToBytes } from "../crypto/hash.ts";
import type { Device } from "../event/device.ts";
import { signEvent } from "../event/envelope.ts";
import type { EventBody, SignedEvent } from "../event/envelope.ts";
import { getOrMake } from "../get-or-make.ts";
import { fits } from "../schema.ts";
import type { Schema } from "../schema.ts";
import type { TimeSource } from "../time/time-source.ts";
import type { Ledger } from "./ledger.ts";
import { recentEvents } from "./live.ts";

export interface NoteAuthor {
  readonly ledger: Ledger;
  readonly device: Pick<Device, "id" | "signing">;
  readonly time: TimeSource;
}

export type Note<Payload> = SignedEvent & { readonly payload: Payload };

export interface NoteType<Payload> {
  readonly topic: string;
  readonly session: string;
  /** Whether the event is a well-formed note of this type. It does not check the signature. */
  readonly matches: (event: SignedEvent) => event is Note<Payload>;
  /**
   * Returns the well-formed notes of this type, in no meaningful order. Any member, present or
   * former, may be the author. It omits those that a `KeepPolicy` has let into the archive.
   */
  readonly read: (ledger: Ledger) => readonly Note<Payload>[];
  /** Signs a note, a record outside any protocol session, without appending it to the ledger. */
  readonly sign: (author: NoteAuthor, payload: Payload) => SignedEvent;
  /**
   * Signs a note and appends it to the ledger.
   * @throws ProtocolError `NotAdmitted` if the device is not a member
   */
  readonly write: (author: NoteAuthor, payload: Payload) => SignedEvent;
}

/**
 * Declares a type of note: a signed ledger record that belongs to no protocol session.
 * @param topic names the reserved session: at most 31 ASCII characters, so that its id cannot
 * collide with a hash
 */
export function noteType<Payload>(
  topic: string,
  type: string,
  schema: Schema<Payload>,
): NoteType<Payload> {
  const session = toHex(utf8ToBytes(topic));
  const sign = ({ ledger, device, time }: NoteAuthor, payload: Payload): SignedEvent => {
    const nonce = ledger.nextNonce(device.id, session);
    const body: EventBody = {
      version: 1,
      account: ledger.account,
      session,
      step: type,
      iteration: nonce,
      author: device.id,
      nonce,
      ...present({ previous: ledger.ends(device.id)[0] }),
      parents: [],
      epoch: time.epoch(),
      type,
      payload,
      authorization: { kind: ledger.state.member(device.id)?.kind ?? "device" },
    };
    return signEvent(body, device.signing.secretKey, device.signing);
  };
  const isWellFormed = new WeakMap<SignedEvent, boolean>();
  const matches = (event: SignedEvent): event is Note<Payload> =>
    event.session === session &&
    event.type === type &&
    getOrMake(isWellFormed, event, () => fits(schema, event.payload));
  return {
    topic,
    session,
    matches,
    sign,
    read: (ledger) => recentEvents(ledger, { session, type }).filter(matches),
    write: (author, payload) => {
      const event = sign(author, payload);
      const admission = author.ledger.append(event.bytes);
      if (admission.status !== "quarantined") return event;
      throw new ProtocolError({
        code: "NotAdmitted",
        what: `the ledger rejected this device's ${type} event (${admission.reason})`,
        todo: "Check that the device is still a member of the account",
        where: { device: event.author },
      });
    },
  };
}
