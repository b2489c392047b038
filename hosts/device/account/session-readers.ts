/**
 * Gives the secret of each encrypted session to the account's devices and to its participants, and
 * to no other guardian. See `docs/internals/session-encryption.md`.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { isRecoveryKit } from "../../../runtime/account/kit.ts";
import { KEY_STEP } from "../../../runtime/event/computed.ts";
import { copiesIn, wrapSecret, wrappingKey } from "../../../runtime/event/key-record.ts";
import { isEncrypted } from "../../../runtime/event/origin-keys.ts";
import { openedStep } from "../../../runtime/event/record.ts";
import { rolesPlayedBy } from "../../../runtime/event/session.ts";
import type { Session } from "../../../runtime/event/session.ts";
import type { Ledger, SignedEvent } from "../../../runtime/index.ts";
import {
  UPGRADE_WAIT,
  formatOf,
  hasRunBefore,
  releaseOf,
  requireRelease,
} from "../../../runtime/ledger/format-support.ts";
import { recentSessions } from "../../../runtime/ledger/live.ts";
import { noteType } from "../../../runtime/ledger/notes.ts";
import { integer, record } from "../../../runtime/schema.ts";
import { awaitsKey } from "../../../runtime/session/host/encryption.ts";
import type {
  SecretCopies,
  SessionEncryption,
  Sharing,
} from "../../../runtime/session/host/encryption.ts";
import { cancelled } from "../../../runtime/session/run/cancel.ts";
import { anySignal } from "../../../runtime/time/signals.ts";
import { voterIds } from "./calls.ts";
import { onClose } from "./context.ts";
import type { AccountContext } from "./context.ts";
import { ON_MEMBERS } from "./follow-up.ts";
import type { DueWork } from "./follow-up.ts";
import type { Rewrap } from "./operations/rewrap.ts";
import { readRecords, secretNotes } from "./secret-records.ts";
import type { DataKey } from "./secrets/data-keys.ts";
import { publishRecipientKey, recipientKeyOf, sealTo, unseal } from "./secrets/recipients.ts";

/** The first release that reads encrypted sessions. */
const ENCRYPTING_RELEASE = 6;
/** Epochs that a device waits for the data key before it joins a guardian's session without it. */
const JOIN_WAIT = 3;

/** The epoch of its author's upgrade, after which it starts and joins only encrypted sessions. */
const upgrades = noteType("secrets", "EncryptsSessions", record({ after: integer({ min: 0 }) }));

/**
 * Returns the agent's view of the readers, which are built after it. A custom ledger cannot decrypt,
 * so it gets none.
 */
export function encryptionBy(
  ledger: Ledger,
  readers: () => SessionReaders,
): SessionEncryption | undefined {
  return (
    ledger.sessionKeys && {
      share: (sharing) => readers().share(sharing),
      exposure: (session, from) => readers().exposure(session, from),
    }
  );
}

export class SessionReaders implements SessionEncryption {
  readonly #context: AccountContext;
  readonly #rewrap: Rewrap;
  /** The id of each data key, by its name in a key record. */
  readonly #dataKeyIds = new Map<string, string>();

  constructor(context: AccountContext, rewrap: Rewrap) {
    this.#context = context;
    this.#rewrap = rewrap;
  }

  /** Resolves once the ledger can use this device's stored keys. */
  start(): Promise<void> {
    const { device, ledger, reconciler, signal, onError } = this.#context;
    ledger.sessionKeys?.add([device.signing.secretKey]);
    const take = (event: SignedEvent): void => void this.#unseal(event).catch(onError);
    const stop = ledger.subscribe((event) => {
      if (event.step === KEY_STEP) take(event);
      else if (secretNotes.RecipientKey.matches(event)) reconciler.wake();
    });
    onClose(signal, stop);
    for (const { id, participants } of recentSessions(ledger))
      if (rolesPlayedBy(participants, device.id).length > 0 && awaitsKey(ledger, id))
        for (const event of ledger.events({ session: id, step: KEY_STEP })) take(event);
    reconciler.add({
      kind: "record",
      on: ON_MEMBERS,
      due: () => this.#dueNotes(),
      pending: () => [],
    });
    return this.addDataKeys();
  }

  /** Lets the ledger use the data keys that this device has now. */
  addDataKeys(): Promise<void> {
    const add = (keys: readonly DataKey[]): void => {
      for (const { id, key } of keys) this.#dataKeyIds.set(wrappingKey(key).name, id);
      this.#context.ledger.sessionKeys?.add(keys.map(({ key }) => key));
    };
    // `Rewrap` reports a damaged file.
    return this.#rewrap.keys.all().then(add, () => undefined);
  }

  share(sharing: Sharing): Promise<SecretCopies> | undefined {
    const { ledger, device } = this.#context;
    const { session, hasVeto } = sharing;
    const others = [...new Set(Object.values(session.participants).flat())].filter(
      (id) => id !== device.id,
    );
    const openings = ledger.events({ session: session.id, step: openedStep });
    if (openings.length === 0) return this.#shareAsStarter(sharing, others);
    // Nobody can check a copy that is sealed to another, so a starter could silence a participant.
    const voters = voterIds(this.#context);
    const isRepeated = hasVeto || [device.id, ...others].some((id) => !voters.includes(id));
    const recipients = others.filter(
      (id) => isRepeated && openings.every(({ author }) => author !== id),
    );
    const isWrapped = ledger.sessionKeys?.hasWrapped(session) === true;
    if (isWrapped && recipients.length === 0) return undefined;
    return this.#shareAsJoiner(sharing, recipients, isWrapped);
  }

  async #shareAsStarter(sharing: Sharing, others: readonly string[]): Promise<SecretCopies> {
    const { device, time } = this.#context;
    const { session, signal } = sharing;
    const { protocol, expires = Infinity } = session;
    const where = { protocol, device: device.id };
    const voters = this.#hasDataKeys() ? voterIds(this.#context) : [];
    const recipients = others.filter((id) => !voters.includes(id));
    await this.#awaitReaders(session, others, recipients, signal).catch((error: unknown) => {
      throw signal.aborted ? cancelled(signal.reason, where) : error;
    });
    // A session that has expired already is still opened, and ends as any other does.
    const key = await this.#ownKey(signal, expires > time.epoch() ? expires : Infinity);
    if (key !== undefined) return this.#copies(sharing, key, recipients);
    if (this.#context.signal.aborted) throw closedError(session, device.id);
    if (signal.aborted) throw cancelled(signal.reason, where);
    throw new ProtocolError({
      code: "Timeout",
      reason: "StaleKey",
      what: "the session was not started, because it expired while this device waited for a new data key",
      todo: "Answer the loss or the recovery that status() shows, and start it again",
      where,
    });
  }

  async #shareAsJoiner(
    sharing: Sharing,
    recipients: readonly string[],
    isWrapped: boolean,
  ): Promise<SecretCopies> {
    const { device, time } = this.#context;
    if (isWrapped) return this.#copies(sharing, undefined, recipients);
    // The session's deadlines run already, so it must not wait for the removal of a lost device.
    const key = await this.#ownKey(undefined, time.epoch() + JOIN_WAIT);
    return this.#copies(sharing, key ?? device.signing.secretKey, recipients);
  }

  /** Wraps the secret under a key of this device, and seals it to each recipient that has published a key. */
  async #copies(
    { session, secret }: Sharing,
    key: Uint8Array | undefined,
    recipients: readonly string[],
  ): Promise<SecretCopies> {
    const { ledger, device, signal } = this.#context;
    const copies = { ...(key && wrapSecret(session.id, secret, wrappingKey(key))) };
    if (key !== undefined) ledger.sessionKeys?.add([key]);
    for (const id of recipients) {
      const recipient = this.#recipientKey(id);
      if (recipient !== undefined)
        copies[id] = await sealTo(this.#context, recipient, subjectOf(session.id), secret);
    }
    if (signal.aborted) throw closedError(session, device.id);
    return copies;
  }

  exposure({ id, origin }: Session, from: string): string | undefined {
    const { ledger, device } = this.#context;
    const written = (step: string): readonly SignedEvent[] =>
      ledger.events({ session: id, step, authors: [from] });
    if (isEncrypted(origin)) {
      const names = written(KEY_STEP).flatMap((each) => [...copiesIn(each).keys()]);
      return names.some((name) => this.#isKnownToRemoved(this.#dataKeyIds.get(name)))
        ? "a device that has been removed could read the session. Start it again"
        : undefined;
    }
    const epoch = written(openedStep)[0]?.epoch ?? 0;
    const precedesUpgrade = (member: string): boolean =>
      this.#wasUpgraded(member) && epoch <= (this.#upgradedAt(member) ?? Infinity);
    return [device.id, from].some(precedesUpgrade)
      ? undefined
      : `guardians could read the session. Start it with a Home of version 0.6 or later on ${from}`;
  }

  /** Whether a device or a kit has been removed since the data key with this id was generated. */
  #isKnownToRemoved(id: string | undefined): boolean {
    const { keys } = this.#rewrap;
    if (id === undefined || [...keys.currentIds(), ...keys.currentIds("interim")].includes(id))
      return false;
    const records = readRecords(this.#context, "WithheldDataKey").filter((one) => one.id === id);
    const before = new Set(records.flatMap(({ from }) => from));
    return this.#context.ledger.state.constitution.former.some(
      (one) => (one.kind === "device" || isRecoveryKit(one)) && !before.has(one.id),
    );
  }

  /**
   * Waits until the others can read the session. A device whose version is still unknown is not
   * waited for: if it is too old, it finds no script for the session's digest, and declines.
   */
  async #awaitReaders(
    { protocol }: Session,
    others: readonly string[],
    recipients: readonly string[],
    signal: AbortSignal,
  ): Promise<void> {
    const { ledger, device, reconciler, time } = this.#context;
    const outdated = (): readonly string[] =>
      others.filter((id) => formatOf(ledger, id) > 1 && releaseOf(ledger, id) < ENCRYPTING_RELEASE);
    const missing = (): readonly string[] => [
      ...new Set([...outdated(), ...recipients.filter((id) => !this.#recipientKey(id))]),
    ];
    if (missing().length === 0) return;
    const hide = reconciler.show(() => ({
      kind: "call",
      subject: protocol,
      waitingFor: missing(),
    }));
    const wait = { deadline: time.epoch() + UPGRADE_WAIT, signal };
    if (await reconciler.until(() => missing().length === 0, wait).finally(hide)) return;
    const where = { protocol, device: device.id };
    requireRelease(ledger, outdated(), ENCRYPTING_RELEASE, "an encrypted session", where);
    const names = missing().join(", ");
    throw new ProtocolError({
      code: "Timeout",
      reason: "StaleKey",
      what: `the session was not started, because no encryption key of ${names} has arrived`,
      todo: `Bring ${names} online, and start it again. A member publishes its key when it is first opened`,
      missing: missing(),
      where,
    });
  }

  #hasDataKeys(): boolean {
    const { membership } = this.#context.standing();
    return membership !== "guardian" && membership !== "awaiting-recovery";
  }

  /**
   * Returns the current data key, or the signing secret of a member that gets none. The result is
   * `undefined` if the wait ends first, since there is no data key while a lost device is a member.
   */
  async #ownKey(cancel: AbortSignal | undefined, epoch: number): Promise<Uint8Array | undefined> {
    const { device, time } = this.#context;
    if (!this.#hasDataKeys()) return device.signing.secretKey;
    const late = new AbortController();
    const cancelTimer = epoch === Infinity ? undefined : time.at(epoch, () => late.abort());
    const signal = anySignal([cancel ?? [], late.signal, this.#context.signal].flat());
    try {
      return (await this.#rewrap.currentKey(signal)).key;
    } catch (error) {
      if (signal.aborted) return undefined;
      throw error;
    } finally {
      cancelTimer?.();
    }
  }

  #recipientKey(member: string): Uint8Array | undefined {
    return recipientKeyOf(this.#context.ledger, member);
  }

  async #unseal(event: SignedEvent): Promise<void> {
    const { ledger, device } = this.#context;
    const sealed = copiesIn(event).get(device.id);
    const secret = sealed && (await unseal(this.#context, subjectOf(event.session), sealed));
    if (secret !== undefined) ledger.sessionKeys?.addUnsealed(event, secret);
  }

  /** `Rewrap` publishes the recipient key of a voter. */
  #dueNotes(): readonly DueWork[] {
    const context = this.#context;
    const { device, ledger, time } = context;
    const work: DueWork[] = [];
    if (context.standing().membership !== "voter" && this.#recipientKey(device.id) === undefined)
      work.push({
        subject: "recipient key",
        waitingFor: [],
        run: () => publishRecipientKey(context),
      });
    if (this.#wasUpgraded(device.id) && this.#upgradedAt(device.id) === undefined) {
      const after = Math.max(time.epoch(), ledger.state.epoch);
      const run = async (): Promise<unknown> => upgrades.write(context, { after });
      work.push({ subject: "upgrade", waitingFor: [], run });
    }
    return work;
  }

  #wasUpgraded(member: string): boolean {
    const { ledger } = this.#context;
    const isCurrent = releaseOf(ledger, member) >= ENCRYPTING_RELEASE;
    return isCurrent && hasRunBefore(ledger, member, ENCRYPTING_RELEASE);
  }

  #upgradedAt(member: string): number | undefined {
    return upgrades.read(this.#context.ledger).find(({ author }) => author === member)?.payload
      .after;
  }
}

function subjectOf(session: string): string {
  return `session ${session}`;
}

function closedError({ protocol }: Session, device: string): ProtocolError {
  return new ProtocolError({
    code: "Aborted",
    reason: "Cancelled",
    what: "this device was closed before it had written anything in the session",
    todo: "Open the device. If it was the starter, start the session again",
    where: { protocol, device },
  });
}
