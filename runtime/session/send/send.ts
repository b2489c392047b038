/** What a step says: sealed where it is for one device, and signed by the group where the event is the group's. */
import { ProtocolError } from "../../../dsl/errors.ts";
import type { ErrorPlace } from "../../../dsl/errors.ts";
import type { AnyEvent } from "../../../dsl/event.ts";
import type { Instruction } from "../../interpreter/instruction.ts";
import { addressedStep } from "../../event/addressed.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { saidIn } from "../../event/group-signed.ts";
import { validatePayload } from "../../event/record.ts";
import { membersOf } from "../../event/session.ts";
import { anything } from "../../schema.ts";
import { awaited } from "../../value/parse.ts";
import type { ContextOptions } from "../run/context.ts";
import { signedByGroup } from "./group.ts";
import { learntBy } from "../receive/pins.ts";
import type { RoleSecret } from "../journal/secret.ts";
import { settled } from "../../task.ts";
import type { Task } from "../../task.ts";
import type { SessionWait } from "../receive/quorum.ts";
import { writeSealed } from "./write.ts";
import { EncodedPayload, wirePayloadTask } from "./payload.ts";

/** What is to stand in a slot. */
export interface Content {
  readonly step: string;
  readonly event: AnyEvent;
  readonly payload: unknown;
  readonly label?: string;
  readonly iteration?: number;
}

interface Saying extends ContextOptions {
  readonly secret: RoleSecret;
  readonly wait: SessionWait;
  readonly write: (fact: Content) => SignedEvent;
}

/** Writes what a step says; what this role then knows. */
export function* say(
  instruction: Extract<Instruction, { readonly kind: "WriteToLedger" }>,
  saying: Saying,
): Task<unknown> {
  const { label, iteration, event, payload, pins, to, sealedTo } = instruction;
  const step = to === undefined ? label : addressedStep(label, to);
  const write = (said: Pick<Content, "event" | "payload">) =>
    authorized({ label, step, iteration, ...said }, saying);
  const { ledger, session, script, secret, wait } = saying;
  yield* secret.journal.flush();
  const sender = { ledger, session, script, place: wait.place };
  if (sealedTo === undefined) {
    const written = yield* write({
      event,
      payload: yield* wirePayloadTask(event, payload, sender),
    });
    const value = yield* readBack(event, written.payload, wait.place);
    return yield* settled(learntBy({ payload: value }, pins, ledger));
  }
  const receiver = to ?? membersOf(session.participants, sealedTo)[0] ?? "";
  const wire = yield* wirePayloadTask(event, payload, { ...sender, isSealed: true });
  yield* writeSealed({ ...saying, step, iteration, event, payload: wire, receiver }, write);
  return yield* readBack(event, wire, wait.place);
}

/** The author reads its own payload as its receivers do. */
function* readBack(event: AnyEvent, wire: unknown, where: ErrorPlace): Task<unknown> {
  const reading = yield* settled(awaited(validatePayload(event, wire)));
  if ("value" in reading) return reading.value;
  throw new ProtocolError({
    code: "InvalidState",
    what: `this device can no longer read its own ${event.name}: ${reading.issue}`,
    todo: "Make the schema depend on the payload alone, and move other checks to accept",
    where,
  });
}

/** Writes a payload in wire form, with the group's signature if the event needs one. */
function* authorized(
  fact: Content & Required<Pick<Content, "iteration">>,
  saying: Saying,
): Task<Pick<SignedEvent, "payload">> {
  const { event, step, iteration } = fact;
  const { session, device, ledger, write } = saying;
  if (event.authorization === "device")
    return write({ ...fact, payload: new EncodedPayload(fact.payload) });
  const place = { account: session.account, session: session.id, step, iteration };
  const [before] = ledger.events({ session: session.id, step, iteration, authors: [device.id] });
  const said = { ...place, author: device.id, type: event.name };
  // The payload is already validated, and the check of the signature cannot wait for an asynchronous schema.
  const type = { ...event, schema: anything() };
  const payload =
    before?.payload ?? (yield* signedByGroup(type, { ...said, payload: fact.payload }, saying));
  const written = write({ ...fact, payload: new EncodedPayload(payload) });
  return { payload: saidIn(written.payload) };
}
