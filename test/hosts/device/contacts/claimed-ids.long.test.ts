/** The ids that a contact states about itself count only with its key. */
import { assert, describe, expect, it } from "vitest";
import { parseCard, signCard } from "../../../../hosts/device/contacts/card.ts";
import { signCharter, tagOf, writeRequest } from "../../../../hosts/device/contacts/messages.ts";
import { buildOpening } from "../../../../hosts/device/contacts/opening.ts";
import { SessionOpened, openedStep } from "../../../../runtime/event/record.ts";
import { virtualClock } from "../../../../runtime/index.ts";
import { forge } from "../../../runtime/forge.ts";
import { hear, protocolOf, say, scriptOf } from "../../../runtime/scripts.ts";
import { makeDevice } from "../../../runtime/stage.ts";
import { ContactParty, identity, meeting } from "./contact-party.ts";
import type { Identity } from "./contact-party.ts";

const [ann, shop, eve] = [await identity("ann"), await identity("shop"), await identity("eve")];

it("a card with another's name, id, inbox and sealing key is still its signer's", () => {
  const fields = {
    ...ann.fields,
    id: ann.card.id,
    fingerprint: ann.card.fingerprint,
    key: eve.card.key,
  };
  const { id, fingerprint } = parseCard(signCard(fields, eve.device.signing.secretKey));
  expect(id).not.toBe(ann.card.id);
  expect(fingerprint).toBe(eve.card.fingerprint);
});

describe("the id of Ann's session", () => {
  const protocol = protocolOf({
    a: scriptOf("a", say("Hi", "hi")),
    b: scriptOf("b", hear("Hi", "a")),
    c: scriptOf("c", hear("Hi", "a")),
  });
  const participants = { a: "ann", b: shop.card.card, c: eve.card.card };
  const { session } = buildOpening(protocol, { participants }, makeDevice("ann"), virtualClock());
  const invite = (party: ContactParty, ...parties: readonly [Identity, ...Identity[]]) => {
    const [{ device }, cards] = [parties[0], parties.map(({ card }) => card.card)];
    const opened = forge(device, session, openedStep, SessionOpened, session.origin);
    return party.receive(signCharter(session.id, cards, device), opened);
  };

  it.each(["another party", "an outsider"])("is not taken by %s that is first", async (who) => {
    const party = new ContactParty(shop);
    if (who === "another party") await invite(party, eve, ann, shop);
    else await invite(party, await identity("zed"), ann, shop, eve);
    await invite(party, ann, shop, eve);
    expect(party.sessions.find(tagOf(session.id))?.parties.contact?.name).toBe("ann");
    expect(party.invitations).toHaveLength(1);
  });
});

it.each([
  { sender: ann, isOpen: false },
  { sender: eve, isOpen: true },
])(
  "a confirmation of an abort in Ann's name, sent by $sender.card.name, leaves the session open: $isOpen",
  async ({ sender, isOpen }) => {
    const party = new ContactParty(shop);
    const tea = meeting([ann, shop, eve]);
    const confirm = (by: Identity, { device }: Identity) =>
      party.sessions.receive(
        writeRequest(tea.charter, { by: by.card.id, has: 2, aborted: true }, device),
      );
    await party.receive(tea.charter, tea.opened());
    const session = party.sessions.open.get(tea.tag);
    assert(session !== undefined);
    for (const { bytes } of [tea.said(shop), tea.aborted(shop)])
      session.stored.party.ledger.append(bytes);
    session.update();
    await party.settle();
    await confirm(eve, eve);
    await confirm(ann, sender);
    await party.settle();
    expect(party.open).toEqual(isOpen ? [tea.tag] : []);
  },
);
