/** Passed actions run like inline ones, and a caller without types is refused before the first event. */
import { describe, expect, it } from "vitest";
import { accepted, event, passedAction, rejected, uncounted } from "../../dsl/index.ts";
import { localAgents } from "../../runtime/index.ts";
import { fleet } from "../../runtime/simulator/testing.ts";
import { trialOf } from "../../runtime/simulator/index.ts";
import { Said, protocolOf, say, scriptOf } from "../runtime/scripts.ts";
import { chair, member } from "./council/actions.ts";
import { council } from "./council/generated/council.protocol.ts";
import { bank, customer, shop } from "./shop/actions.ts";
import { sale } from "./shop/generated/sale.protocol.ts";

const participants = { customer: "ann", shop: "ben", bank: "cy" };
const params = { item: "tea", copies: 2 };
const sell = (changes: object = {}) =>
  fleet("ann", "ben", "cy").play(sale, {
    params,
    participants,
    actions: { customer, shop, bank, ...changes },
  });
const meet = (changes: object = {}) =>
  fleet("ann", "ben", "cy", "dee").play(council, {
    participants: { chair: "ann", member: ["ben", "cy"], clerk: "dee" },
    actions: { chair, member, ...changes },
  });

describe("a contract", () => {
  it("runs in a loop, a choice, a call and parallel blocks, beside inline steps", async () => {
    const seen: unknown[] = [];
    const look = { accept: (payload: unknown) => (seen.push(payload), accepted) };
    const { result } = await sell({
      customer: { ...customer, Shipped: look },
      bank: { ...bank, Thanks: look },
    });
    expect(result).toBe(820);
    expect(seen).toContainEqual({ parcel: "Elm Street/0 shop 410 #410" });
    expect(seen).toContain("thanks for shop 410 #410");
  });

  it("runs for a family, and a role without open steps needs no actions", async () => {
    const remarks = new Set<string>();
    const Remark = { accept: (text: string) => (remarks.add(text), accepted) };
    const { result } = await meet({ chair: { ...chair, Remark } });
    expect(result).toBe("ben saw 2 votes: 1");
    expect([...remarks].toSorted()).toEqual(["ben to ann", "cy to ann"]);
  });

  it("sends an empty message and the standard abort", async () => {
    const leaving = { ...customer, "Counter | Leave | Order": () => "Leave" };
    await expect(sell({ customer: leaving })).rejects.toMatchObject({
      code: "Aborted",
      detail: "too expensive",
    });
  });

  it("waits for a slow action as long as actionTimeout says", async () => {
    const Brief = () => new Promise<string>((resolve) => setTimeout(resolve, 2500, "late"));
    const played = fleet("ann", "ben").play(council, {
      participants: { chair: "ann", member: ["ben"], clerk: "ann" },
      actions: { chair: { Brief }, member },
      actionTimeout: "1m",
    });
    expect((await played).result).toBe("ben saw 1 votes: 1");
  });

  it("takes the methods of an object with fields of its own", async () => {
    class Chair {
      readonly topic = "for cy";
      Brief() {
        return this.topic;
      }
    }
    expect((await meet({ chair: new Chair() })).result).toBe("ben saw 2 votes: 0");
  });
});

it("leaves an application's own field `actions` alone, if the protocol is no contract", async () => {
  const [ann] = localAgents("ann");
  const options = { participants: { alone: "ann" }, actions: { retry: () => true } };
  const run = ann.start(protocolOf({ alone: scriptOf("alone", say("Word", "hello")) }), options);
  await run.result;
  expect(ann.ledger.state.session(run.session.id)?.status).toBe("Completed");
});

it("undoes a local step that follows a value which depends on timing", async () => {
  const [[ann], undone] = [localAgents("ann"), [] as unknown[]];
  const alone = scriptOf(
    "alone",
    { ...say("Word", "hello"), onTimeout: "absent", within: 5 } as never,
    { instruction: "Compute", label: "Book", action: passedAction },
    { instruction: "Abort", label: "Stop", reason: "sold out" },
  );
  const Book = { run: () => "seat 7", undo: (seat: unknown) => undone.push(seat) };
  const options = { participants: { alone: "ann" }, actions: { alone: { Book } } };
  await expect(ann.start(protocolOf({ alone }), options).result).rejects.toThrow("sold out");
  expect(undone).toEqual(["seat 7"]);
});

describe("an action that throws", () => {
  const down = new Error("the database is down");
  const Pack = () => Promise.reject(down);

  it("is the cause of fleet's error, whichever device reports first", async () => {
    await expect(sell({ shop: { ...shop, Pack } })).rejects.toMatchObject({
      code: "Aborted",
      cause: { code: "ActionFailed", cause: down },
    });
  });

  it("is the error of a device that plays other roles too", async () => {
    const [ann] = localAgents("ann");
    const run = ann.start(sale, {
      params,
      participants: { customer: "ann", shop: "ann", bank: "ann" },
      actions: { customer, shop: { ...shop, Pack }, bank },
    });
    await expect(run.result).rejects.toMatchObject({ code: "ActionFailed", cause: down });
  });
});

describe("a private check", () => {
  it("blames the author of an event that it rejects", async () => {
    const Shipped = { accept: () => rejected("Damaged", "the parcel is wet") };
    await expect(sell({ customer: { ...customer, Shipped } })).rejects.toMatchObject({
      blamed: [{ device: "ben", reason: "Damaged" }],
    });
  });

  it("blames on real devices too, after reading a value that each device computes", async () => {
    const [ann, ben] = localAgents("ann", "ben");
    const accept = (_: unknown, { params: { copies } }: { params: { copies: number } }) =>
      rejected("Few", `only ${copies}`);
    const selling = { params: { item: "tea" }, participants: { ...participants, bank: "ben" } };
    const run = ann.start(sale, {
      ...selling,
      actions: { customer: { ...customer, Shipped: { accept } } },
    });
    const joined = ben.join(await ben.invitations(sale).next(), { actions: { shop, bank } });
    await expect(run.result).rejects.toMatchObject({ blamed: [{ device: "ben", reason: "Few" }] });
    await Promise.allSettled([joined.result]);
  });

  it("is refused for an event that the account signs", () => {
    const Sworn = event("Sworn", Said.schema, "threshold");
    const witness = scriptOf("witness", {
      instruction: "AwaitEvent",
      label: "Oath",
      from: "a",
      event: Sworn,
      within: 5,
    });
    const actions = { witness: { Oath: { accept: () => accepted } } };
    expect(() => trialOf({ scripts: { witness }, actions })).toThrow(
      "Move this accept into the contract",
    );
  });

  it("runs only after the contract's check has accepted", async () => {
    const quotes: unknown[] = [];
    const Quote = { accept: (quote: unknown) => (quotes.push(quote), accepted) };
    const free = { ...shop, Quote: () => ({ cents: 0 }) };
    const played = sell({ shop: free, customer: { ...customer, Quote } });
    await expect(played).rejects.toMatchObject({ blamed: [{ device: "ben", reason: "Free" }] });
    expect(quotes).toEqual([]);
  });

  it("reads the role's private values, also at a step that everyone receives", async () => {
    const minds = new Set<unknown>();
    const accept = (_: unknown, { Mind }: { Mind: boolean }) => (minds.add(Mind), accepted);
    await meet({ member: { ...member, Vote: { run: member.Vote, accept } } });
    expect(minds).toEqual(new Set([true, false]));
  });

  it("covers the members of a family that do not send", async () => {
    const Minutes = { run: member.Minutes, accept: () => uncounted };
    await expect(meet({ member: { ...member, Minutes } })).rejects.toThrow(/Minutes/);
  });
});

describe("undo", () => {
  const undoing = (undone: unknown[]) => ({
    Pay: {
      ...bank.Pay,
      Charge: { run: () => ({ id: 7 }), undo: (charge: unknown) => undone.push(charge) },
    },
  });

  it("gets the answer of a callee's action when the caller fails later", async () => {
    const undone: unknown[] = [];
    const Shipped = () => Promise.reject(new Error("no van"));
    await expect(
      sell({ bank: undoing(undone), shop: { ...shop, Shipped, Pack: Shipped } }),
    ).rejects.toMatchObject({ reason: "ActionFailed" });
    expect(undone).toEqual([{ id: 7 }]);
  });

  it("is not called when the session completes", async () => {
    const undone: unknown[] = [];
    expect((await sell({ bank: undoing(undone) })).result).toBe(820);
    expect(undone).toEqual([]);
  });

  it("is called once for each iteration, the latest first, and for a decision", async () => {
    const undone: unknown[] = [];
    const undo = (answer: unknown) => undone.push(answer);
    const stubborn = { ...customer, "Counter | Leave | Order": { run: () => "Counter", undo } };
    const played = sell({
      customer: stubborn,
      shop: { ...shop, Quote: { run: shop.Quote, undo } },
    });
    await expect(played).rejects.toThrow(/Haggle/);
    const quotes = [320, 410, 500].map((cents) => ({ cents }));
    expect(undone.filter((each) => each !== "Counter")).toEqual(quotes);
    expect(undone.filter((each) => each === "Counter")).toHaveLength(3);
  });
});

const { Pack: _pack, ...withoutPack } = shop;
const run = () => "box";

describe.each([
  [
    "no actions",
    undefined,
    "payee has no action for 'Bill'. Pass a function as actions.shop.Pay.Bill.",
  ],
  ["a missing step", { shop: withoutPack }, "Pass a function as actions.shop.Pack."],
  ["a missing step of a call", { shop: { ...shop, Pay: {} } }, "as actions.shop.Pay.Bill."],
  ["a value for a function", { shop: { ...shop, Pack: "box" } }, "no action for 'Pack'"],
  ["another role's step", { shop: { ...shop, Order: run } }, "no use for an action at 'Order'"],
  ["an inline step", { shop: { ...shop, Thanks: run } }, "no use for an action at 'Thanks'"],
  ["an unknown step", { shop: { ...shop, Wrap: run } }, "no use for an action at 'Wrap'"],
  [
    "a check of nothing",
    { shop: { ...shop, Pack: { run, accept: run } } },
    "this accept at 'Pack'",
  ],
  ["a misspelt undo", { shop: { ...shop, Pack: { run, undoo: run } } }, "this undoo at 'Pack'"],
  ["an undo that is no function", { shop: { ...shop, Pack: { run, undo: 1 } } }, "this undo at"],
  ["a factory", { shop: () => shop }, "actions.shop is not an object of actions. Call it"],
  ["a promise", { shop: Promise.resolve(shop) }, "Call it, or await it, first"],
  ["an unknown role", { shop, shopp: shop }, "the protocol has no role 'shopp'"],
  ["labels without their role", shop, "List the actions by role, then by label"],
])("a caller without types that passes %s", (_, actions, message) => {
  it("is refused by start, which writes nothing", () => {
    const [, ben] = localAgents("ann", "ben", "cy");
    const written: unknown[] = [];
    ben.ledger.subscribe((each) => void written.push(each));
    expect(() => ben.start(sale, { params, participants, actions } as never)).toThrow(message);
    expect(written).toEqual([]);
    expect(ben.playing).toEqual([]);
  });

  it("is refused by fleet", async () => {
    const all = actions === undefined ? { customer, bank } : { customer, bank, ...actions };
    const played = fleet("ann", "ben", "cy").play(sale, {
      params,
      participants,
      actions: all,
    } as never);
    await expect(played).rejects.toMatchObject({ code: "InvalidInput" });
    await expect(played).rejects.toThrow(message);
  });
});
