/**
 * Signs this device's events and appends them to the ledger. A device writes at most one event in
 * each *slot*: one iteration of one step of a session.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ErrorPlace } from "../../../dsl/errors/errors.ts";
import type { AnyEvent } from "../../../dsl/model/event.ts";
import { encryptPayload } from "../../event/encrypted.ts";
import { signEvent } from "../../event/envelope.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { isEncrypted, keyOf, noKeyError } from "../../event/origin-keys.ts";
import { SessionOpened, openedStep } from "../../event/record.ts";
import { checkBeforeRepeat } from "../../wait/aborts.ts";
import { CausalPast } from "../role/causal-past.ts";
import { lastEpoch, noteWritten } from "../role/written.ts";
import { placeOf } from "../role/role-env.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { EncodedPayload, encodeRecord } from "./payload.ts";

/**
 * An event to write, with its slot. `label` is the step's label in the script, and `wire` the
 * encoded payload.
 */
export interface StepContent {
  readonly label: string;
  /**
   * The event's step name: the label, followed by the receiver if each member of a family gets its
   * own event.
   */
  readonly step: string;
  readonly iteration: number;
  readonly event: AnyEvent;
  readonly wire: unknown;
}

interface WriterHooks {
  /** Throws if the role has ended and has not yet written its event for this step and iteration. */
  readonly requireOpen: (step: string, iteration: number, where: ErrorPlace) => void;
  /** Returns the hashes of the events that the role has acted on. */
  readonly counted: () => readonly string[];
  /** Called after writing a new event, but not for one that an earlier run wrote. */
  readonly onWritten: () => void;
}

/** Writes the events of a running role. */
export class EventWriter {
  readonly #env: RoleEnv;
  readonly #hooks: WriterHooks;
  /** The epoch of this device's latest event since the role started, in any of its roles. */
  #lastEpoch = 0;

  constructor(env: RoleEnv, hooks: WriterHooks) {
    this.#env = env;
    this.#hooks = hooks;
  }

  /**
   * Tracks the epoch of this device's latest event. Call it for each event of the session that the
   * ledger admits.
   */
  take({ author, epoch }: SignedEvent): void {
    if (author === this.#env.device.id) this.#lastEpoch = Math.max(this.#lastEpoch, epoch);
  }

  /**
   * Writes a step's event, or returns the one that an earlier run wrote for the same step and
   * iteration.
   */
  writeStep({ label, step, iteration, event, wire }: StepContent): SignedEvent {
    const place = placeOf(this.#env, label);
    this.#hooks.requireOpen(step, iteration, place);
    return this.#write({ step, iteration, event, payload: new EncodedPayload(wire), place });
  }

  /** Writes a confirmation, a completion or an abort. */
  writeRecord(step: string, event: AnyEvent, payload: unknown): void {
    this.#write({ step, iteration: 0, event, payload, place: placeOf(this.#env, step) });
  }

  #write(content: Content): SignedEvent {
    const { ledger, past, device, session, time } = this.#env;
    const { counted, onWritten } = this.#hooks;
    const nonce = ledger.nextNonce(device.id, session.id);
    const epoch = Math.max(time.epoch(), this.#lastEpoch);
    const written = writeEvent({ ledger, past, counted, device, session, epoch, ...content });
    // A lower nonce means that this device had already written the step's event.
    if (written.nonce >= nonce) onWritten();
    return written;
  }
}

interface Content {
  readonly step: string;
  readonly iteration: number;
  readonly event: AnyEvent;
  readonly payload: unknown;
  readonly place: ErrorPlace;
}

interface Writing extends Content, Pick<RoleEnv, "ledger" | "past" | "device" | "session"> {
  readonly counted?: WriterHooks["counted"];
  /**
   * The event's epoch. It must not precede that of the device's last event, or peers would see a
   * violation.
   */
  readonly epoch: number;
}

/**
 * Signs the event and appends it, unless this device has already written one in the slot. After a restart a role may
 * reach the step with a different view of its peers, and a second payload for the slot would be equivocation.
 *
 * @returns the event in the slot
 * @throws ProtocolError `InvalidInput` for an invalid payload; `InvalidState` if the slot holds an event of another
 *   type, or two payloads; `NotAdmitted` if the ledger refuses the event
 */
export function writeEvent(writing: Writing): SignedEvent {
  const { ledger, past, device, session, step, iteration, event, payload, place } = writing;
  const earlier = earlierEvent(writing);
  if (earlier !== undefined) return earlier;
  const [previous] = ledger.ends(device.id);
  const slot = { session: session.id, step, iteration, author: device.id, type: event.name };
  const wire =
    payload instanceof EncodedPayload ? payload.wire : encodeRecord(event, payload, place);
  const key = keyFor(writing);
  const stored = signEvent(
    {
      version: 1,
      account: session.account,
      ...slot,
      nonce: ledger.nextNonce(device.id, session.id),
      ...(previous === undefined ? {} : { previous }),
      parents: past.parentsFor(device.id, session.id, writing.counted),
      epoch: writing.epoch,
      payload: key === undefined ? wire : encryptPayload(key, { ...slot, payload: wire }),
      authorization: { kind: ledger.state.member(device.id)?.kind ?? "device" },
    },
    device.signing.secretKey,
    device.signing,
  );
  const admission = ledger.append(stored.bytes);
  const signed = ledger.sessionKeys?.decrypt(stored) ?? stored;
  if (admission.status === "admitted") noteWritten(ledger, session, signed);
  if (admission.status !== "quarantined") return signed;
  const advice: Readonly<Record<string, string>> = {
    TooManyEvents:
      "A device writes at most 65,536 events in one session: continue in a new session",
    Closed: `The session was compacted. ${checkBeforeRepeat}`,
  };
  throw new ProtocolError({
    code: "NotAdmitted",
    what: `the ledger refuses this device's own event (${admission.reason})`,
    todo:
      advice[admission.reason] ??
      "Check that the device belongs to the account, with the keys that it has here",
    where: place,
  });
}

/**
 * Returns the key of an encrypted session. It goes by the id, because the scope of an ended call has
 * its caller's origin.
 */
function keyFor({ ledger, session }: Writing): Uint8Array | undefined {
  if (!isEncrypted(session.origin)) return undefined;
  const key = keyOf(ledger.sessionKeys?.originOf(session.id));
  if (key === undefined) throw noKeyError();
  return key;
}

/**
 * Returns the event that this device has already written for this step and iteration. Throws if it
 * has another type, or there are two.
 */
function earlierEvent({
  ledger,
  device,
  session,
  step,
  iteration,
  event,
  place,
}: Writing): SignedEvent | undefined {
  const slot = { session: session.id, step, iteration, authors: [device.id] };
  const [written] = ledger.events(slot);
  if (written === undefined) return undefined;
  const forked = ledger.equivocation({ ...slot, author: device.id }).length > 0;
  if (written.type === event.name && !forked) return written;
  throw new ProtocolError({
    code: "InvalidState",
    what: "this device has signed something else for this step before",
    todo: `Abort the session: signing twice would be equivocation. ${checkBeforeRepeat}`,
    where: place,
  });
}

/** The parts of a role's environment that are needed to write a record without running the role. */
export type Participant = Pick<RoleEnv, "session" | "device" | "ledger" | "time">;

/** Writes a session record outside a running role. */
export function writeRecordAlone(
  { session, device, ledger, time }: Participant,
  record: Omit<Content, "iteration"> & Partial<Pick<Content, "iteration">>,
): void {
  const epoch = Math.max(time.epoch(), lastEpoch(ledger, device.id, session.id));
  writeEvent({
    ledger,
    device,
    session,
    past: new CausalPast(ledger),
    iteration: 0,
    epoch,
    ...record,
  });
}

/** Writes the record that opens the session, unless the ledger has one. Devices that start together may each write it. */
export function announce(participant: Participant): void {
  const { session, ledger } = participant;
  ledger.sessionKeys?.enter(session);
  if (ledger.events({ session: session.id, step: openedStep }).length === 0)
    writeOpening(participant);
}

/**
 * Like `announce`, for a nested session. A device that is being recovered, and so has no voting
 * key, writes nothing if a guardian takes part. The guardian writes the record instead, because
 * only guardians admit that device's events.
 */
export function announceCall(participant: Participant): void {
  const { session, device, ledger } = participant;
  const self = ledger.state.member(device.id);
  const isLeftToGuardian =
    self?.kind === "device" &&
    self.votingKey === undefined &&
    Object.values(session.participants).some(
      (player) => typeof player === "string" && ledger.state.member(player)?.kind === "guardian",
    );
  if (isLeftToGuardian) ledger.sessionKeys?.enter(session);
  else announce(participant);
}

export function writeOpening(participant: Participant): void {
  const { session, device } = participant;
  writeRecordAlone(participant, {
    step: openedStep,
    event: SessionOpened,
    payload: { kind: session.origin.kind, bytes: session.origin.bytes },
    place: { protocol: session.protocol, step: openedStep, device: device.id },
  });
}
