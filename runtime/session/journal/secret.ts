/**
 * What a device keeps of a role as long as it plays it: what all its randomness comes from, its inputs, its journal, and when its
 * pauses end. It is there again when the device starts again, and erased when the role has ended: what the device keeps
 * for good does not give it back.
 */
import { ProtocolError } from "../../../dsl/errors.ts";
import { present } from "../../../dsl/present.ts";
import { allNodes } from "../../../dsl/projection/script.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { isOver } from "../../account/sessions.ts";
import { deriveEntropy } from "../../crypto/entropy.ts";
import type { SecretStreams } from "../../crypto/entropy.ts";
import { labelled, toHex } from "../../crypto/hash.ts";
import type { Device } from "../../event/device.ts";
import { MAX_KEPT_BYTES, memorySecrets } from "../../event/erasable.ts";
import { abortedStep, completedStep, openedStep } from "../../event/record.ts";
import { rolesPlayedBy } from "../../event/session.ts";
import type { Session } from "../../event/session.ts";
import { FORMAT, refuseNewer } from "../../format.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { recentSessions } from "../../ledger/live.ts";
import {
  anything,
  boolean,
  bytes,
  fits,
  integer,
  optional,
  record,
  table,
  text,
} from "../../schema.ts";
import { settled } from "../../task.ts";
import type { Task } from "../../task.ts";
import { encode, readCbor } from "../../value/cbor.ts";
import { mutableCopy } from "../../value/plain.ts";
import { restore } from "../../value/snapshot.ts";
import { renewedInputs, resumedInputs, storedInputs } from "./inputs.ts";
import type { RestoredInputs } from "./inputs.ts";
import { Journal, isStored } from "./journal.ts";

interface Part {
  readonly device: Device;
  readonly ledger: Ledger;
  readonly session: Session;
  readonly script: Script;
}

export interface RoleSecret {
  readonly derive: SecretStreams;
  /** It was not there before. */
  readonly isNew: boolean;
  /** What the device brings. Once it has said something, that is what it brought at first. */
  readonly inputs: unknown;
  readonly journal: Journal;
  /** @throws ProtocolError `InvalidState` if the role has run before and its journal is gone */
  readonly requireJournal: () => void;
  /** When a pause ends, which is to end at that epoch where it begins now. */
  readonly pause: (name: string, end: number) => Task<number>;
}

/** As it is kept. */
interface KeptRole extends RestoredInputs {
  readonly version?: number | undefined;
  /** Of the inputs; format 1 stored them as `data`. */
  readonly snapshot?: string | undefined;
  readonly secret: Uint8Array;
  readonly pauses: Readonly<Record<string, number>>;
}

const keptRole = record<KeptRole>({
  version: optional(integer()),
  snapshot: optional(text()),
  secret: bytes(32),
  data: optional(anything()),
  isWhole: boolean(),
  pauses: table(integer()),
});

/** A longer snapshot of the inputs goes into the journal, under `INPUTS`. */
const MAX_INLINE_INPUTS = 128 * 1024;
const INPUTS = "inputs";

/** The secret of a role that begins, or begins again. */
export function* beginSecret(part: Part & { readonly inputs: unknown }): Task<RoleSecret> {
  const { device, session, script } = part;
  const name = nameOf(session.id, script.role);
  const before = yield* loadRole(device, name);
  const [isNew, isLate] = [before === undefined, hasActed(part)];
  const isLost = isNew && isLate;
  // A new secret must not pass for the lost one after the next restart.
  const store = isLost ? memorySecrets() : device.erasable;
  const journal = new Journal(store, name);
  if (!isNew) yield* journal.recover();
  const isBound = isLate || journal.keys.some((key) => key.startsWith("action "));
  const inputs = (isBound ? resumedInputs : renewedInputs)(
    before && inputsIn(before, journal),
    part.inputs,
  );
  const { secret = device.random(32), pauses = {} } = before ?? {};
  let kept: KeptRole = before ?? { secret, pauses, isWhole: false };
  const save = () => settled(store.save(name, encode(kept)));
  const pause: RoleSecret["pause"] = function* (place, end) {
    const known = kept.pauses[place];
    if (known !== undefined) return known;
    kept = { ...kept, pauses: { ...kept.pauses, [place]: end } };
    yield* save();
    return end;
  };
  if (!isBound) {
    const { snapshot, isWhole } = storedInputs(inputs);
    const isLong = snapshot !== undefined && snapshot.length > MAX_INLINE_INPUTS;
    kept = { version: FORMAT, secret, pauses, isWhole, ...(isLong ? {} : present({ snapshot })) };
    yield* save();
    if (isLong) journal.record(INPUTS, snapshot);
    yield* journal.flush();
  }
  const derive: SecretStreams = isLost ? gone(part) : (...path) => deriveEntropy(secret, ...path);
  const requireJournal = isLost ? gone(part) : () => undefined;
  return { derive, isNew, inputs, pause, journal, requireJournal };
}

function inputsIn(kept: KeptRole, journal: Journal): unknown {
  const snapshot = kept.snapshot ?? journal.recovered(INPUTS);
  return snapshot === undefined ? mutableCopy(kept.data) : restore(snapshot);
}

function* loadRole({ erasable }: Device, name: string): Task<KeptRole | undefined> {
  const stored = yield* settled(erasable.load(name));
  const reading = stored && readCbor(stored, { maxBytes: MAX_KEPT_BYTES, maxDepth: 34 });
  if (reading?.ok === true) refuseNewer(`the stored record "${name}"`, reading.value);
  return reading?.ok === true && fits(keptRole, reading.value) ? reading.value : undefined;
}

/** What the device brought to a session in which it has a part that has not ended; nothing where it has none. */
export function* storedInputsOf(
  device: Device,
  { id, participants }: Pick<Session, "id" | "participants">,
): Task<RestoredInputs | undefined> {
  for (const role of rolesPlayedBy(participants, device.id)) {
    const kept = yield* loadRole(device, nameOf(id, role));
    if (kept === undefined) continue;
    const journal = new Journal(device.erasable, nameOf(id, role));
    if (kept.isWhole && kept.snapshot === undefined) yield* journal.recover();
    const data = inputsIn(kept, journal);
    return { data, isWhole: kept.isWhole && data !== undefined };
  }
  return undefined;
}

/** The same secret, for a session that is nested in the role's. */
export function nestedSecret(secret: RoleSecret, part: Part): RoleSecret {
  return secret.isNew && hasActed(part)
    ? { ...secret, derive: gone(part), requireJournal: gone(part) }
    : secret;
}

/** Erases the secret, once the ledger says that the role has ended. */
export function* eraseSecret({ device, ledger, session, script }: Part): Task<void> {
  if (!hasEnded({ ledger, device: device.id }, session.id, script.role)) return;
  yield* eraseRole(device, nameOf(session.id, script.role));
}

export function* eraseRole({ erasable }: Device, name: string): Task<void> {
  if (yield* isStored(erasable, name)) yield* new Journal(erasable, name).erase();
  yield* settled(erasable.erase(name));
}

/**
 * Erases what a device still has for sessions that the others gave up while it was off, and for those in which it went off
 * just after its last word.
 */
export function* eraseLeftOver({ device, ledger }: Pick<Part, "device" | "ledger">): Task<void> {
  for (const { id, status, participants } of recentSessions(ledger)) {
    const roles = rolesPlayedBy(participants, device.id);
    const isDone = roles.every((role) => hasEnded({ ledger, device: device.id }, id, role));
    if (!isDone && status !== "Aborted" && status !== "TimedOut") continue;
    for (const role of roles) yield* eraseRole(device, nameOf(id, role));
  }
}

/** Whether the device plays a role in the session that has not ended, or may yet begin. */
export function* hasOpenRole(
  { device, ledger }: Pick<Part, "device" | "ledger">,
  { id, participants }: Pick<Session, "id" | "participants">,
): Task<boolean> {
  const session = ledger.state.session(id);
  const isOpen = session === undefined || !isOver(session);
  for (const role of rolesPlayedBy(participants, device.id)) {
    if (hasEnded({ ledger, device: device.id }, id, role)) continue;
    if (isOpen || (yield* settled(device.erasable.load(nameOf(id, role)))) !== undefined)
      return true;
  }
  return false;
}

/** Whether a device, by its id, has said how its role ended. */
export function hasEnded(
  { device, ledger }: { readonly device: string; readonly ledger: Ledger },
  session: string,
  role: string,
): boolean {
  return [completedStep(role), abortedStep(role)].some(
    (step) => ledger.events({ session, step, iteration: 0, authors: [device] }).length > 0,
  );
}

/** What it drew before is on the ledger in part: with another secret it would contradict itself, and be blamed. */
function gone({ session, script, device }: Part): () => never {
  return () => {
    throw new ProtocolError({
      code: "InvalidState",
      what: "this device's session secret is gone: it was erased when its part ended, or was only in memory",
      todo: "Start a new session; to resume after a restart, keep the device's erasable secrets in a key store",
      where: { protocol: session.protocol, role: script.role, device: device.id },
    });
  };
}

/** Whether the role has written anything but what the session is. */
function hasActed({ ledger, device, session, script }: Part): boolean {
  const own = ledger.events({ session: session.id, authors: [device.id] });
  if (own.every(({ step }) => step === openedStep)) return false;
  const written = allNodes(script.steps).flatMap((node) =>
    node.instruction === "WriteToLedger" ? node.label : [],
  );
  const { role } = script;
  const steps = new Set([...written, completedStep(role), abortedStep(role)]);
  return own.some(({ step }) => steps.has(step) || steps.has(step.split(".", 1)[0] ?? ""));
}

function nameOf(session: string, role: string): string {
  return `session-${toHex(labelled("aura/session/secret/v1", session, role))}`;
}

export { nameOf as roleSecretName };
