/**
 * A running role's private state, called its *secret*: the seed of its randomness, its inputs, its
 * journal (the log of its actions' results), and the ends of its sleeps. After a restart, the role
 * runs its script again from the beginning, and needs this state to reproduce the events that it
 * has already signed. The secret therefore survives a restart, and is erased when the role ends. It
 * cannot be derived from the device's long-term keys.
 *
 * A role is *revoked* if its record has no seed, because a backup has brought the record back. Such
 * a role takes no further step. Its inputs and journal stay until its side effects are settled.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { isOver } from "../../account/sessions.ts";
import { deriveEntropy } from "../../crypto/entropy.ts";
import type { SecretStreams } from "../../crypto/entropy.ts";
import { lengthPrefixed, sha256Hex } from "../../crypto/hash.ts";
import { labelOf } from "../../event/addressed.ts";
import type { Device } from "../../event/device.ts";
import { MAX_KEPT_BYTES, memorySecrets, unguarded } from "../../event/erasable.ts";
import { isOpeningStep } from "../../event/record.ts";
import { rolesPlayedBy } from "../../event/session.ts";
import type { Session } from "../../event/session.ts";
import { FORMAT, refuseNewer } from "../../format.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { ownEnd, recordsIn } from "../../ledger/role-records.ts";
import { hasSegments } from "../../monitor/local-types.ts";
import { rulesFor } from "../../origin/script-rules.ts";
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
import { settled, stored } from "../../task.ts";
import type { Task } from "../../task.ts";
import { encode, readCbor } from "../../value/cbor.ts";
import { mutableCopy } from "../../value/plain.ts";
import { restore } from "../../value/snapshot.ts";
import { checkBeforeRepeat } from "../../wait/aborts.ts";
import { mergePreferringGiven, mergePreferringStored, storedInputs } from "./inputs.ts";
import type { RestoredInputs } from "./inputs.ts";
import { Journal } from "./journal.ts";
import { storedWithoutShares, storesShare } from "./stored-shares.ts";
import type { Shares } from "./stored-shares.ts";

/** One role of one session, with the device that plays it and that device's ledger. */
interface RoleIdentity {
  readonly device: Device;
  readonly ledger: Ledger;
  readonly session: Session;
  readonly script: Script;
}

export interface RoleSecret {
  /** Derives the role's random bytes from its seed, so that a replay gets the same ones. */
  readonly derive: SecretStreams;
  /** True if no earlier run had stored this secret. */
  readonly isNew: boolean;
  /** True if the role has run before, even if its secret is gone. */
  readonly isResumed?: boolean;
  /** Set if the role is revoked. It is the error that `derive` and `requireJournal` then throw. */
  readonly revocation?: ProtocolError | undefined;
  /** False if 0.5 or an earlier release began the role, which then finishes under its rules for answers, `entropy` and calls' params. */
  readonly hasCurrentRules: boolean;
  /** The device's private inputs. Once the role has acted, a restart restores the original ones. */
  readonly inputs: unknown;
  readonly journal: Journal;
  /**
   * Checks that the role's journal is intact.
   * @throws ProtocolError `InvalidState` if the role has run before and its journal is gone
   */
  readonly requireJournal: () => void;
  /**
   * Returns the epoch at which the named sleep ends: `end` on first use, and the stored value after
   * a restart.
   */
  readonly pause: (name: string, end: number) => Task<number>;
}

/** The stored form of a role's secret. */
interface StoredRole extends RestoredInputs {
  readonly version?: number | undefined;
  /** The role's private inputs, serialized. Records of earlier releases have `data` instead. */
  readonly snapshot?: string | undefined;
  /** The seed of the role's randomness. Absent if the role is revoked. */
  readonly secret?: Uint8Array | undefined;
  /** The epoch at which each sleep ends, by the sleep's name. */
  readonly pauses: Readonly<Record<string, number>>;
}

const storedRole = record<StoredRole>({
  version: optional(integer()),
  snapshot: optional(text()),
  secret: optional(bytes(32)),
  data: optional(anything()),
  isWhole: boolean(),
  pauses: table(integer()),
});

/**
 * The longest snapshot of the inputs that is stored with the secret. A longer one goes into the
 * journal, under `INPUTS`.
 */
const MAX_INLINE_INPUTS = 128 * 1024;
const INPUTS = "inputs";
const RECORD_LIMITS = { maxBytes: MAX_KEPT_BYTES, maxDepth: 34 };
/** The journal key that marks a role with `hasCurrentRules`. */
const CURRENT_RULES = "current rules";

/** The reason with which a revoked role ends. */
export const RESTORED = "this device was restored from a backup";

/** The record of a revoked role that began after the backup. */
export const REVOKED_ROLE: Uint8Array = encode({ version: FORMAT, isWhole: false, pauses: {} });

/** Creates the role's secret, or loads it after a restart. */
export function* beginSecret(
  identity: RoleIdentity & {
    readonly inputs: unknown;
    readonly isDeclined?: boolean | undefined;
    readonly keyHolder?: Shares | undefined;
  },
): Task<RoleSecret> {
  const { device, session, script } = identity;
  const name = roleSecretName(session.id, script.role);
  const before = yield* loadRole(device, name);
  const isNew = before === undefined;
  const hasWritten = hasActed(identity);
  const isLost = isNew && hasWritten;
  // Keep the secret only in memory in two cases. If the original is lost, a stored replacement
  // would pass for it after the next restart. If the session is declined, a stored secret would
  // make it look joined.
  const store =
    isLost || (isNew && identity.isDeclined === true)
      ? memorySecrets()
      : unguarded(device.erasable);
  const journal = new Journal(store, name, hasSegments(script));
  if (!isNew) yield* journal.recover();
  const revocation = isNew || before.secret !== undefined ? undefined : revokedError(identity);
  journal.mayBeBehind = revocation !== undefined;
  // Once an event or an action may depend on the inputs, a replay needs the same ones.
  const areInputsFixed =
    hasWritten || revocation !== undefined || journal.keys.some((key) => key.startsWith("action "));
  const earlier = before && inputsIn(before, journal);
  const merge = areInputsFixed ? mergePreferringStored : mergePreferringGiven;
  const inputs = merge(earlier, identity.inputs);
  const { secret = device.random(32), pauses = {} } = before ?? {};
  let saved: StoredRole = before ?? { secret, pauses, isWhole: false };
  const save = () => stored(store.save(name, encode(saved)));
  const pause: RoleSecret["pause"] = function* (place, end) {
    const known = saved.pauses[place];
    if (known !== undefined) return known;
    saved = { ...saved, pauses: { ...saved.pauses, [place]: Math.ceil(end) } };
    yield* save();
    return end;
  };
  const isMarked = isNew && rulesFor(script).guardsActions && dependsOnRules(script);
  if (!areInputsFixed) {
    // A share that 0.5 has stored stays, since that role's handler need not pass it again.
    const { snapshot, isWhole } = storesShare(storedInputs(earlier), identity)
      ? storedInputs(inputs)
      : storedWithoutShares(inputs, identity);
    const isLong = snapshot !== undefined && snapshot.length > MAX_INLINE_INPUTS;
    saved = { version: FORMAT, secret, pauses, isWhole, ...(isLong ? {} : present({ snapshot })) };
    yield* save();
    if (isLong) journal.record(INPUTS, snapshot);
    if (isMarked) journal.record(CURRENT_RULES, "");
    yield* journal.flush();
  }
  const requireJournal = (): void => {
    if (revocation !== undefined) throw revocation;
    if (isLost) lostSecret(identity)();
  };
  const derive: SecretStreams = (...path) => {
    requireJournal();
    return deriveEntropy(secret, ...path);
  };
  const hasCurrentRules = isMarked || journal.recovered(CURRENT_RULES) !== undefined;
  const isResumed = !isNew || hasWritten;
  const state = { isNew, isResumed, revocation, hasCurrentRules };
  return { ...state, derive, inputs, pause, journal, requireJournal };
}

/** Returns true if a script has a `local` step, or a function that runs once for each member of a family. */
function dependsOnRules(script: Script): boolean {
  return scriptFacts(script).withCalled.some(
    (node) => node.instruction === "Compute" || "toEach" in node || "each" in node,
  );
}

function inputsIn(saved: StoredRole, journal: Journal): unknown {
  const snapshot = saved.snapshot ?? journal.recovered(INPUTS);
  return snapshot === undefined ? mutableCopy(saved.data) : restore(snapshot);
}

/** Loads a role's stored secret. Returns `undefined` if it is absent or malformed. */
function* loadRole({ erasable }: Device, name: string): Task<StoredRole | undefined> {
  const loaded = yield* settled(erasable.load(name));
  const reading = loaded && readCbor(loaded, RECORD_LIMITS);
  if (reading?.ok === true) refuseNewer(`the stored record "${name}"`, reading.value);
  return reading?.ok === true && fits(storedRole, reading.value) ? reading.value : undefined;
}

/**
 * Tells whether a role's record is revoked, and gives the record that revokes it. Returns `undefined`
 * for any other record.
 */
export function storedSeedOf(
  loaded: Uint8Array,
): { readonly isRevoked: boolean; readonly revoked: Uint8Array } | undefined {
  const reading = readCbor(loaded, RECORD_LIMITS);
  if (!reading.ok || !fits(storedRole, reading.value)) return undefined;
  const { secret, ...rest }: StoredRole = reading.value;
  return { isRevoked: secret === undefined, revoked: encode(rest) };
}

/** Checks whether the role with this record is revoked. An unreadable record is not. */
export function* isRevoked({ erasable }: Pick<Device, "erasable">, name: string): Task<boolean> {
  try {
    const loaded = yield* settled(erasable.load(name));
    return loaded !== undefined && storedSeedOf(loaded)?.isRevoked === true;
  } catch (error) {
    if (error instanceof ProtocolError) return false;
    throw error;
  }
}

/** Loads the stored inputs of this device's unfinished role in the session, if it has one. */
export function* storedInputsOf(
  device: Device,
  { id, participants }: Pick<Session, "id" | "participants">,
): Task<RestoredInputs | undefined> {
  for (const role of rolesPlayedBy(participants, device.id)) {
    const saved = yield* loadRole(device, roleSecretName(id, role));
    if (saved === undefined) continue;
    const journal = new Journal(device.erasable, roleSecretName(id, role));
    if (saved.isWhole && saved.snapshot === undefined) yield* journal.recover();
    const data = inputsIn(saved, journal);
    return { data, isWhole: saved.isWhole && data !== undefined };
  }
  return undefined;
}

/**
 * Returns the secret of a nested session, which is the caller's. If that secret was just created
 * although the callee has already written events, the original is lost, and using the returned one
 * throws.
 */
export function nestedSecret(secret: RoleSecret, identity: RoleIdentity): RoleSecret {
  return secret.isNew && hasActed(identity)
    ? { ...secret, derive: lostSecret(identity), requireJournal: lostSecret(identity) }
    : secret;
}

/** Checks whether the device plays a role in the session that has not ended, or may yet begin. */
export function* hasOpenRole(
  { device, ledger }: Pick<RoleIdentity, "device" | "ledger">,
  { id, participants }: Pick<Session, "id" | "participants">,
): Task<boolean> {
  const session = ledger.state.session(id);
  const isOpen = session === undefined || !isOver(session);
  for (const role of rolesPlayedBy(participants, device.id)) {
    if (recordsIn(ledger, id).endOf(role, device.id).hasEnded) continue;
    if (isOpen || (yield* settled(device.erasable.load(roleSecretName(id, role)))) !== undefined)
      return true;
  }
  return false;
}

/**
 * Returns a function that throws, in place of a lost secret. Earlier events depend on the secret,
 * so a new one would make the role contradict itself and be blamed.
 */
function lostSecret({ session, script, device }: RoleIdentity): () => never {
  return () => {
    throw new ProtocolError({
      code: "InvalidState",
      what: "this device's session secret is gone: it was erased when its role ended, or was only in memory",
      todo: `To resume after a restart, use Home, or pass a KeyStore's erasable to deviceOf. ${checkBeforeRepeat}`,
      where: { protocol: session.protocol, role: script.role, device: device.id },
    });
  };
}

function revokedError({ session, script, device }: RoleIdentity): ProtocolError {
  return new ProtocolError({
    code: "InvalidState",
    what: `${RESTORED}, and has erased the session's entropy`,
    todo: "Return what undo needs from the step's own action",
    where: { protocol: session.protocol, role: script.role, device: device.id },
  });
}

/** Checks whether the role has written an event other than the session's opening. */
function hasActed({ ledger, device, session, script }: RoleIdentity): boolean {
  const own = ledger.events({ session: session.id, authors: [device.id] });
  if (own.every(({ step }) => isOpeningStep(step))) return false;
  if (ownEnd({ ledger, device, session, script }).hasEnded) return true;
  const steps = new Set(scriptFacts(script).writes.map(({ label }) => label));
  return own.some(({ step }) => steps.has(step) || steps.has(labelOf(step)));
}

/** Returns the storage name of the count of consecutive crashes while resuming this session. */
export function crashCountName(session: string): string {
  return `session-${sha256Hex(lengthPrefixed("aura/session/crashes/v1", session))}`;
}

/** Returns the storage name of a role's secret, which also prefixes its journal's pages. */
export function roleSecretName(session: string, role: string): string {
  return `session-${sha256Hex(lengthPrefixed("aura/session/secret/v1", session, role))}`;
}

/** Checks whether a name has the form of `roleSecretName`'s, which `crashCountName`'s have too. */
export function isRoleSecretName(name: string): boolean {
  return /^session-[0-9a-f]{64}$/.test(name);
}
