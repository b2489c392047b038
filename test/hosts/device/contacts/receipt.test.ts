/** Receipts that one party makes alone, by declaring the other a family. */
import { expect, it } from "vitest";
import { parseCard, signCard } from "../../../../hosts/device/contacts/card.ts";
import { checkPartyReceipt } from "../../../../hosts/device/contacts/receipt.ts";
import { SEALING_KEY_BYTES } from "../../../../runtime/crypto/hpke.ts";
import {
  SessionCompleted,
  SessionOpened,
  abortedStep,
  completedStep,
  openedStep,
} from "../../../../runtime/event/record.ts";
import { checkReceipt } from "../../../../runtime/index.ts";
import type { Participants } from "../../../../runtime/index.ts";
import { rosterOf } from "../../../../runtime/session/parties/roster.ts";
import { receiptOf } from "../../../../runtime/receipt/receipt.ts";
import { forge } from "../../../runtime/forge.ts";
import { Said, sessionOf } from "../../../runtime/scripts.ts";
import { makeDevice } from "../../../runtime/stage.ts";

function party(name: string) {
  const device = makeDevice(name);
  const inbox = `ws://relay.invalid/inbox-${[16, 32, 32].map((n) => "0".repeat(n)).join("-")}`;
  const sealingKey = new Uint8Array(SEALING_KEY_BYTES);
  const { publicKey: key, secretKey } = device.signing;
  return { ...device, ...parseCard(signCard({ name, key, sealingKey, inbox }, secretKey)) };
}

const [buyer, seller, rival] = [party("buyer"), party("seller"), party("rival")];

/** The buyer completes. `signed` is the one step that the seller signs. */
function receipt(sellers: Participants[string], signed?: string): string {
  const roster = rosterOf([buyer, seller, rival]);
  const session = sessionOf(roster, { buyer: buyer.id, seller: sellers });
  const done = (role: string) => [SessionCompleted, { role, blamed: [] }] as const;
  const [type, payload] = signed === "Ask" ? [Said, { text: "how much?" }] : done("seller");
  const events = [
    forge(buyer, session, openedStep, SessionOpened, session.origin),
    forge(buyer, session, completedStep("buyer"), ...done("buyer"), { nonce: 1 }),
    ...(signed === undefined ? [] : [forge(seller, session, signed, type, payload)]),
  ];
  return JSON.stringify(receiptOf({ roster, votes: [], events }));
}

it.each([
  [undefined, "signed nothing", true],
  [abortedStep("seller"), "did not complete", true],
  ["Ask", "did not complete", false],
  [completedStep("buyer"), "did not complete", false],
])("a seller that signed %s has not completed", (signed, fault, isAbsent) => {
  const text = receipt([seller.id], signed);
  const falseRole = `${seller.id} does not play 'buyer', so its records for that role do not count`;
  const falseRoles = signed === completedStep("buyer") ? [falseRole] : [];
  const doubts = [...falseRoles, `${seller.id}, in the role 'seller', ${fault}`];
  expect(checkPartyReceipt(text, { buyer: buyer.card, seller: seller.card })).toMatchObject({
    outcome: { status: "open" },
    doubts,
  });
  expect(checkPartyReceipt(text, { buyer: buyer.card, seller: [seller.card] }).doubts).toEqual(
    doubts,
  );
  const checked = checkReceipt(text);
  expect(checked.doubts).toEqual(isAbsent ? doubts : falseRoles);
  expect(checkReceipt(JSON.stringify(checked))).toEqual(checked);
});

it("names the absent member of a family that completed", () => {
  const text = receipt([seller.id, rival.id], completedStep("seller"));
  const cards = { buyer: buyer.card, seller: [seller.card, rival.card] };
  const checked = checkPartyReceipt(text, cards);
  expect(checked).toMatchObject({
    outcome: { status: "completed" },
    doubts: [`${rival.id}, in the role 'seller', signed nothing`],
  });
  expect(checkPartyReceipt(JSON.stringify(checked), cards)).toEqual(checked);
  expect(checkReceipt(text).doubts).toEqual([]);
});

it.each([[seller.id], [[seller.id]]])("has no doubts once %j has completed", (sellers) => {
  const text = receipt(sellers, completedStep("seller"));
  expect(checkPartyReceipt(text, { buyer: buyer.card, seller: seller.card })).toMatchObject({
    outcome: { status: "completed" },
    doubts: [],
  });
});

it("refuses cards that leave out a role, add one, or have only the name of the signer", () => {
  const text = receipt(seller.id, completedStep("seller"));
  const cards = { buyer: buyer.card, seller: seller.card };
  for (const wrong of [{ buyer: buyer.card }, { ...cards, witness: rival.card }])
    expect(() => checkPartyReceipt(text, wrong)).toThrow(/does not match the cards/);
  const roster = rosterOf([buyer, { id: seller.id, key: rival.key }]);
  const session = sessionOf(roster, { buyer: buyer.id, seller: seller.id });
  const events = [forge(buyer, session, openedStep, SessionOpened, session.origin)];
  const forged = JSON.stringify(receiptOf({ roster, votes: [], events }));
  expect(() => checkPartyReceipt(forged, cards)).toThrow(/does not match the cards/);
});
