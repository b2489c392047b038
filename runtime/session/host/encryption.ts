/** The part that a host takes in encrypting an account's sessions: see `docs/internals/session-encryption.md`. */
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

/** The copies of a session's secret in a key record, by member id or by the name of a wrapping key. */
export type SecretCopies = Readonly<Record<string, Uint8Array>>;

export interface Sharing {
  readonly session: Session;
  readonly secret: Uint8Array;
  /** True if a participant's silence counts as consent. */
  readonly hasVeto: boolean;
  /** Ends the wait for a key. */
  readonly signal: AbortSignal;
}

/** An account's keys for the secrets of its sessions. A host without them encrypts nothing. */
export interface SessionEncryption {
  /**
   * Returns the copies of the secret that this device must publish before it takes part, or
   * `undefined` at once if there are none.
   * @throws ProtocolError `Outdated` if a participant could not read a new session
   */
  readonly share: (sharing: Sharing) => Promise<SecretCopies> | undefined;
  /** Returns the reason not to begin a role in an application's session, if outsiders could read it. */
  readonly exposure: (session: Session, from: string) => string | undefined;
}

interface Host extends Pick<Participant, "ledger" | "device"> {
  readonly sessionEncryption?: SessionEncryption | undefined;
}

interface Run {
  readonly signal?: AbortSignal;
  readonly beforeOpening?: (() => void) | undefined;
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
export function mayBeEncrypted(protocol: WithScripts): boolean {
  return isOfApplication(protocol) || "carriesPayloads" in protocol;
}

/** Prepares the content of this device's key record. Returns `undefined` at once if it needs none. */
export function dueCopies(
  { ledger, device, sessionEncryption }: Host,
  session: Session,
  scripts: readonly Script[],
  run: Run,
): Promise<SecretCopies> | undefined {
  const secret = secretOf(session.origin);
  if (secret === undefined) return undefined;
  if (ledger.events({ session: session.id, step: KEY_STEP, authors: [device.id] }).length > 0)
    return undefined;
  run.beforeOpening?.();
  const signal = anySignal(run.signal === undefined ? [] : [run.signal]);
  return sessionEncryption?.share({ session, secret, hasVeto: scripts.some(hasVeto), signal });
}

export function writeKeyRecords(participant: Participant, copies: SecretCopies): void {
  const { ledger, session, device } = participant;
  const place = { protocol: session.protocol, device: device.id };
  const entries = Object.entries(copies);
  ledger.sessionKeys?.enter(session);
  for (let iteration = 0; entries.length > 0; iteration += 1) {
    const payload = {
      hashes: {},
      sealed: Object.fromEntries(entries.splice(0, COPIES_PER_RECORD)),
    };
    const record = { step: KEY_STEP, iteration, event: SessionComputed, payload, place };
    writeRecordAlone(participant, record);
  }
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
