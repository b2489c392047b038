/** Sends a step's payload: encodes it, seals it if it is for one device, gets the group's signature if needed, and writes it. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { addressedStep } from "../../event/addressed.ts";
import { authorPayload } from "../../event/group-signed.ts";
import { validatePayload } from "../../event/record.ts";
import { sealedEvent } from "../../event/sealed.ts";
import { membersOf } from "../../event/session.ts";
import type { Instruction } from "../../interpreter/instruction.ts";
import { settled } from "../../task.ts";
import type { Task } from "../../task.ts";
import { awaited } from "../../value/parse.ts";
import { pinnedContributions } from "../role/pin-value.ts";
import { placeOf } from "../role/role-env.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { writeForGroup } from "./group-write.ts";
import type { Outlet } from "./group-write.ts";
import { requireSameCiphertext, seal } from "../sealing/seal.ts";
import { writeHashesBeforeStep } from "./computed-record.ts";
import { encodePayload } from "./payload.ts";
import type { StepContent } from "./write.ts";

type Write = Extract<Instruction, { readonly kind: "WriteToLedger" }>;

/**
 * Performs a `WriteToLedger` instruction.
 * @returns the step's value for its author, which parses the payload as its receivers will
 */
export function* send(instruction: Write, env: RoleEnv, outlet: Outlet): Task<unknown> {
  const { label, iteration, event, payload, pins, to, sealedTo } = instruction;
  const { wait } = outlet;
  const step = to === undefined ? label : addressedStep(label, to);
  const slot = { label, step, iteration };
  const wire = yield* encodePayload(
    { label, event, isSealed: sealedTo !== undefined },
    payload,
    env,
  );
  const { ledger, session, device, rules, computed } = env;
  const ownEventFilter = { session: session.id, step, iteration, authors: [device.id] };
  const [earlier] = ledger.events(ownEventFilter);
  // If an earlier run has written the step, use the payload on the ledger instead of the new one. A
  // sealed payload cannot be read back, so its ciphertext is compared below instead.
  const usesNewPayload = earlier === undefined || sealedTo !== undefined;
  const sent = usesNewPayload
    ? wire
    : event.authorization === "device"
      ? earlier.payload
      : authorPayload(earlier.payload);
  const value = yield* readBack({ label, step, iteration, event, wire: sent }, env);
  // Nothing is sent before the actions' answers that it depends on are durable in the journal.
  yield* env.secret.journal.flush();
  const isTransformed =
    rules.comparesResults &&
    (computed.noteParsed(label, value, sent) || computed.normalized.has(label));
  if (rules.comparesResults && earlier === undefined)
    yield* writeHashesBeforeStep(
      slot,
      isTransformed ? { value, wire } : undefined,
      env,
      outlet.writer,
    );
  if (sealedTo === undefined) {
    yield* signAndWrite({ label, step, iteration, event, wire }, env, outlet);
    // A pin lists the events of a `collect` that count. The step's value is then those events.
    return pins === undefined ? value : yield* settled(pinnedContributions(value, pins, env));
  }
  const receiver = to ?? membersOf(env.session.participants, sealedTo)[0] ?? "";
  const sealed = yield* seal(wire, { step, iteration, event, to: receiver }, env, wait);
  const written = yield* signAndWrite(
    { event: sealedEvent(event), wire: sealed, ...slot },
    env,
    outlet,
  );
  requireSameCiphertext(written, sealed, wait.place);
  return value;
}

/**
 * Writes an event, with the group's signature if its step needs one.
 * @returns the payload on the ledger, which an earlier run may have written, without a group's
 * signature
 */
function* signAndWrite(content: StepContent, env: RoleEnv, outlet: Outlet): Task<unknown> {
  if (content.event.authorization === "device") return outlet.writer.writeStep(content).payload;
  return yield* writeForGroup(content, env, outlet);
}

/** Parses the role's own payload as its receivers will. */
export function* readBack(
  { label, step, iteration, event, wire }: StepContent,
  env: RoleEnv,
): Task<unknown> {
  const parser = env.readings.at({ author: env.device.id, step, iteration });
  const reading = yield* settled(awaited(validatePayload(event, wire, parser)));
  if ("value" in reading) return reading.value;
  throw new ProtocolError({
    code: "InvalidState",
    what: `this device can no longer read its own ${event.name}: ${reading.issue}`,
    todo: "Make the schema depend on the payload alone, and move other checks to accept",
    where: placeOf(env, label),
  });
}
