/** A party below `Home`: its sessions on a simulated disk, and the messages that another party could send it. */
import { parseCard, signCard } from "../../../../hosts/device/contacts/card.ts";
import { LIMITS } from "../../../../hosts/device/contacts/context.ts";
import { Dealer } from "../../../../runtime/simulator/world/dealer.ts";
import type { ContactsContext } from "../../../../hosts/device/contacts/context.ts";
import { SessionFiles } from "../../../../hosts/device/contacts/files.ts";
import { partyDevice, partySecret } from "../../../../hosts/device/contacts/identity.ts";
import { InboxConnections } from "../../../../hosts/device/contacts/inbox-connections.ts";
import { signCharter, tagOf, writeMessage } from "../../../../hosts/device/contacts/messages.ts";
import type { Charter } from "../../../../hosts/device/contacts/messages.ts";
import { KeptMessages } from "../../../../hosts/device/contacts/kept-messages.ts";
import { RelayWatches } from "../../../../hosts/device/contacts/relay-watches.ts";
import { Sessions } from "../../../../hosts/device/contacts/sessions.ts";
import { sealingKeyOf } from "../../../../runtime/crypto/hpke.ts";
import type { SignedEvent } from "../../../../runtime/event/envelope.ts";
import { SessionOpened, openedStep } from "../../../../runtime/event/record.ts";
import { virtualClock } from "../../../../runtime/index.ts";
import { rosterOf } from "../../../../runtime/session/parties/roster.ts";
import { forge } from "../../../runtime/forge.ts";
import { GaveUp, Said, sessionOf } from "../../../runtime/scripts.ts";
import { makeDevice } from "../../../runtime/stage.ts";
import { DeviceDisk } from "../world/disk.ts";
import { MemoryRelay } from "../world/relay.ts";

export function inboxAt(relay: string): string {
  return `${relay}/inbox-${"0".repeat(16)}-${"1".repeat(32)}-${"2".repeat(32)}`;
}

export async function identity(name: string, relay = `ws://${name}.invalid`) {
  const own = makeDevice(name);
  const [device, sealingSecret] = [partyDevice(own), partySecret(own, "sealing")];
  const sealingKey = await sealingKeyOf(sealingSecret);
  const fields = { name, key: device.signing.publicKey, sealingKey, inbox: inboxAt(relay) };
  const card = parseCard(signCard(fields, device.signing.secretKey));
  return { device, sealingSecret, fields, card };
}

export type Identity = Awaited<ReturnType<typeof identity>>;

/** A session that the first party starts. Each party plays the role of its name. */
export function meeting(parties: readonly [Identity, ...Identity[]], topic = "tea") {
  const [{ device: starter }, cards] = [parties[0], parties.map(({ card }) => card)];
  const participants = Object.fromEntries(cards.map(({ name, id }) => [name, id]));
  const session = sessionOf(rosterOf(cards), participants, { topic });
  const charter = signCharter(
    session.id,
    cards.map(({ card }) => card),
    starter,
  );
  const opened = (by = starter) => forge(by, session, openedStep, SessionOpened, session.origin);
  return {
    session,
    charter,
    tag: tagOf(session.id),
    opened,
    said: ({ device }: Identity, nonce = 1) =>
      forge(device, session, `Say${nonce}`, Said, { text: "hello" }, { nonce }),
    aborted: ({ device, card }: Identity, reason = "Aborted: this device cancelled its part") =>
      forge(device, session, `aborted.${card.name}`, GaveUp, { reason, blamed: [] }, { nonce: 9 }),
  };
}

export function message(to: Identity, charter: Charter, ...events: readonly SignedEvent[]) {
  const bytes = events.map((event) => event.bytes);
  return writeMessage(charter, bytes, to.card.sealingKey, to.device);
}

export class ContactParty {
  readonly time = virtualClock();
  readonly relay = new MemoryRelay();
  readonly errors: unknown[] = [];
  readonly refusals: unknown[] = [];
  /** The times of the lost events that have shown a restore. */
  readonly forgotten: number[] = [];
  /** The tags of the sessions that it was offered. */
  readonly invitations: string[] = [];
  /** Writes of this kind fail. */
  failing: string | undefined;
  readonly disk = new DeviceDisk(() => 0).mount(
    () => true,
    (operation) => {
      if (operation === this.failing) throw new Error("ENOSPC");
    },
  );
  readonly newer = new KeptMessages(this.disk, "/parties/newer");
  readonly context: ContactsContext;
  sessions: Sessions;
  readonly #self: Identity;

  constructor(self: Identity, limits: Partial<typeof LIMITS> = {}) {
    const { device } = self;
    this.#self = self;
    const access = { connect: (url: string) => this.relay.connect(() => true, url) };
    const connections = new InboxConnections(access);
    const onError = (error: unknown) => void this.errors.push(error);
    this.context = {
      device,
      time: this.time,
      clock: this.time,
      backlog: { isUnread: () => false, watch: () => () => undefined },
      keyHolder: new Dealer([]).holderFor(device.id),
      accountBacklog: { isUnread: () => false, watch: () => () => undefined },
      files: new SessionFiles(this.disk, "/parties", new Uint8Array(32), device.random),
      limits: { ...LIMITS, ...limits },
      access,
      connections,
      watches: new RelayWatches({ connections, time: this.time, onError }),
      observe: undefined,
      onOrphan: () => undefined,
      keepOrphan: () => undefined,
      onError,
    };
    this.sessions = this.restart();
  }

  restart(isRestored = false): Sessions {
    this.sessions = new Sessions({
      ...this.context,
      sealingSecret: this.#self.sealingSecret,
      newer: this.newer,
      requests: new KeptMessages(this.disk, "/parties/requests"),
      onRefusal: (error) => this.refusals.push(error),
      onForgotten: (signedAt) => this.forgotten.push(signedAt),
      onInvitation: ({ stored }) => this.invitations.push(stored.tag),
    });
    this.sessions.load(() => isRestored);
    return this.sessions;
  }

  get open(): readonly string[] {
    return [...this.sessions.open.keys()];
  }

  async receive(charter: Charter, ...events: readonly SignedEvent[]): Promise<void> {
    await this.sessions.receive(await message(this.#self, charter, ...events));
  }

  /** Delivers the relay's messages until nothing more happens. */
  async settle(): Promise<void> {
    do await new Promise((resolve) => setImmediate(resolve));
    while (this.relay.deliver());
  }

  /** Replaces the bytes of an open session's file. */
  edit(tag: string, change: (bytes: Uint8Array) => Uint8Array): void {
    const path = `/parties/open/${tag}`;
    const bytes = change(Uint8Array.from(this.disk.read(path)));
    this.disk.remove(path);
    this.disk.create(path, bytes);
  }
}
