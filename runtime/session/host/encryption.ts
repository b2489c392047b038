/** The part that a host takes in encrypting an account's sessions: see `docs/internals/session-encryption.md`. */
import type { Awaitable } from "../../../dsl/model/action.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { KEY_STEP, SessionComputed } from "../../event/computed.ts";
import { lacksKey, secretOf } from "../../event/origin-keys.ts";
import type { Session } from "../../event/session.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { rulesFor } from "../../origin/script-rules.ts";
import { anySignal } from "../../time/signals.ts";
import { sessionOn } from "../journal/opened-session.ts";
import { writeRecordAlone } from "../send/write.ts";
import type { Participant } from "../send/write.ts";
import { hasVeto } from "./outdated-peers.ts";

export interface KeyRecord {
  /** The copies of a session's secret, by member id or by the name of a wrapping key. */
  readonly copies: Readonly<Record<string, Uint8Array>>;
  /** If one is wrapped under a data key: how many devices and kits were removed before that key. */
  readonly removals?: number | undefined;
}

export interface Sharing {
  readonly session: Session;
  readonly secret: Uint8Array;
  /** True if a participant's silence counts as consent. */
  readonly hasVeto: boolean;
  /** True if the session signs an event of another, whose deadlines run already. */
  readonly servesAnother: boolean;
  readonly isDeclined: boolean;
  /** Ends the wait for a key. */
  readonly signal: AbortSignal;
}

/** An account's keys for the secrets of its sessions. A host without them encrypts nothing. */
export interface SessionEncryption {
  /**
   * Returns the record that this device must publish before it takes part, if any. It returns a
   * promise only if it must wait or seal.
   * @throws ProtocolError `Outdated` if a participant could not read a new session
   */
  readonly share: (sharing: Sharing) => Awaitable<KeyRecord> | undefined;
  /** Like `share`, for a device that only records its end. It seals nothing, and so never waits. */
  readonly keep: (sharing: Pick<Sharing, "session" | "secret">) => KeyRecord | undefined;
  /** Returns the reason not to begin a role in an application's session, if outsiders could read it. */
  readonly exposure: (session: Session, from: string) => string | undefined;
  /** Returns the reason to cancel a session that this device has begun, if the others would decline it. */
  readonly staleness: (session: Session) => string | undefined;
}

interface Host extends Pick<Participant, "ledger" | "device"> {
  readonly sessionEncryption?: SessionEncryption | undefined;
}

interface Run {
  readonly signal?: AbortSignal;
  readonly beforeOpening?: (() => void) | undefined;
  readonly isDeclined?: boolean;
}

/** A sealed copy takes 1.2 kB of an event's 64 kB. */
const COPIES_PER_RECORD = 40;

interface WithScripts {
  readonly scripts: Readonly<Record<string, Script>>;
}

export function isOfApplication({ scripts }: WithScripts): boolean {
  return Object.values(scripts).some((script) => rulesFor(script).isEncrypted);
}

/**
 * Whether a device may join an encrypted session of the protocol. Every member must see the
 * account's own operations: a guardian could otherwise hide a recovery from the owner.
 */
export function allowsEncryption(protocol: WithScripts): boolean {
  return isOfApplication(protocol) || "carriesPayloads" in protocol;
}

/** Returns the reason not to begin a role in the session, if outsiders could read it. */
export function exposureOf(
  { sessionEncryption }: Pick<Host, "sessionEncryption">,
  invitation: { readonly protocol: WithScripts; readonly session: Session; readonly from: string },
): string | undefined {
  const { protocol, session, from } = invitation;
  return isOfApplication(protocol) ? sessionEncryption?.exposure(session, from) : undefined;
}

/** Returns the secret of an encrypted session in which this device has no key record yet. */
function unrecordedSecret({ ledger, device }: Host, session: Session): Uint8Array | undefined {
  const secret = secretOf(session.origin);
  const own = { session: session.id, step: KEY_STEP, authors: [device.id] };
  return secret === undefined || ledger.events(own).length > 0 ? undefined : secret;
}

/** Prepares this device's key record. Returns `undefined` at once if it needs none. */
export function dueKeyRecord(
  host: Host,
  session: Session,
  scripts: readonly Script[],
  run: Run,
): Awaitable<KeyRecord> | undefined {
  const secret = unrecordedSecret(host, session);
  if (secret === undefined) return undefined;
  run.beforeOpening?.();
  return host.sessionEncryption?.share({
    session,
    secret,
    hasVeto: scripts.some(hasVeto),
    servesAnother: !scripts.some((script) => rulesFor(script).isEncrypted),
    isDeclined: run.isDeclined === true,
    signal: anySignal(run.signal === undefined ? [] : [run.signal]),
  });
}

/** Writes the key record of a device that records its end without running a role. */
export function keepSecret(participant: Host & Participant): void {
  const { session, sessionEncryption } = participant;
  if (sessionEncryption === undefined || session.origin.kind !== "opened") return;
  const secret = unrecordedSecret(participant, session);
  const record = secret && sessionEncryption.keep({ session, secret });
  if (record !== undefined) writeKeyRecords(participant, record);
}

export function writeKeyRecords(participant: Participant, { copies, removals }: KeyRecord): void {
  const { ledger, session, device } = participant;
  const place = { protocol: session.protocol, device: device.id };
  const entries = Object.entries(copies);
  ledger.sessionKeys?.enter(session);
  for (let iteration = 0; entries.length > 0; iteration += 1) {
    const payload = {
      hashes: removals === undefined ? {} : { removals: String(removals) },
      sealed: Object.fromEntries(entries.splice(0, COPIES_PER_RECORD)),
    };
    const record = { step: KEY_STEP, iteration, event: SessionComputed, payload, place };
    writeRecordAlone(participant, record);
  }
  ledger.sessionKeys?.dropUnsealed(session.id);
}

/** Whether the session is encrypted, and this device cannot read it yet. */
export function awaitsKey(ledger: Ledger, session: string): boolean {
  const origin = sessionOn(ledger, session)?.origin;
  return origin !== undefined && lacksKey(origin);
}

/** Calls back whenever an encrypted session may have become readable. Returns a function that unsubscribes. */
export function watchKeys(ledger: Ledger, wake: () => void): () => void {
  if (ledger.sessionKeys === undefined) return () => undefined;
  const stops = [
    ledger.sessionKeys.watch(wake),
    ledger.subscribe(({ step }) => step === KEY_STEP && wake()),
  ];
  return () => {
    for (const stop of stops) stop();
  };
}
