/**
 * Decides which old ledger events must stay available, because account operations still read them
 * through `recentSessions` and `recentEvents`. These are finished sessions, and *offers*: events
 * that publish a device's one-time public key, to which a session seals (encrypts) its messages.
 *
 * Old events go out of sight in two ways. A device archives them, after which those two queries may
 * omit them; `keptByDevice` lists the exceptions. And the account can vote to delete them for good
 * (`retention.ts`); `keptByAccount` lists the exceptions to that.
 */
import {
  genesisProtocol,
  lockParams,
  protectedResharingProtocol,
  recoveryProtocol,
  resharingProtocol,
  takeLockProtocol,
} from "../../../../protocols/index.ts";
import { RequestOperationLock, lockRequest } from "../../../../protocols/locking/events.ts";
import { MAX_SKEW, isVoid } from "../../../../protocols/locking/rules.ts";
import { signedForSession } from "../../../../protocols/signing/event-signing.ts";
import { type SessionState, isOver } from "../../../../runtime/account/sessions.ts";
import { openedStep, readRecord } from "../../../../runtime/event/record.ts";
import { secretOfKey } from "../../../../runtime/event/sealed.ts";
import { rolesPlayedBy } from "../../../../runtime/event/session.ts";
import type { Ledger } from "../../../../runtime/index.ts";
import type { KeepPolicy } from "../../../../runtime/ledger/archive/finished.ts";
import { recentSessions } from "../../../../runtime/ledger/live.ts";
import { fits } from "../../../../runtime/schema.ts";
import { nameOfKey } from "../../../../runtime/session/sealing/offers.ts";
import { roleSecretName } from "../../../../runtime/session/journal/secret.ts";
import { keyChangeProtocol } from "../../../../protocols/key-change/index.ts";
import { supersededTest } from "../key-change/superseded.ts";
import { supersededNotes } from "./superseded-notes.ts";

/**
 * Protocols whose sessions are kept forever, since key packages, guardians' shares and recoveries
 * are read from them.
 */
const KEY_MANAGEMENT: ReadonlySet<string> = new Set(
  [
    genesisProtocol,
    keyChangeProtocol,
    protectedResharingProtocol,
    recoveryProtocol,
    resharingProtocol,
  ].map(({ name }) => name),
);

/**
 * Returns the policy for the history that every device needs, which retention never deletes:
 * - key management sessions;
 * - lock sessions whose lease may still run;
 * - signing sessions that threshold-sign an event of an unfinished session;
 * - offers whose keys an unfinished session uses.
 */
export function keptByAccount(ledger: Ledger, now: number): KeepPolicy {
  const unfinishedIds = new Set(
    recentSessions(ledger)
      .filter((session) => !isOver(session))
      .map(({ id }) => id),
  );
  const sealingKeysInUse = new Set(
    [...unfinishedIds].flatMap((id) => Object.values(openedSession(ledger, id)?.sealingKeys ?? {})),
  );
  return {
    now,
    keepsOffer: (key) => sealingKeysInUse.has(nameOfKey(key)),
    keepsNote: () => true,
    isPermanent: ({ protocol }) => KEY_MANAGEMENT.has(protocol),
    keepsSession: (session) =>
      mayHoldLock(ledger, session, now) ||
      unfinishedIds.has(
        signedForSession(session.protocol, () => openedSession(ledger, session.id)?.params) ?? "",
      ),
  };
}

/**
 * Extends `keptByAccount` with the key management sessions and notes that are not superseded, and the sessions
 * and offers for which this device still stores a secret, to resume or to erase.
 */
export function keptByDevice(
  ledger: Ledger,
  now: number,
  device: string,
  hasSecret: (name: string) => boolean,
): KeepPolicy {
  const account = keptByAccount(ledger, now);
  const isSuperseded = supersededTest(ledger);
  const oldNotes = supersededNotes(ledger, isSuperseded);
  return {
    ...account,
    keepsNote: ({ hash }) => !oldNotes.has(hash),
    keepsOffer: (key, author) =>
      account.keepsOffer(key, author) ||
      (author === device && hasSecret(secretOfKey(nameOfKey(key)))),
    keepsSession: (session) =>
      account.keepsSession(session) ||
      (account.isPermanent(session) && !isSuperseded(session)) ||
      rolesPlayedBy(session.participants, device).some((role) =>
        hasSecret(roleSecretName(session.id, role)),
      ),
  };
}

/**
 * Returns true for a lock session whose lease may still run, allowing for differences between
 * clocks. After a crash, the holder reads the tokens to release from that session.
 */
function mayHoldLock(ledger: Ledger, { id, protocol }: SessionState, now: number): boolean {
  if (protocol !== takeLockProtocol.name) return false;
  const params = openedSession(ledger, id)?.params;
  if (!fits(lockParams, params)) return false;
  return ledger
    .events({ session: id, type: RequestOperationLock.name })
    .some(
      ({ author, payload }) =>
        fits(lockRequest, payload) &&
        now < payload.from + params.lease + 2 * MAX_SKEW &&
        !isVoid(ledger, { operation: params.operation, token: payload.token, holder: author }),
    );
}

/** Returns a session's description from its opening record, if the ledger has one. */
function openedSession(ledger: Ledger, session: string) {
  return ledger
    .events({ session, step: openedStep })
    .map(readRecord)
    .find((record) => record.kind === "opened")?.session;
}
