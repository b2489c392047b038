/** Actions that are passed as `ask`, between `serve` and `connect` and between agents. */
import { describe, expect, it, onTestFinished } from "vitest";
import { ask, connect } from "../../hosts/client/index.ts";
import { serve } from "../../hosts/server/index.ts";
import { accepted } from "../../dsl/index.ts";
import { DeviceAgent } from "../../runtime/index.ts";
import { fleet } from "../../runtime/simulator/testing.ts";
import { temporaryFolder } from "../hosts/relay/harness.ts";
import { site, watched } from "../hosts/server/shop.ts";
import { stageOf } from "../runtime/stage.ts";
import { member } from "./council/actions.ts";
import { council } from "./council/generated/council.protocol.ts";
import { form } from "./people/generated/form.protocol.ts";
import { poll } from "./people/generated/poll.protocol.ts";
import { trip } from "./people/generated/trip.protocol.ts";
import { inboxOf } from "./people/inbox.ts";
import { bank, shop } from "./shop/actions.ts";
import { sale } from "./shop/generated/sale.protocol.ts";
import { customer, order, shop as seller } from "./versions/served.ts";
import { order as firstOrder } from "./versions/v1/generated/order.protocol.ts";

const NAME = { name: "Ann", tags: [], euros: 2 };
const visitor = { Draft: ask, Name: ask, Secret: ask };
const desk = { Thanks: ({ Name }: { Name: { euros: number } }) => `${Name.euros} cents` };
const CHOICE = "Counter | Leave | Order";

/** A client, and a server that plays the roles of `served`. */
async function visit(protocol: object, served: object, actions: object, more: object = {}) {
  const { network, time, pass } = site();
  const errors: unknown[] = [];
  const service = serve(protocol as never, {
    server: network.server,
    role: Object.keys(served),
    time,
    actions: () => served,
    store: false,
    onOrphan: () => undefined,
    authenticate: () => true,
    onError: (error: unknown) => void errors.push(error),
  });
  onTestFinished(async () => void (await Promise.all([service.close(), pass(15)])));
  const onOrphan = (orphan: unknown) => void errors.push(orphan);
  const options = {
    url: network.url,
    role: Object.keys(actions),
    time,
    actions,
    onOrphan,
    folder: false,
    ...more,
  };
  const run = connect(protocol as never, options as never);
  const [inbox, end] = [inboxOf(run), watched(run.result)];
  const answer = async (step: string, value: unknown): Promise<void> => {
    await inbox.at(step).answer(value);
    await pass();
  };
  await pass();
  const again = () => connect(protocol as never, options as never);
  return { run, inbox, end, answer, pass, again, errors };
}

async function atName() {
  const visiting = await visit(form, { desk }, { visitor });
  await visiting.answer("Draft", { note: "hi" });
  return visiting;
}

const haggle = () =>
  visit(
    sale,
    { shop, bank },
    { customer: { [CHOICE]: ask, Counter: ask, Order: ask } },
    { params: { item: "tea" } },
  );

describe("prompts", () => {
  it("stand for a value, a payload and a sealed payload, and end with the session", async () => {
    const { inbox, end, answer } = await atName();
    expect(inbox.at("Name")).toMatchObject({ role: "visitor", context: { Draft: { note: "hi" } } });
    expect(inbox.prompts.map(({ signal }) => signal.aborted)).toEqual([true, false]);
    await answer("Name", NAME);
    await answer("Secret", "hush");
    expect([end.value, inbox.isOver]).toEqual(["200 cents", true]);
  });

  it("come again in each iteration of a loop", async () => {
    const { inbox, end, answer } = await haggle();
    await answer(CHOICE, "Counter");
    await answer("Counter", { cents: 300 });
    expect(inbox.at(CHOICE).context).toMatchObject({ turn: 1, Quote: { cents: 310 } });
    await answer(CHOICE, "Order");
    await answer("Order", { address: "Elm Street" });
    expect(end.value).toBe(310);
  });

  it("name a step in a call by both labels", async () => {
    const ordering = {
      [CHOICE]: () => "Order",
      Counter: () => ({}),
      Order: () => ({ address: "Elm" }),
    };
    const asked = { bank: { Pay: { ...bank.Pay, Charge: ask } } };
    const { inbox, end, answer } = await visit(sale, { shop, customer: ordering }, asked, {
      params: { item: "tea" },
    });
    expect(inbox.prompts).toMatchObject([{ step: "Pay.Charge", role: "bank", deadline: 30_000 }]);
    await answer("Pay.Charge", { id: 1 });
    expect(end.value).toBe(500);
  });

  it("are open side by side in parallel blocks, and a late reader gets only those", async () => {
    const guest = { Hello: ask, Seat: ask, Meal: ask, Drink: ask };
    const { run, answer, pass } = await visit(trip, { agent: {} }, { guest });
    await answer("Hello", "hi");
    const late = inboxOf(run);
    await pass();
    expect(late.steps).toEqual(["Seat", "Meal"]);
  });

  it("run beside a private check", async () => {
    const seen: unknown[] = [];
    const Vote = { run: ask, accept: (vote: unknown) => (seen.push(vote), accepted) };
    const [ann, ben] = agents();
    await Promise.all([ann.offerSealingKey(), ben.offerSealingKey()]);
    await ann.whenSealable(["bob"]);
    const run = ann.start(council, {
      participants: { chair: "alice", member: ["alice", "bob"], clerk: "alice" },
      actions: { chair: { Brief: ask }, member: { ...member, Vote } },
    });
    const joined = ben.join(await ben.invitations(council).next(), { actions: { member } });
    const receivers: string[] = [];
    for await (const prompt of run.prompts()) {
      if (prompt.step === "Brief") receivers.push(prompt.context.to);
      await prompt.answer((prompt.step === "Brief" ? "read this" : { yes: false }) as never);
    }
    expect([await joined.result, receivers]).toEqual(["alice saw 2 votes: 1", ["alice", "bob"]]);
    expect(seen).toContainEqual({ yes: true });
  });

  it("have the current params in a session of an earlier version", async () => {
    const [ann, ben] = agents();
    const participants = { customer: "alice", shop: "bob" };
    const started = ann.start(firstOrder, {
      participants,
      params: { item: "tea" },
      actions: { customer } as never,
    });
    const run = ben.join(await ben.invitations(order).next(), {
      actions: { shop: { ...seller, Quote: ask } },
    });
    for await (const prompt of run.prompts())
      if (prompt.step === "Quote") await prompt.answer(prompt.context.params.copies);
    expect(await started.result).toBe("1 tea for 1 in nothing from main store");
  });
});

function agents() {
  const { device, ledger, clock: time } = stageOf(2);
  const agent = (id: string) => new DeviceAgent({ device: device(id), ledger: ledger(id), time });
  return [agent("alice"), agent("bob")] as const;
}

describe("an invalid answer", () => {
  it("is refused with the schema's issues, and the prompt stays open", async () => {
    const { inbox, answer } = await atName();
    await expect(
      answer("Name", { ...NAME, name: "root", tags: ["ok", "x"] }),
    ).rejects.toMatchObject({
      code: "InvalidInput",
      issues: expect.arrayContaining([
        { path: ["name"], message: "that name is taken" },
        { path: ["tags", 1], message: "too short" },
      ]),
    });
    await answer("Name", NAME);
    expect(inbox.steps).toEqual(["Draft", "Name", "Secret"]);
  });

  it("is refused if it is too large, no plain data, or no branch", async () => {
    const refusal = (text: string) => ({
      code: "InvalidInput",
      issues: [{ path: [], message: expect.stringContaining(text) }],
    });
    const { answer } = await visit(form, { desk }, { visitor });
    await expect(answer("Draft", { note: () => 1 })).rejects.toMatchObject(refusal("a function"));
    await answer("Draft", { note: "" });
    const huge = { ...NAME, name: "x".repeat(2 ** 21) };
    await expect(answer("Name", huge)).rejects.toMatchObject(refusal("the limit is"));
    const haggling = await haggle();
    for (const branch of ["Buy", "toString", ["Order"], undefined])
      await expect(haggling.answer(CHOICE, branch)).rejects.toMatchObject(refusal("no branch"));
    expect(haggling.inbox.at(CHOICE).signal.aborted).toBe(false);
  });
});

describe("a prompt", () => {
  it("takes the first valid one of several answers, as it was when it was given", async () => {
    const { inbox, end, answer, pass } = await atName();
    const draft = { ...NAME };
    const answers = [{}, draft, { ...NAME, euros: 3 }].map(inbox.at("Name").answer);
    draft.euros = 4;
    expect(await Promise.allSettled(answers)).toMatchObject([
      { reason: { code: "InvalidInput" } },
      { status: "fulfilled" },
      { reason: { code: "InvalidState", what: "the prompt has already been answered" } },
    ]);
    await pass();
    await answer("Secret", "");
    expect(end.value).toBe("200 cents");
  });

  it("closes at its deadline, and is no side effect even on a `once` step", async () => {
    const { inbox, end, answer, pass, errors } = await visit(form, { desk }, { visitor });
    expect(inbox.at("Draft").deadline).toBe(600_000);
    await pass(599);
    expect(inbox.at("Draft").signal.aborted).toBe(false);
    await pass(2);
    expect([inbox.isOver, end.error?.reason]).toEqual([true, "Timeout"]);
    expect(errors).toMatchObject([{ code: "Timeout" }]);
    await expect(answer("Draft", { note: "" })).rejects.toThrow("the prompt has closed");
  });

  it("shares the deadline of the choice before it, and counts from the latest quote", async () => {
    const { inbox, answer, pass } = await haggle();
    await pass(10);
    await answer(CHOICE, "Counter");
    await pass(10);
    await answer("Counter", { cents: 300 });
    expect(inbox.prompts.map(({ deadline }) => deadline)).toEqual([30_000, 30_000, 50_000]);
  });

  it("counts its deadline from a peer's sleep, and from its own block", async () => {
    const guest = { Hello: () => "hi", Seat: ask, Meal: ask, Drink: ask };
    const { inbox, answer, pass } = await visit(trip, { agent: {} }, { guest });
    await pass(120);
    await answer("Meal", "fish");
    expect(inbox.prompts.map(({ deadline = 0 }) => deadline / 60_000)).toEqual([6, 8, 11]);
  });
});

it("asks a client that resumes from its folder only what is unanswered", async () => {
  const folder = temporaryFolder();
  const { run, inbox, answer, pass, again, errors } = await visit(
    form,
    { desk },
    { visitor },
    { folder },
  );
  await answer("Draft", { note: "hi" });
  await answer("Name", NAME);
  await pass(20);
  await run.close();
  const resumed = again();
  const [second, end] = [inboxOf(resumed), watched(resumed.result)];
  await pass(1);
  expect(inbox.isOver).toBe(true);
  expect(second.prompts).toMatchObject([{ step: "Secret", deadline: inbox.at("Secret").deadline }]);
  await second.at("Secret").answer("hush");
  await pass(1);
  expect([end.value, errors]).toEqual(["200 cents", []]);
});

it("gives a client's events from the start, and ends both feeds if the handshake fails", async () => {
  const { run, answer } = await atName();
  await answer("Name", NAME);
  await answer("Secret", "");
  const wrote: string[] = [];
  for await (const { kind, step } of run.events()) if (kind === "wrote") wrote.push(step);
  expect(wrote).toEqual(["Name", "Secret"]);

  const failed = connect(form, { url: "nowhere", role: "visitor", actions: { visitor } });
  for await (const item of failed.events()) expect.unreachable(item.kind);
  for await (const item of failed.prompts()) expect.unreachable(item.step);
  await expect(failed.result).rejects.toThrow("invalid server URL");
});

describe("ask is refused", () => {
  const NOBODY = "is left to ask, but nobody can read prompts here";

  it("in a simulation", async () => {
    const playing = { participants: { visitor: "a", desk: "b" }, actions: { visitor, desk } };
    await expect(async () => fleet("a", "b").play(form, playing)).rejects.toThrow(NOBODY);
  });

  it("as a check, and when it is called", () => {
    const [ann] = agents();
    const actions = { host: { Close: ask, Vote: { accept: ask } } };
    const participants = { host: "alice", voter: ["bob"] };
    expect(() => ann.start(poll, { participants, actions })).toThrow("ask cannot be the accept");
    expect(() => ask({})).toThrow("Pass ask itself");
  });
});
