/**
 * Gives the secret of each encrypted session to the account's devices and to its participants, and
 * to no other guardian. See `docs/internals/session-encryption.md`.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Awaitable } from "../../../dsl/model/action.ts";
import { KEY_STEP } from "../../../runtime/event/computed.ts";
import {
  copiesIn,
  removalsBefore,
  wrapSecret,
  wrappingKey,
} from "../../../runtime/event/key-record.ts";
import { isEncrypted } from "../../../runtime/event/origin-keys.ts";
import { openedStep } from "../../../runtime/event/record.ts";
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
  KeyRecord,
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
import { secretNotes } from "./secret-records.ts";
import type { DataKey } from "./secrets/data-keys.ts";
import { publishRecipientKey, recipientKeyOf, sealTo, unseal } from "./secrets/recipients.ts";

/** The first release that reads encrypted sessions. */
const ENCRYPTING_RELEASE = 6;
const STALE = "a device that has been removed could read the session. Start it again";

/** A long-term secret under which this device wraps. Only a data key has `removals`. */
interface Wrapping extends Pick<KeyRecord, "removals"> {
  readonly key: Uint8Array;
}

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
      keep: (sharing) => readers().keep(sharing),
      exposure: (session, from) => readers().exposure(session, from),
      staleness: (session) => readers().staleness(session),
    }
  );
}

export class SessionReaders implements SessionEncryption {
  readonly #context: AccountContext;
  readonly #rewrap: Rewrap;
  readonly #knowsLoss: (players?: readonly string[]) => boolean;

  /** @param knowsLoss whether this device knows of a lost one that is still a member */
  constructor(
    context: AccountContext,
    rewrap: Rewrap,
    knowsLoss: (players?: readonly string[]) => boolean,
  ) {
    this.#context = context;
    this.#rewrap = rewrap;
    this.#knowsLoss = knowsLoss;
  }

  /** Resolves once the ledger can use this device's stored keys. */
  start(): Promise<void> {
    const { device, ledger, reconciler, signal, onError } = this.#context;
    ledger.sessionKeys?.add([device.signing.secretKey]);
    const take = (event: SignedEvent): void => void this.#unseal(event).catch(onError);
    const takeStored = (session: string): void => {
      for (const event of ledger.events({ session, step: KEY_STEP })) take(event);
    };
    const stop = ledger.subscribe((event) => {
      if (event.step === KEY_STEP) take(event);
      else if (event.step === openedStep) takeStored(event.session);
      else if (secretNotes.RecipientKey.matches(event)) reconciler.wake();
    });
    onClose(signal, stop);
    const cancelStale = (): void => this.#cancelStaleStarts();
    onClose(signal, ledger.subscribe(cancelStale, { session: ledger.account }));
    for (const { id } of recentSessions(ledger)) takeStored(id);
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
    const add = (keys: readonly DataKey[]): void =>
      this.#context.ledger.sessionKeys?.add(keys.map(({ key }) => key));
    // `Rewrap` reports a damaged file.
    return this.#rewrap.keys.all().then(add, () => undefined);
  }

  share(sharing: Sharing): Awaitable<KeyRecord> | undefined {
    const { ledger, device } = this.#context;
    const { session, hasVeto, isDeclined } = sharing;
    const others = playersOf(session).filter((id) => id !== device.id);
    const openings = ledger.events({ session: session.id, step: openedStep });
    if (openings.length === 0) return this.#shareAsStarter(sharing, others);
    // Nobody can check a copy that is sealed to another, so a starter could silence a participant.
    const voters = voterIds(this.#context);
    const isRepeated = hasVeto || [device.id, ...others].some((id) => !voters.includes(id));
    const recipients = others.filter(
      (id) => isRepeated && openings.every(({ author }) => author !== id),
    );
    const withSeals = (own: KeyRecord | undefined): Awaitable<KeyRecord> | undefined =>
      recipients.length === 0 ? own : this.#sealed(sharing, own, recipients);
    // A decline may be a veto, so it does not wait for a new data key.
    if (isDeclined || ledger.sessionKeys?.hasWrapped(session) === true)
      return withSeals(this.keep(sharing));
    return this.#keyWithoutWait().then((key) =>
      this.#sealed(sharing, this.#wrapped(sharing, key), recipients),
    );
  }

  keep(sharing: Pick<Sharing, "session" | "secret">): KeyRecord | undefined {
    if (this.#context.ledger.sessionKeys?.hasWrapped(sharing.session) === true) return undefined;
    return this.#wrapped(sharing, this.#keyAtHand() ?? this.#ownKey());
  }

  #shareAsStarter(sharing: Sharing, others: readonly string[]): Awaitable<KeyRecord> {
    const needsOnlyKey =
      this.#recipients(sharing, others, true).length === 0 && this.#outdated(others).length === 0;
    const key = needsOnlyKey ? this.#keyAtHand() : undefined;
    return key === undefined ? this.#shareOnceReady(sharing, others) : this.#wrapped(sharing, key);
  }

  /** With a veto, all get a sealed copy: a device that lacks the data key would consent by its silence. */
  #recipients(
    { hasVeto }: Sharing,
    others: readonly string[],
    usesDataKey: boolean,
  ): readonly string[] {
    const voters = usesDataKey && !hasVeto ? voterIds(this.#context) : [];
    return others.filter((id) => !voters.includes(id));
  }

  async #shareOnceReady(sharing: Sharing, others: readonly string[]): Promise<KeyRecord> {
    const { device, time } = this.#context;
    const { session, signal, servesAnother } = sharing;
    const { protocol, expires = Infinity } = session;
    const where = { protocol, device: device.id };
    const awaited = this.#recipients(sharing, others, this.#hasDataKeys());
    await this.#awaitReaders(session, others, awaited, signal).catch((error: unknown) => {
      throw signal.aborted ? cancelled(signal.reason, where) : error;
    });
    // A session that has expired already is still opened, and ends as any other does.
    const epoch = expires > time.epoch() ? expires : Infinity;
    const key = await (servesAnother ? this.#keyWithoutWait() : this.#awaitKey(signal, epoch));
    if (key !== undefined) {
      const recipients = this.#recipients(sharing, others, key.removals !== undefined);
      return this.#sealed(sharing, this.#wrapped(sharing, key), recipients);
    }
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

  #wrapped(
    { session, secret }: Pick<Sharing, "session" | "secret">,
    { key, removals }: Wrapping,
  ): KeyRecord {
    const { ledger, device, signal } = this.#context;
    if (signal.aborted) throw closedError(session, device.id);
    ledger.sessionKeys?.add([key]);
    return { copies: wrapSecret(session.id, secret, wrappingKey(key)), removals };
  }

  /** Adds a sealed copy for each recipient that has published a key. */
  async #sealed(
    { session, secret }: Sharing,
    own: KeyRecord | undefined,
    recipients: readonly string[],
  ): Promise<KeyRecord> {
    const { device, signal } = this.#context;
    const copies = { ...own?.copies };
    for (const id of recipients) {
      const recipient = this.#recipientKey(id);
      if (recipient !== undefined)
        copies[id] = await sealTo(this.#context, recipient, subjectOf(session.id), secret);
    }
    if (signal.aborted) throw closedError(session, device.id);
    return { ...own, copies };
  }

  exposure(session: Session, from: string): string | undefined {
    const { ledger, device } = this.#context;
    if (isEncrypted(session.origin)) return this.#exposureToDevices(session);
    const [opening] = ledger.events({ session: session.id, step: openedStep, authors: [from] });
    const epoch = opening?.epoch ?? 0;
    const precedesUpgrade = (member: string): boolean =>
      this.#wasUpgraded(member) && epoch <= (this.#upgradedAt(member) ?? Infinity);
    return [device.id, from].some(precedesUpgrade)
      ? undefined
      : `guardians could read the session. Start it with a Home of version 0.6 or later on ${from}`;
  }

  /** This device's roles would otherwise go on writing for a removed device, until another declines. */
  staleness(session: Session): string | undefined {
    const { ledger, device } = this.#context;
    const removals = this.#rewrap.keys.removedIds().length;
    if (removals === 0) return undefined;
    const authors = playersOf(session).filter((id) => id !== device.id);
    const isAlone =
      authors.length > 0 && ledger.events({ session: session.id, authors }).length === 0;
    const isStale = isAlone && this.#removalCounts(session).some((count) => count < removals);
    return isStale ? STALE : undefined;
  }

  #cancelStaleStarts(): void {
    for (const run of this.#context.agent.playing) {
      const reason = this.staleness(run.session);
      if (reason !== undefined) run.cancel(reason);
    }
  }

  /** Returns, for each data key that wraps the session's secret, the number of removals that precede it. */
  #removalCounts(session: Session): readonly number[] {
    return this.#context.ledger
      .events({ session: session.id, step: KEY_STEP, authors: playersOf(session) })
      .flatMap((each) => removalsBefore(each) ?? []);
  }

  #exposureToDevices(session: Session): string | undefined {
    const { device } = this.#context;
    const players = playersOf(session);
    const removed = this.#rewrap.keys.removedIds();
    const counts = this.#removalCounts(session);
    if (
      counts.some((count) => count < removed.length) ||
      players.some((id) => removed.includes(id))
    )
      return STALE;
    // Another device may be the lost one, or wrap the secret before it hears of the loss.
    const isShared =
      counts.length > 0 ||
      voterIds(this.#context).some((id) => id !== device.id && players.includes(id));
    return isShared && this.#knowsLoss(players)
      ? "a device that is reported lost could read the session. Start it again once that one is removed"
      : undefined;
  }

  #outdated(members: readonly string[]): readonly string[] {
    const { ledger } = this.#context;
    return members.filter(
      (id) => formatOf(ledger, id) > 1 && releaseOf(ledger, id) < ENCRYPTING_RELEASE,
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
    const missing = (): readonly string[] => [
      ...new Set([
        ...this.#outdated(others),
        ...recipients.filter((id) => !this.#recipientKey(id)),
      ]),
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
    requireRelease(
      ledger,
      this.#outdated(others),
      ENCRYPTING_RELEASE,
      "an encrypted session",
      where,
    );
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

  #ownKey(): Wrapping {
    return { key: this.#context.device.signing.secretKey };
  }

  /** A removal may have come between the choice of a key and this call. */
  #asWrapping({ id, key }: DataKey): Wrapping {
    const { keys } = this.#rewrap;
    const isCurrent = keys.currentIds().includes(id) || keys.currentIds("interim").includes(id);
    return { key, removals: isCurrent ? keys.removedIds().length : 0 };
  }

  #keyAtHand(): Wrapping | undefined {
    const key = this.#knowsLoss() ? undefined : this.#rewrap.keyAtHand();
    return key && this.#asWrapping(key);
  }

  /** For a session whose deadlines run already. `Rewrap` reports why it has no key. */
  async #keyWithoutWait(): Promise<Wrapping> {
    if (this.#knowsLoss()) return this.#ownKey();
    const key = await this.#awaitKey(undefined, Infinity).catch(() => undefined);
    return key ?? this.#ownKey();
  }

  /**
   * Returns the current data key, or the signing secret of a member that gets none. The result is
   * `undefined` if the wait ends first, since there is no data key while a lost device is a member.
   */
  async #awaitKey(cancel: AbortSignal | undefined, epoch: number): Promise<Wrapping | undefined> {
    const { time } = this.#context;
    if (!this.#hasDataKeys()) return this.#ownKey();
    const late = new AbortController();
    const cancelTimer = epoch === Infinity ? undefined : time.at(epoch, () => late.abort());
    const signal = anySignal([cancel ?? [], late.signal, this.#context.signal].flat());
    try {
      return this.#asWrapping(await this.#rewrap.currentKey(signal));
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
    if (sealed === undefined || !awaitsKey(ledger, event.session)) return;
    const secret = await unseal(this.#context, subjectOf(event.session), sealed);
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

function playersOf({ participants }: Session): readonly string[] {
  return [...new Set(Object.values(participants).flat())];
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
