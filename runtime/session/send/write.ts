/** Writing events of one's own: at most one to a slot, on top of what this device has seen. */
import { ProtocolError } from "../../../dsl/errors.ts";
import type { AnyEvent } from "../../../dsl/event.ts";
import type { ErrorPlace } from "../../../dsl/errors.ts";
import { equalBytes } from "../../crypto/hash.ts";
import { encode } from "../../value/cbor.ts";
import type { Device } from "../../event/device.ts";
import { signEvent } from "../../event/envelope.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import type { FirstEvent, OpenStep } from "../../interpreter/instruction.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { SessionOpened, completedStep, confirmedStep, openedStep } from "../../event/record.ts";
import { sealPayload, sealedEvent } from "../../event/sealed.ts";
import type { Session } from "../../event/session.ts";
import type { TimeSource } from "../../time/time-source.ts";
import { CausalPast } from "../role/causal-past.ts";
import type { Acting } from "../actions/action-context.ts";
import { settled } from "../../task.ts";
import type { Task } from "../../task.ts";
import { keyFor } from "../sealing/offers.ts";
import type { SessionWait } from "../receive/quorum.ts";
import type { RoleSecret } from "../journal/secret.ts";
import { wirePayload } from "./payload.ts";
import { recentEvents } from "../../ledger/live.ts";
import { latestIterations, noteWritten } from "../role/own-events.ts";

/** The epoch of the device's last event in a session; 0 where it has written none. */
export function lastEpoch(ledger: Ledger, author: string, session: string): number {
  const own = recentEvents(ledger, { session, authors: [author] });
  return own.reduce((last, { epoch }) => Math.max(last, epoch), 0);
}

/** The same time, ahead by as much as it takes for it to be the given epoch now, or later. */
export function startedAt(time: TimeSource, epoch: number): TimeSource {
  const ahead = epoch - time.epoch();
  if (ahead <= 0) return time;
  return {
    epoch: () => time.epoch() + ahead,
    at: (due, callback, order) => time.at(due - ahead, callback, order),
  };
}

export interface Writing {
  readonly ledger: Ledger;
  readonly past: CausalPast;
  /** Hashes of the events that the device has acted on in this session. */
  readonly counted?: () => readonly string[];
  readonly device: Device;
  readonly session: Session;
  readonly step: string;
  readonly iteration: number;
  readonly event: AnyEvent;
  readonly payload: unknown;
  /** Not before that of the device's last event: everyone would take it for a broken rule. */
  readonly epoch: number;
  readonly place: ErrorPlace;
}

/**
 * Signs the event and appends it, unless this device has filled the slot before: then what it wrote
 * stands. A role that runs again may come to the step with another view of the others than at first,
 * and to sign a second content for one slot would be equivocation.
 *
 * @returns the event in the slot
 * @throws ProtocolError `InvalidInput` where the payload is not the event's, `InvalidState` where
 *   the slot holds an event of another type or two contents, `NotAdmitted` where the ledger refuses
 *   the event
 */
export function writeEvent(writing: Writing): SignedEvent {
  const { ledger, past, device, session, step, iteration, event, place } = writing;
  const written = writtenBefore(writing);
  if (written !== undefined) return written;
  const payload = wirePayload(event, writing.payload, writing);
  const [previous] = ledger.ends(device.id);
  const signed = signEvent(
    {
      version: 1,
      account: session.account,
      session: session.id,
      step,
      iteration,
      author: device.id,
      nonce: ledger.nextNonce(device.id, session.id),
      ...(previous === undefined ? {} : { previous }),
      parents: past.parentsFor(device.id, session.id, writing.counted),
      epoch: writing.epoch,
      type: event.name,
      payload,
      authorization: { kind: ledger.state.member(device.id)?.kind ?? "device" },
    },
    device.signing.secretKey,
    device.signing,
  );
  const admission = ledger.append(signed.bytes);
  if (admission.status === "admitted") noteWritten(ledger, session, signed);
  if (admission.status !== "quarantined") return signed;
  const advice: Readonly<Record<string, string>> = {
    TooManyEvents:
      "A device writes at most 65,536 events in one session: continue in a new session",
    Closed: "The session was compacted: start a new one",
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

type Fact = Pick<Writing, "device" | "session" | "step" | "iteration" | "event" | "payload">;

/**
 * Writes a payload, given in wire form, that only `receiver` can read.
 *
 * @throws ProtocolError `InvalidState` where this device has sealed something else in this slot
 */
export function* writeSealed(
  fact: Fact & {
    readonly receiver: string;
    readonly secret: RoleSecret;
    readonly wait: SessionWait;
  },
  write: (sealed: Pick<Writing, "event" | "payload">) => Task<Pick<SignedEvent, "payload">>,
): Task<void> {
  const { device, session, step, iteration, event, receiver, secret, wait } = fact;
  const { place } = wait;
  const slot = { session, step, iteration, event, from: device.id, to: receiver };
  const key = yield* keyFor(receiver, session, wait);
  const payload = yield* settled(sealPayload(fact.payload, slot, secret.derive, key));
  const written = yield* write({ event: sealedEvent(event), payload });
  if (equalBytes(encode(written.payload), encode(payload))) return;
  throw new ProtocolError({
    code: "InvalidState",
    what: "this device has sealed something else for this step before",
    todo: "Abort the session and start a new one: this device cannot decrypt its first payload",
    where: place,
  });
}

function writtenBefore({ ledger, device, session, step, iteration, event, place }: Writing) {
  const slot = { session: session.id, step, iteration };
  const [written] = ledger.events({ ...slot, authors: [device.id] });
  if (written === undefined) return undefined;
  const forked = ledger.equivocation({ ...slot, author: device.id }).length > 0;
  if (written.type === event.name && !forked) return written;
  throw new ProtocolError({
    code: "InvalidState",
    what: "this device has signed something else for this step before",
    todo: "Abort the session and start a new one: signing twice would be equivocation",
    where: place,
  });
}

export interface Announcement {
  readonly session: Session;
  readonly device: Device;
  readonly ledger: Ledger;
  readonly time: TimeSource;
}

/** Writes the record, unless somebody has; devices that begin at once may each write it. */
export function announce({ session, device, ledger, time }: Announcement): void {
  if (ledger.events({ session: session.id, step: openedStep }).length > 0) return;
  const place = { protocol: session.protocol, step: openedStep, device: device.id };
  writeEvent({
    ledger,
    device,
    session,
    place,
    past: new CausalPast(ledger),
    step: openedStep,
    iteration: 0,
    event: SessionOpened,
    payload: { kind: session.origin.kind, bytes: session.origin.bytes },
    epoch: Math.max(time.epoch(), lastEpoch(ledger, device.id, session.id)),
  });
}

/**
 * The branch whose first event this device has written. To decide otherwise when it runs again, for
 * an event has come that was missing at first, would be to take two branches.
 */
export function branchWritten(
  { ledger, session, device }: Pick<Writing, "ledger" | "session" | "device">,
  firsts: readonly FirstEvent[],
): string | undefined {
  const written = firsts.flatMap(({ branch, step, iteration }) => {
    const slot = { session: session.id, step, iteration, authors: [device.id] };
    return ledger.events(slot).map((event) => ({ branch, event }));
  });
  const events = written.map(({ event }) => event);
  const [first] = ledger.ordered(session.id, events);
  return written.find(({ event }) => event === first)?.branch;
}

/**
 * Where this device stands with its own part of a step that can do without. Started again, it may have written it,
 * and then that stands; or have gone on, and then it is too late: what it has written since would come before.
 */
export function standingOf(
  { ledger, session, device, script }: Pick<Acting, "ledger" | "session" | "device" | "script">,
  { step: slot, iteration: turn, later }: OpenStep,
): "open" | "written" | "passed" {
  if (
    ledger.events({ session: session.id, step: slot, iteration: turn, authors: [device.id] })
      .length > 0
  )
    return "written";
  const latest = latestIterations(ledger, session, device.id);
  const hasEnded = latest.has(completedStep(script.role)) || latest.has(confirmedStep(script.role));
  return hasEnded || later.some(({ step, iteration }) => (latest.get(step) ?? -1) >= iteration)
    ? "passed"
    : "open";
}
