/** Receipts that cover only part of a run: the start of a long loop, one segment, or one call. */
import { expect, it } from "vitest";
import { readEvents } from "../../../hosts/wire/ledger.ts";
import { readRoster } from "../../../runtime/account/roster-encoding.ts";
import { fromHex } from "../../../runtime/crypto/hash.ts";
import { CONTINUED } from "../../../runtime/event/continued.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { checkReceipt, localAgents, makeReceipt } from "../../../runtime/index.ts";
import type { Receipt } from "../../../runtime/index.ts";
import { receiptOf } from "../../../runtime/receipt/receipt.ts";
import { tab } from "../../contracts/checkpoints/generated/tab.protocol.ts";
import { Bar, guest } from "../../hosts/checkpoints/tab.ts";
import { officeOf } from "../../hosts/server/workflows/office.ts";
import { found } from "../stage.ts";
import { servedLodging } from "./lodging.ts";

const LATER =
  "the receipt lacks the later iterations of the loop Round, and every message after that loop";

const checked = (receipt: Receipt): Receipt => checkReceipt(JSON.stringify(receipt));

/** The receipt of a loop whose segments have four iterations. */
async function servedTab(orders: number): Promise<Receipt> {
  const actions = { bar: new Bar(orders).actions(), guest };
  const { service, cluster } = await officeOf("SQLite", tab, { actions });
  await service.start({ id: "tab", params: { limit: 100 } });
  await cluster.pass(5);
  await service.result("tab");
  return service.receipt("tab");
}

function rebuilt({ proof }: Receipt, keeps: (event: SignedEvent) => boolean): Receipt {
  const events = readEvents(proof.events.map((hex) => fromHex(hex))).filter(keeps);
  return receiptOf({ roster: readRoster(fromHex(proof.roster)), votes: [], events });
}

it.each([2, 3, 4, 5, 9])(
  "has all of %i orders and the tip, or says what it lacks",
  async (orders) => {
    const { events, doubts } = checked(await servedTab(orders));
    const shown = events.filter(({ step }) => step === "Order" || step === "Tip");
    expect(doubts).toEqual(shown.length === orders + 1 ? [] : [LATER]);
    expect(doubts.length > 0).toBe(orders >= 4);
  },
);

it("keeps the doubt, whether or not the receipt was saved with it", async () => {
  const receipt = checked(await servedTab(9));
  for (const doubts of [[], [LATER]]) expect(checked({ ...receipt, doubts })).toEqual(receipt);
  expect(() => checked({ ...receipt, doubts: ["all is well"] })).toThrow(/doubts 1 does not match/);
});

it("has a doubt if it is rebuilt without the records that the loop continues", async () => {
  const receipt = rebuilt(await servedTab(9), ({ type }) => type !== CONTINUED);
  expect(checked(receipt).doubts).toEqual([expect.stringMatching(/that others refer to/)]);
});

it("says that a segment is not the whole session", async () => {
  const [bar, visitor] = localAgents("bar", "guest");
  const actions = { bar: new Bar(5).actions(), guest };
  const participants = { bar: "bar", guest: "guest" };
  const run = bar.start(tab, { participants, actions, params: { limit: 100 } });
  await visitor.join(await visitor.invitations(tab).next(), { actions }).result;
  await run.result;
  const segment = found(bar.ledger.state.sessions().find(({ id }) => id !== run.session.id));
  expect(checked(makeReceipt(bar.ledger, segment.id)).doubts).toContain(
    `the receipt covers only one segment of the loop Round, and lacks the earlier messages and the outcome of session ${run.session.id}`,
  );
});

it("says that a call does not prove its caller", async () => {
  const whole = await servedLodging();
  const call = found(whole.calls?.find(({ step }) => step === "Inspect"));
  expect(checked(whole).doubts).toEqual([]);
  expect(checked(rebuilt(whole, ({ session }) => session === call.session)).doubts).toEqual([
    `the receipt covers only a call, and does not show that session ${whole.session} made it or how that session ended`,
  ]);
});
