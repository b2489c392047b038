/**
 * The part of `Home` for sessions with *contacts*, devices of other accounts. It makes this
 * device's *card* (its signed name, keys and inbox address), reads its inboxes at the relays, and
 * starts and answers such sessions.
 */
import * as v from "valibot";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { HistoryIn } from "../../../dsl/application/history.ts";
import type { PromptsIn, ValuesIn } from "../../../dsl/application/prompt.ts";
import type { GivenParams, Protocol } from "../../../dsl/application/protocol.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import { toHex } from "../../../runtime/crypto/hash.ts";
import { sealingKeyOf } from "../../../runtime/crypto/hpke.ts";
import { deviceNameOf } from "../../../runtime/event/pinned-keys.ts";
import { rolesPlayedBy } from "../../../runtime/event/session.ts";
import { refuseNewer } from "../../../runtime/format.ts";
import type {
  DeviceAgent,
  Invitation,
  Joining,
  Ledger,
  PromptingRun,
  Starting,
} from "../../../runtime/index.ts";
import type { Settlement } from "../../../runtime/session/host/settlement.ts";
import { RESTORED } from "../../../runtime/session/journal/secret.ts";
import { requireNoShare } from "../../../runtime/session/open/share-in-inputs.ts";
import { requireRoles } from "../../../runtime/session/open/arguments.ts";
import { fieldOf, requireActions } from "../../../runtime/session/host/passed-actions.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { keyHolderOf } from "../account/key-holder.ts";
import { isRecordDue, ownCards } from "../account/own-cards.ts";
import { MEMBER } from "../account/refusal.ts";
import { buildOpening, pendingRun } from "../contacts/opening.ts";
import type { DeviceContext } from "../context/device-context.ts";
import { relayAccess } from "../folder/platform.ts";
import type { RefusedEvents } from "../context/refused-events.ts";
import type { Restore } from "../context/restore.ts";
import type { Starts } from "./starts.ts";
import type { RelayBacklog } from "../network/backlog.ts";
import { inboxChannel, inboxUrl } from "../../wire/inbox-address.ts";
import { VERSION } from "../../wire/encoding.ts";
import { withSealingSecret } from "../../../runtime/session/parties/sealing.ts";
import { requireAccountless } from "../../../runtime/session/parties/requirements.ts";
import { answerInvitations } from "../../../runtime/session/open/answer-invitations.ts";
import { anySignal } from "../../../runtime/time/signals.ts";
import { signCard } from "../contacts/card.ts";
import type { Contact, FromContact } from "../contacts/card.ts";
import { inSeconds } from "../../wire/seconds.ts";
import { LIMITS } from "../contacts/context.ts";
import type { ContactsContext } from "../contacts/context.ts";
import { SessionFiles } from "../contacts/files.ts";
import { INBOXES_RECORD, partyDevice, partySecret } from "../contacts/identity.ts";
import { InboxConnections } from "../contacts/inbox-connections.ts";
import { InboxReader } from "../contacts/inbox.ts";
import { signCharter, tagOf } from "../contacts/messages.ts";
import { KeptMessages } from "../contacts/kept-messages.ts";
import type { OpenSession } from "../contacts/open-session.ts";
import type { Opening } from "../contacts/opening.ts";
import { Sessions } from "../contacts/sessions.ts";
import { RelayWatches } from "../contacts/relay-watches.ts";
import { StoredPartyLedger } from "../contacts/stored-party-ledger.ts";
import { requireDeclaredUndos } from "../../../runtime/session/open/stream-undos.ts";
import type { KeptOrphans } from "./orphans.ts";
import { requireWritable } from "../context/waits.ts";

/**
 * The number of former relays whose inboxes are still read, so that this device's older contact
 * cards keep working for as long as their relay does.
 */
const FORMER_RELAYS = 3;
const inboxesShape = v.object({ relays: v.array(v.string()) });

export class Contacts {
  readonly #openDevice: DeviceContext;
  readonly #starts: Starts;
  readonly #refusedEvents: RefusedEvents;
  readonly #context: ContactsContext;
  readonly #sessions: Sessions;
  readonly #inboxId: string;
  readonly #listeners = new Set<(session: OpenSession) => void>();
  /** The inbox readers, by relay URL. */
  readonly #inboxes = new Map<string, InboxReader>();
  readonly #backlogs = new Set<RelayBacklog>();
  readonly #backlogChanges = new Notifier();
  #isActive = false;
  /** The URLs of the relays that this device's contact cards have named, oldest first. */
  #relays: readonly string[] = [];
  #sealingKey: Promise<Uint8Array> | undefined;

  constructor(
    open: DeviceContext,
    starts: Starts,
    orphans: KeptOrphans,
    refusedEvents: RefusedEvents,
    restore: Pick<Restore, "onForgotten">,
  ) {
    const { device, options, storage } = open;
    const { disk } = storage;
    const sealingSecret = partySecret(device, "sealing");
    this.#openDevice = open;
    this.#starts = starts;
    this.#refusedEvents = refusedEvents;
    this.#inboxId = toHex(partySecret(device, "inbox").subarray(0, 16));
    const access = relayAccess(options, disk);
    const connections = new InboxConnections(access);
    const time = inSeconds(open.time);
    this.#context = {
      device: withSealingSecret(partyDevice(device), sealingSecret),
      time,
      clock: open.clock,
      backlog: {
        // Use `map` instead of `some`, so that every inbox is asked at once to check its backlog.
        isUnread: () => [...this.#backlogs].map((backlog) => backlog.isUnread()).includes(true),
        watch: this.#backlogChanges.watch,
      },
      keyHolder: keyHolderOf(open, () => open.account),
      accountBacklog: open.backlog,
      files: new SessionFiles(
        disk.files,
        `${options.folder}/parties`,
        partySecret(device, "storage"),
        device.random,
      ),
      limits: LIMITS,
      access,
      connections,
      watches: new RelayWatches({ connections, time, onError: options.onError }),
      observe: options.observe,
      onOrphan: options.onOrphan,
      keepOrphan: orphans.keep,
      onError: options.onError,
    };
    this.#sessions = new Sessions({
      ...this.#context,
      sealingSecret,
      newer: new KeptMessages(disk.files, `${options.folder}/parties/newer`),
      requests: new KeptMessages(disk.files, `${options.folder}/parties/requests`),
      onRefusal: options.onRefusal,
      onForgotten: (signedAt) => restore.onForgotten(signedAt),
      onInvitation: (session) => this.#offer(session),
    });
  }

  /**
   * The objects that undo or report the side effects of each session with contacts. `Home.close`
   * waits for them.
   */
  get settlements(): readonly Settlement[] {
    return [...this.#sessions.settlements];
  }

  /**
   * Reopens the inboxes and the sessions with other accounts, if the device has ever given out its
   * contact card.
   */
  resume(): void {
    if (this.#openDevice.storage.store.has(INBOXES_RECORD)) this.#activate();
  }

  /**
   * Returns this device's card. As a side effect, it saves the current relay as one with an inbox,
   * and starts reading that inbox.
   */
  async card(): Promise<string> {
    this.#activate();
    const { device, storage, relay } = this.#openDevice;
    const { publicKey: key, secretKey } = this.#context.device.signing;
    if (relay?.client.logs?.() === undefined)
      throw this.#openDevice.error(
        "InvalidState",
        "contacts need an inbox at an aura relay, and this device is not connected to one",
        "Pass the URL printed by `aura relay` to Home.open as `relay`, without `relayAdapter`",
      );
    const { url } = relay.place();
    if (this.#relays.at(-1) !== url) {
      const relays = [...this.#relays.filter((each) => each !== url).slice(-FORMER_RELAYS), url];
      storage.store.save(INBOXES_RECORD, { version: VERSION, relays });
      this.#relays = relays;
      this.#followStanding();
    }
    const sealingKey = await (this.#sealingKey ??= sealingKeyOf(partySecret(device, "sealing")));
    await storage.disk.settle();
    return signCard(
      { name: device.id, key, sealingKey, inbox: inboxUrl(url, this.#inboxId) },
      secretKey,
    );
  }

  /**
   * Starts a session with contacts. Invalid arguments throw at once, and later failures reject the
   * returned run.
   */
  start<Params, Who extends Participants, Inputs, Result, Input, Actions>(
    protocol: Protocol<Params, Who, Inputs, Result, Input, Actions>,
    starting: Starting<GivenParams<Params, Input>, Who, Inputs, Result, Actions>,
  ): PromptingRun<Result, PromptsIn<Actions>, ValuesIn<Actions>, HistoryIn<Actions>> {
    const opening = buildOpening(
      protocol,
      starting,
      this.#openDevice.device,
      this.#openDevice.time,
      this.#context.keyHolder,
    );
    requireDeclaredUndos(
      requireActions(
        protocol,
        opening.session.participants,
        this.#openDevice.device.id,
        fieldOf(starting, "actions"),
      ),
    );
    const roles = rolesPlayedBy(opening.session.participants, this.#context.device.id);
    requireNoShare(protocol.scripts, roles, fieldOf(starting, "inputs"), this.#context.keyHolder);
    return pendingRun<Result, Actions>(opening.session, async (cancelled, progress) => {
      const signal = anySignal([cancelled, starting.signal ?? cancelled]);
      const joining = { ...starting, signal, progress };
      return this.#start<Params, Who, Inputs, Result, Actions>(protocol, opening, joining);
    });
  }

  #start<Params, Who extends Participants, Inputs, Result, Actions = unknown>(
    protocol: Protocol<Params, Who, Inputs, Result, unknown, Actions>,
    opening: Opening,
    joining: Joining<Inputs, Result, unknown, Actions>,
  ): Promise<PromptingRun<Result>>;
  // The implementation can be untyped, since the opening was built from typed params and
  // participants.
  async #start(
    protocol: Protocol<unknown, Participants, unknown, unknown>,
    { session, others }: Opening,
    joining: Joining<unknown, unknown>,
  ): Promise<PromptingRun<unknown>> {
    const { device, time } = this.#context;
    const charter = signCharter(
      session.id,
      [await this.card(), ...others.map(({ card }) => card)],
      device,
    );
    this.#openDevice.requireOpen();
    requireWritable(this.#openDevice);
    this.#starts.requireSpace();
    const opened = this.#sessions.add(
      new StoredPartyLedger(this.#context, "open", { charter, since: time.epoch(), events: [] }),
    );
    const { agent, stored } = opened;
    const run = agent.join({ protocol, session, from: device.id, roles: [] }, joining);
    // `join` writes the session's first event synchronously. If that failed, no session exists to
    // keep.
    if (stored.party.session === undefined) this.#openDevice.reporting(() => opened.discard());
    return this.#starts.follow({ agent, scripts: protocol.scripts, run });
  }

  /** Calls `answer` for each session of the protocol that waits for this device, until `stop` fires. */
  listen<Params, Who extends Participants, Inputs, Result, Actions = unknown>(
    protocol: Protocol<Params, Who, Inputs, Result, unknown, Actions>,
    stop: AbortSignal,
    answer: (
      agent: DeviceAgent,
      invitation: Invitation<Params, Who, Inputs, Result, Actions> & FromContact,
      signal: AbortSignal,
      onJoined: () => void,
    ) => Promise<void>,
  ): void {
    const onError = (error: unknown): void => {
      if (!this.#openDevice.isClosed) this.#context.onError(error);
    };
    const offer = async (session: OpenSession): Promise<void> => {
      const { agent, stored, signal: ended } = session;
      const signal = anySignal([stop, ended]);
      const [starter] = stored.cards;
      if (starter === undefined || stored.party.session?.protocol !== protocol.name) return;
      // This ledger holds only one session, so stop listening after the first invitation.
      const answered = new AbortController();
      await answerInvitations(agent, protocol, {
        answer: (invitation) => {
          answered.abort();
          const refusal = invitation.undoes
            ? undefined
            : reasonToDecline(invitation, stored.cards, agent.time.epoch());
          if (refusal !== undefined) return agent.decline(invitation, refusal);
          return answer(agent, { ...invitation, from: starter.id, ...stored.parties }, signal, () =>
            session.noteJoined(),
          );
        },
        onError,
        signal: anySignal([signal, answered.signal]),
      });
    };
    // Tracks the sessions that already have a listener loop. A session with steps to undo is
    // offered again, perhaps while its first loop still waits.
    const waiting = new WeakSet<OpenSession>();
    const listener = (session: OpenSession): void => {
      if (waiting.has(session)) return;
      waiting.add(session);
      void offer(session)
        .catch(onError)
        .finally(() => waiting.delete(session));
    };
    if (stop.aborted) return;
    stop.addEventListener("abort", () => this.#listeners.delete(listener), { once: true });
    this.onSession(listener);
  }

  /** Passes each open session to the listener, and then each one that is offered to this device. */
  onSession(listener: (session: OpenSession) => void): void {
    this.#listeners.add(listener);
    for (const session of this.#sessions.open.values()) listener(session);
  }

  /** Returns the ledger of an open or archived session with contacts, by the session's id. */
  ledgerOf(session: string): Ledger | undefined {
    return this.#isActive ? this.#sessions.find(tagOf(session))?.party.ledger : undefined;
  }

  /**
   * Loads the stored sessions and starts reading the inboxes. Until then, the contact features read
   * no inbox and write nothing to the folder.
   */
  #activate(): void {
    const open = this.#openDevice;
    open.requireOpen();
    if (this.#isActive) return;
    const { store } = open.storage;
    const record = store.has(INBOXES_RECORD) ? store.load(INBOXES_RECORD) : { relays: [] };
    refuseNewer("the list of inboxes", record, VERSION);
    this.#relays = v.parse(inboxesShape, record).relays;
    this.#sessions.load((session) => open.wasRestored || open.storage.roles.isRevoked(session));
    this.#isActive = true;
    open.onClose(() => this.#close());
    open.watch(() => this.#followStanding());
    this.#followStanding();
    for (const session of this.#sessions.open.values()) this.#offer(session);
  }

  /**
   * Passes a session to every protocol's listener. Each ignores the sessions of other protocols.
   */
  #offer(session: OpenSession): void {
    for (const listener of this.#listeners) listener(session);
  }

  /**
   * A restored device stops reading and abandons its sessions, since it must not take messages from
   * the live device or sign a step twice.
   */
  #followStanding(): void {
    if (this.#openDevice.isClosed) return;
    if (this.#openDevice.standing().restoring === undefined) return this.#updateInboxReaders();
    this.#stopReading().catch(this.#context.onError);
    for (const session of this.#sessions.open.values()) session.abandon(RESTORED);
  }

  /** Starts or updates one reader per inbox. */
  #updateInboxReaders(): void {
    void this.#sessions.retryKept();
    this.#recordCard();
    const { relay } = this.#openDevice;
    for (const url of this.#relays) {
      const shared = relay?.place().url === url ? relay.client : undefined;
      const inbox = this.#inboxes.get(url);
      if (inbox !== undefined && inbox.shared === shared) continue;
      inbox?.close().catch(this.#context.onError);
      this.#inboxes.set(url, this.#startInboxReader(url, shared));
    }
  }

  #recordCard(): void {
    const open = this.#openDevice;
    const { id } = this.#context.device;
    if (MEMBER.includes(open.standing().name) && isRecordDue(open.ledger, open.device.id, id))
      open.reporting(() => void ownCards.write(open, { id }));
  }

  /**
   * Starts reading this device's inbox at the relay `url`. `shared` is the account's own
   * connection, if it leads to that relay.
   */
  #startInboxReader(url: string, shared: InboxReader["shared"]): InboxReader {
    return new InboxReader({
      ...this.#context,
      url,
      shared,
      channel: inboxChannel(this.#inboxId),
      take: (bytes) => this.#sessions.receive(bytes),
      onNotStored: this.#refusedEvents.note,
      group: this.#backlogs,
      onRead: () => this.#backlogChanges.notify(),
      onCaughtUp: () => {
        for (const session of this.#sessions.open.values()) session.resynchronise();
      },
    });
  }

  async #close(): Promise<void> {
    await Promise.all([this.#stopReading(), this.#sessions.close()]);
  }

  async #stopReading(): Promise<void> {
    const inboxes = [...this.#inboxes.values()];
    this.#inboxes.clear();
    await Promise.all(inboxes.map((inbox) => inbox.close()));
  }
}

/**
 * Repeats the checks that an honest starter has made, and returns the reason to decline the
 * invitation if one fails.
 */
function reasonToDecline(
  { protocol, session, outdated, resumed }: Invitation<unknown, Participants, unknown, unknown>,
  cards: readonly Contact[],
  now: number,
): string | undefined {
  if (outdated === true) return undefined;
  // Renamed holders would have their honest contributions checked against each other's verifying shares.
  if (
    session.keys !== undefined &&
    cards.some(({ id, name }) => deviceNameOf(session, id) !== name)
  )
    return "the session's device names are not those on the cards";
  if (session.expires !== undefined && now >= session.expires && resumed !== true)
    return `by its clock, the session expired ${now - session.expires} seconds ago`;
  try {
    requireAccountless(protocol);
    requireRoles(protocol, session.participants);
    return undefined;
  } catch (error) {
    if (error instanceof ProtocolError) return error.what;
    throw error;
  }
}
