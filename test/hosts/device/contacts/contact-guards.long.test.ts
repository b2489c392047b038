/** What a device refuses from contacts, from its own disk and from its caller. */
import { assert, describe, expect, it, vi } from "vitest";
import { refusalChannel } from "../../../../hosts/wire/inbox-address.ts";
import { relayCannotStore } from "../../../../hosts/device/transport/relay-errors.ts";
import { parseCard, signCard } from "../../../../hosts/device/contacts/card.ts";
import { ContactOutbox } from "../../../../hosts/device/contacts/contact-outbox.ts";
import { InboxConnections } from "../../../../hosts/device/contacts/inbox-connections.ts";
import { InboxReader } from "../../../../hosts/device/contacts/inbox.ts";
import { readMessage, signCharter } from "../../../../hosts/device/contacts/messages.ts";
import { buildOpening } from "../../../../hosts/device/contacts/opening.ts";
import { lastDue } from "../../../../hosts/device/contacts/routing.ts";
import { StoredPartyLedger } from "../../../../hosts/device/contacts/stored-party-ledger.ts";
import { payment } from "../../../fixtures/protocols/payment/generated/payment.protocol.ts";
import { seal } from "../../../../runtime/crypto/hpke.ts";
import type { SignedEvent } from "../../../../runtime/event/envelope.ts";
import { encodeOrigin } from "../../../../runtime/event/origin-keys.ts";
import { SessionOpened, openedStep } from "../../../../runtime/event/record.ts";
import { idOf } from "../../../../runtime/event/session.ts";
import { virtualClock } from "../../../../runtime/index.ts";
import { roleSecretName } from "../../../../runtime/session/journal/secret.ts";
import { encodeRecord } from "../../../../runtime/ledger/store/record.ts";
import { encode } from "../../../../runtime/value/cbor.ts";
import { forge } from "../../../runtime/forge.ts";
import { Said, hear, protocolOf, say, scriptOf } from "../../../runtime/scripts.ts";
import { makeDevice } from "../../../runtime/stage.ts";
import { ContactParty, identity, inboxAt, meeting, message } from "./contact-party.ts";
import type { Identity } from "./contact-party.ts";

const [ann, shop, eve] = [await identity("ann"), await identity("shop"), await identity("eve")];
const tea = meeting([ann, shop]);
const DAYS_30 = 30 * 86_400;

/** The shop, with an invitation from Ann. */
async function invited(limits = {}): Promise<ContactParty> {
  const party = new ContactParty(shop, limits);
  await party.receive(tea.charter, tea.opened());
  return party;
}

/** A segment of a stream in `tea`. */
function segment(iteration: number) {
  const { id: parent, protocol, digest, participants: cast } = tea.session;
  const place = { parent, label: "Loop", iteration, segment: [["ann"], ["ann", "shop"]] };
  const origin = encodeOrigin(
    "called",
    { protocol, digest, params: {}, cast, ...place },
    undefined,
  );
  const session = { ...tea.session, id: idOf(origin), origin };
  const opened = ({ device }: Identity) =>
    forge(device, session, openedStep, SessionOpened, origin);
  return { session, opened };
}

const stepsOf = ({ sessions }: ContactParty, tag = tea.tag) =>
  sessions.find(tag)?.party.events.map(({ step }) => step);
const write = ({ sessions }: ContactParty, { bytes }: SignedEvent, tag = tea.tag) =>
  sessions.find(tag)?.party.ledger.append(bytes);

describe("a card is refused", () => {
  it.each([
    ["a name with an escape", { name: "a\u001B[2J" }],
    ["a short sealing key", { sealingKey: new Uint8Array(32) }],
    ["an address that is no inbox", { inbox: "ws://ann.invalid/admin" }],
    ["an address that is no URL", { inbox: inboxAt("ws://[") }],
    ["another's key", { key: eve.card.key }],
    ["a short key", { key: new Uint8Array(31) }],
  ])("with %s", (_, change) => {
    const card = signCard({ ...ann.fields, ...change }, ann.device.signing.secretKey);
    expect(() => parseCard(card)).toThrow(/card is invalid/);
  });

  it.each([undefined, "aura-card:AAAAA"])("if it is %s", (card) => {
    expect(() => parseCard(card as string)).toThrow(/card is invalid/);
  });
});

describe("a start is refused", () => {
  const protocol = protocolOf({
    a: scriptOf("a", say("Hi", "hi")),
    b: scriptOf("b", hear("Hi", "a")),
  });
  const [own, participants] = [makeDevice("ann"), { a: "ann", b: shop.card.card }];
  const open = (terms: object, started: Parameters<typeof buildOpening>[0] = protocol) =>
    buildOpening(started, { participants, ...terms }, own, virtualClock());

  it.each([
    [/has no role 'c'/, { participants: { ...participants, c: "ann" } }],
    [/ann plays no role/, { participants: { a: eve.card.card, b: shop.card.card } }],
    [/pace is 0/, { pace: 0 }],
  ])("with %s", (error, terms) => {
    expect(() => open(terms)).toThrow(error);
  });

  it("for a protocol that needs an account, or whose scripts cannot run", () => {
    expect(() => open({}, payment)).toThrow(/share no account/);
    expect(() => open({}, { ...protocol, digest: "11" })).toThrow(/another version/);
  });
});

describe("an invitation is ignored", () => {
  const [coffee, others] = [meeting([ann, shop], "coffee"), meeting([ann, eve])];
  const cards = tea.charter.cards;
  const forged = signCharter(tea.session.id, cards, eve.device);
  const crowd = [...cards, ...Array.from({ length: 63 }, () => eve.card.card)];

  it.each([
    ["if its starter did not sign the charter", forged, [tea.opened()]],
    ["if it opens another session", tea.charter, [coffee.opened()]],
    [
      "if another party opened it",
      meeting([ann, shop, eve]).charter,
      [meeting([ann, shop, eve]).opened(eve.device)],
    ],
    ["if this device is no party", others.charter, [others.opened()]],
    ["if this device has forgotten its part", tea.charter, [tea.opened(), tea.said(shop)]],
    ["if its first event opens nothing", tea.charter, [tea.said(ann)]],
    ["if it has over 64 cards", signCharter(tea.session.id, crowd, ann.device), [tea.opened()]],
  ])("%s", async (_, charter, events) => {
    const party = new ContactParty(shop);
    await party.receive(charter, ...events);
    expect([party.open, party.invitations, party.context.files.openTags(), party.refusals]).toEqual(
      [[], [], [], []],
    );
  });

  it("if it comes under another session's tag", async () => {
    const party = await invited();
    const [tag, { sealingKey: recipient }] = [coffee.tag, shop.card];
    const events =
      readMessage(await message(shop, { ...tea.charter, session: coffee.session.id }, tea.opened()))
        ?.events ?? null;
    const charter = await seal({
      recipient,
      info: "aura/party/charter/v1",
      aad: new TextEncoder().encode(tag),
      plaintext: encode(tea.charter),
      entropy: new Uint8Array(64),
    });
    await party.sessions.receive(encode({ version: 2, tag, events, charter }));
    expect(party.invitations).toEqual([tea.tag]);
  });

  it("if it is known: from two inboxes at once, or after the session", async () => {
    const party = new ContactParty(shop);
    const bytes = await message(shop, tea.charter, tea.opened());
    await Promise.all([party.sessions.receive(bytes), party.sessions.receive(bytes)]);
    await party.receive(tea.charter, tea.aborted(ann));
    await party.settle();
    await party.sessions.receive(bytes);
    expect([party.open, party.invitations]).toEqual([[], [tea.tag]]);
  });

  it("if the device closes while it is being decrypted", async () => {
    const party = new ContactParty(shop);
    const bytes = await message(shop, tea.charter, tea.opened());
    await party.sessions.retryKept();
    const receiving = party.sessions.receive(bytes);
    await Promise.resolve();
    await Promise.all([party.sessions.close(), receiving]);
    expect(party.open).toEqual([]);
  });
});

describe("a message", () => {
  it("with a tag that is a path is not read", () => {
    expect(
      readMessage(encode({ version: 2, tag: "../keys", events: new Uint8Array() })),
    ).toBeUndefined();
  });

  it("under another key adds nothing", async () => {
    const party = await invited();
    await party.receive({ ...tea.charter, key: new Uint8Array(32) }, tea.said(ann));
    expect([stepsOf(party), party.refusals]).toEqual([["opened"], []]);
  });

  it("that is invalid goes to onRefusal, and one that cannot be stored rejects", async () => {
    const party = new ContactParty(shop);
    await party.receive(signCharter(tea.session.id, ["junk"], ann.device), tea.opened());
    expect(party.refusals).toMatchObject([{ code: "InvalidInput" }]);
    party.failing = "create";
    await expect(party.receive(tea.charter, tea.opened())).rejects.toMatchObject({
      code: "Storage",
    });
  });

  it("adds nothing after close", async () => {
    const party = await invited();
    await party.sessions.close();
    await party.receive(tea.charter, tea.said(ann));
    expect(stepsOf(party)).toEqual(["opened"]);
  });

  it("adds nothing from a party that is over its limit", async () => {
    const party = await invited({ bytesPerParty: tea.opened().bytes.length + 1 });
    for (const nonce of [1, 2]) await party.receive(tea.charter, tea.said(ann, nonce));
    expect(stepsOf(party)).toEqual(["opened", "Say1"]);
  });

  it("ends a session only with an event that this device has signed in it, and lost", async () => {
    const party = await invited();
    const impostor = { ...eve.device, id: shop.device.id };
    await party.receive(tea.charter, forge(impostor, tea.session, "Say", Said, { text: "" }));
    await party.receive(tea.charter, meeting([ann, shop], "coffee").said(shop));
    write(party, tea.said(shop, 0));
    await party.receive(tea.charter, tea.said(shop, 0));
    expect([party.open, party.errors, party.forgotten]).toEqual([[tea.tag], [], []]);
    for (const _ of [1, 2]) await party.receive(tea.charter, tea.said(shop, 1));
    expect([party.open, String(party.errors)]).toEqual([[], expect.stringMatching(/restored/)]);
    expect(party.forgotten).toEqual([0]);
  });

  it("shows no restore in a session whose file may have been deleted, and is ignored", async () => {
    const party = new ContactParty(shop);
    const { session, opened } = segment(1);
    const charter = signCharter(session.id, tea.charter.cards, ann.device);
    await party.receive(charter, opened(ann), forge(shop.device, session, "Say", Said, {}));
    await party.receive(tea.charter, tea.opened(), tea.said(shop));
    expect([party.open, party.forgotten]).toEqual([[], []]);
  });

  it("shows a restore by a lost event in a call", async () => {
    const party = await invited();
    const { id: parent, protocol, digest, participants: cast } = tea.session;
    const call = { protocol, digest, params: {}, cast, parent, label: "Call", iteration: 0 };
    const origin = encodeOrigin("called", call, undefined);
    const session = { ...tea.session, id: idOf(origin), origin };
    await party.receive(tea.charter, forge(ann.device, session, openedStep, SessionOpened, origin));
    await party.receive(tea.charter, forge(shop.device, session, "Say", Said, {}));
    expect([party.open, party.forgotten]).toEqual([[], [0]]);
  });

  it.each([
    [1, []],
    [50, [0]],
  ])("with an own event of segment %i of 50 shows the restores %j", async (index, forgotten) => {
    const party = await invited();
    await party.receive(tea.charter, segment(50).opened(ann));
    const stored = party.sessions.find(tea.tag);
    assert(stored !== undefined);
    stored.party.dropped = { counts: {}, last: {}, sessions: [] };
    await party.receive(tea.charter, segment(index).opened(shop));
    expect([party.open, party.forgotten]).toEqual([[], forgotten]);
  });
});

describe("messages of a newer release", () => {
  const newer = (id: number, size = 0) => encode({ version: 3, id, fill: new Uint8Array(size) });

  it("are reported once, and kept once", async () => {
    const party = new ContactParty(shop);
    for (const id of [1, 2, 1]) await party.sessions.receive(newer(id));
    party.disk.create("/parties/newer/.DS_Store", new Uint8Array());
    expect([party.errors.length, party.newer.names().length]).toEqual([1, 2]);
  });

  it.each([
    [1001, 0, 1000],
    [3, 12 << 20, 2],
  ])("are bounded: of %i with %i bytes, the latest %i stay", (count, size, kept) => {
    const store = new ContactParty(shop).newer;
    for (let id = 0; id < count; id += 1) store.add(new Uint8Array(size + id));
    expect(store.names()).toHaveLength(kept);
    expect(store.read(store.names()[0] ?? "").length).toBe(size + 1);
  });
});

describe("an open session", () => {
  it.each([{ unsolicited: 2 }, { unsolicitedBytes: 2.5 * tea.opened().bytes.length }])(
    "is archived beyond %o, oldest first, unless this device has joined it",
    async (limits) => {
      const party = await invited(limits);
      write(party, tea.said(shop, 0));
      const later = ["one", "two", "six"].map((topic) => meeting([ann, shop], topic));
      for (const { charter, opened } of later) await party.receive(charter, opened());
      expect(party.open).toEqual([tea.tag, ...later.slice(1).map(({ tag }) => tag)]);
    },
  );

  it.each([false, true])(
    "is archived after 30 days unless this device has joined: %s",
    async (hasJoined) => {
      const party = await invited();
      if (hasJoined) write(party, tea.said(shop, 0));
      await party.settle();
      party.time.advance(DAYS_30);
      await party.settle();
      expect(party.open).toEqual(hasJoined ? [tea.tag] : []);
    },
  );

  it("stays until its last event is delivered, for at most 30 days", async () => {
    const party = await invited();
    party.relay.down.add("ann.invalid");
    write(party, tea.aborted(shop));
    await party.settle();
    expect(party.open).toEqual([tea.tag]);
    party.time.advance(DAYS_30 + 1000);
    await party.settle();
    expect(party.open).toEqual([]);
  });

  it("counts as joined while its role runs, even before the role's first event", async () => {
    const party = await invited();
    const session = party.sessions.open.get(tea.tag);
    const protocol = protocolOf({
      ann: scriptOf("ann", say("Hi", "hi")),
      shop: scriptOf("shop", hear("Hi", "ann")),
    });
    expect(session?.isUnsolicited).toBe(true);
    session?.agent.join(await session.agent.invitations(protocol).next(), {});
    expect(session?.isUnsolicited).toBe(false);
    await party.sessions.close();
  });

  it("is not archived after close", async () => {
    const party = await invited();
    await party.settle();
    write(party, tea.aborted(ann));
    await party.sessions.close();
    await party.settle();
    expect(party.context.files.openTags()).toEqual([tea.tag]);
  });

  it.each(["restored", "damaged"])(
    "is abandoned if it was %s, and its secret is erased",
    async (fault) => {
      const party = await invited();
      const [{ erasable }, name] = [shop.device, roleSecretName(tea.session.id, "shop")];
      await erasable.save(name, new Uint8Array(1));
      for (const nonce of [1, 2]) await party.receive(tea.charter, tea.said(ann, nonce));
      const inSecondLast = tea.said(ann).bytes.length + 200;
      if (fault === "damaged")
        party.edit(tea.tag, (bytes) => bytes.fill(7, -inSecondLast, 8 - inSecondLast));
      party.restart(fault === "restored");
      await party.settle();
      expect([party.open, String(party.errors)]).toEqual([[], expect.stringMatching(fault)]);
      expect(await erasable.load(name)).toBeUndefined();
    },
  );
});

describe("a session's file", () => {
  it.each([
    ["cut off", (bytes: Uint8Array) => bytes.subarray(0, -20)],
    ["filled with zeros", (bytes: Uint8Array) => bytes.fill(0, -20)],
  ])("whose last write was %s is repaired", async (_, change) => {
    const party = await invited();
    await party.receive(tea.charter, tea.said(ann, 1));
    party.edit(tea.tag, change);
    party.restart();
    await party.receive(tea.charter, tea.said(ann, 2));
    party.restart();
    expect([stepsOf(party), party.errors]).toEqual([["opened", "Say2"], []]);
  });

  it("is written anew after a failed write, which may have left anything", async () => {
    const party = await invited();
    party.failing = "sync";
    await expect(party.receive(tea.charter, tea.said(ann, 1))).rejects.toThrow(
      /cannot be read or written/,
    );
    party.failing = undefined;
    await party.receive(tea.charter, tea.said(ann, 2));
    party.restart();
    expect(stepsOf(party)).toEqual(["opened", "Say2"]);
  });

  it("without a header is reported, and no invitation replaces it", async () => {
    const party = await invited();
    party.edit(tea.tag, (bytes) => bytes.subarray(0, 10));
    party.disk.create("/parties/open/.DS_Store", new Uint8Array());
    party.restart();
    await party.receive(tea.charter, tea.opened());
    expect(party.open).toEqual([]);
    expect(party.errors).toMatchObject([{ what: expect.stringMatching(/is damaged/) }]);
  });

  it("does not open under another session's name", async () => {
    const [party, { tag }] = [await invited(), meeting([ann, shop], "coffee")];
    party.disk.rename(`/parties/open/${tea.tag}`, `/parties/open/${tag}`);
    party.restart();
    expect([party.open, party.errors.length]).toEqual([[], 1]);
  });

  it("of a newer release is left alone, and its messages are kept", async () => {
    const party = await invited();
    const record = encodeRecord("encrypted", new Uint8Array(8)).with(3, 0xa2);
    party.edit(tea.tag, () => Uint8Array.of(...record, ...record));
    party.restart();
    await party.receive(tea.charter, tea.said(ann));
    expect(party.errors[0]).toMatchObject({ code: "Outdated" });
    expect(party.newer.names()).toHaveLength(1);
  });

  it("is not opened again if a crash interrupted its move to the archive", async () => {
    const party = await invited();
    const { files } = party.context;
    files.write("archive", files.read("open", tea.tag));
    party.restart();
    expect(party.open).toEqual([]);
    // The open file stays until the session's side effects are settled.
    await expect.poll(() => files.openTags()).toEqual([]);
  });
});

describe("a party delivers", () => {
  const three = meeting([ann, shop, eve]);
  const dueTo = (self: Identity, to: Identity, ...events: readonly SignedEvent[]): number => {
    const all = [three.opened(), ...events].map(({ bytes }) => bytes);
    const file = { charter: three.charter, since: 0, events: all };
    const stored = new StoredPartyLedger(new ContactParty(self).context, "open", file);
    return lastDue(stored, self.device.id, to.card);
  };

  it("nothing for an invitation alone, and its decline only to the starter's relay", () => {
    expect([ann, eve].map((to) => dueTo(shop, to))).toEqual([-1, -1]);
    expect([ann, eve].map((to) => dueTo(shop, to, three.aborted(shop)))).toEqual([1, -1]);
    expect(dueTo(shop, eve, three.aborted(shop, "Timeout: nobody came"))).toBe(1);
  });

  it("as the starter, another's decline to all but its author", () => {
    expect([shop, eve].map((to) => dueTo(ann, to, three.aborted(shop)))).toEqual([0, 1]);
    expect(dueTo(ann, eve, three.said(shop))).toBe(0);
  });
});

describe("an outbox", () => {
  function outbox(party: ContactParty, events: readonly SignedEvent[], more = {}): ContactOutbox {
    const [to, last] = [shop.card, () => events.length - 1];
    const options = { ...party.context, to, charter: tea.charter, events, lastDue: last, ...more };
    return new ContactOutbox({ ...options, isWatching: () => false, onSent: () => undefined });
  }
  const sent = ({ relay }: ContactParty) => relay.inboxes.get("shop.invalid") ?? [];

  it("sends the session's key only until the receiver has it, and nothing after close", async () => {
    const party = new ContactParty(ann);
    const events = [tea.opened()];
    const box = outbox(party, events);
    for (const next of [tea.said(ann, 1), tea.said(ann, 2)]) {
      box.flush();
      while (box.sending !== undefined) await party.settle();
      events.push(next);
    }
    await box.close();
    box.flush();
    await party.settle();
    expect(sent(party).map((bytes) => readMessage(bytes)?.charter !== undefined)).toEqual([
      true,
      false,
    ]);
    expect(party.relay.hasClients("shop.invalid")).toBe(false);
  });

  it("does not connect again if it closes between two messages", async () => {
    const party = new ContactParty(ann);
    const events = [tea.opened()];
    const box = outbox(party, events);
    box.flush();
    while (sent(party).length === 0) {
      await new Promise((resolve) => setImmediate(resolve));
      party.relay.deliver();
    }
    events.push(tea.said(ann));
    await box.close();
    await party.settle();
    expect(party.relay.hasClients("shop.invalid")).toBe(false);
  });

  it("puts all that is due into one message when the relay is back", async () => {
    const party = new ContactParty(ann);
    const events = [tea.opened()];
    const box = outbox(party, events);
    party.relay.down.add("shop.invalid");
    box.flush();
    for (let turn = 0; turn < 20; turn += 1) await party.settle();
    events.push(tea.aborted(ann));
    party.relay.down.clear();
    while (box.sending !== undefined) await party.settle();
    expect(sent(party)).toHaveLength(1);
  });

  it("reports a full inbox once, and delivers when it has space", async () => {
    const party = new ContactParty(ann);
    const client = party.relay.connect(() => true, "ws://shop.invalid");
    const logs = client.logs?.();
    assert(logs !== undefined);
    const full = relayCannotStore("ws://shop.invalid", "quota");
    vi.spyOn(logs, "append").mockRejectedValueOnce(full).mockRejectedValueOnce(full);
    const connections = new InboxConnections({ connect: () => client });
    const box = outbox(party, [tea.opened()], { connections });
    box.flush();
    while (!box.isEmpty) await party.settle().then(() => party.time.advance(10));
    expect(sent(party)).toHaveLength(1);
    expect(party.errors.map(String)).toEqual([expect.stringMatching(/is full.*quota raised/)]);
  });

  it("reports a server without inboxes once, and nothing because of close", async () => {
    const party = new ContactParty(ann);
    const connect = (url: string) =>
      Object.assign(
        party.relay.connect(() => true, url),
        { logs: () => undefined },
      );
    const connections = new InboxConnections({ connect });
    const [box, closing] = [1, 2].map(() => outbox(party, [tea.opened()], { connections }));
    closing?.flush();
    await closing?.close();
    box?.flush();
    for (let attempt = 0; attempt < 3; attempt += 1)
      await party.settle().then(() => party.time.jump());
    expect(party.errors).toMatchObject([
      { missing: [shop.card.id], cause: { message: "the server has no inboxes" } },
    ]);
  });
});

describe("an inbox", () => {
  async function reading(take: (text: string) => Promise<void>) {
    const party = new ContactParty(shop);
    const [url, channel] = ["ws://shop.invalid", "inbox-1"];
    const logs = party.relay.connect(() => true, url).logs?.();
    for (const text of ["a", "b"]) void logs?.append(channel, new TextEncoder().encode(text));
    const group: ConstructorParameters<typeof InboxReader>[0]["group"] = new Set();
    const client = party.relay.connect(() => true, url);
    // A real client stays connected for a moment after `close`.
    vi.spyOn(client, "close").mockResolvedValue();
    const reader = new InboxReader({
      ...party.context,
      access: { connect: () => client },
      url,
      channel,
      group,
      take: (bytes) => take(new TextDecoder().decode(bytes)),
      onRead: () => undefined,
      onCaughtUp: () => undefined,
    });
    await party.settle();
    const isUnread = () => [...group].some((backlog) => backlog.isUnread());
    return { party, reader, isUnread, left: () => party.relay.stored("shop.invalid").length };
  }

  it("reports the relay's notices of refusal once a day, and deletes them", async () => {
    const { party, left } = await reading(async () => undefined);
    const logs = party.relay.connect(() => true, "ws://shop.invalid").logs?.();
    const counts: number[] = [];
    for (const seconds of [0, 10, 86_400]) {
      party.time.advance(seconds);
      void logs?.append(refusalChannel("inbox-1"), new TextEncoder().encode("half"));
      await party.settle();
      counts.push(party.errors.length);
    }
    expect([counts, left()]).toEqual([[1, 1, 2], 0]);
    expect(String(party.errors[0])).toMatch(/refused a contact's message.*half.*aura relay quota/);
  });

  it("deletes no message that it could not store, and reads it again", async () => {
    const taken: string[] = [];
    const { party, left } = await reading(async (text) => {
      if (taken.push(text) === 2) throw new Error("ENOSPC");
    });
    expect([left(), party.errors.length]).toEqual([2, 1]);
    party.time.advance(10);
    await party.settle();
    expect([left(), taken.join("")]).toEqual([0, "abab"]);
  });

  it.each(["a", "b"])(
    "is unread while it stores %s, and keeps its messages if it closes then",
    async (slow) => {
      const taken: string[] = [];
      let finish = (): void => undefined;
      const { party, reader, isUnread, left } = await reading(async (text) => {
        taken.push(text);
        if (text === slow) await new Promise<void>((resolve) => (finish = resolve));
      });
      party.time.advance(1);
      expect(isUnread()).toBe(true);
      const closing = reader.close();
      finish();
      await closing;
      await party.settle();
      expect([taken.at(-1), left()]).toEqual([slow, 2]);
    },
  );
});
