/** Prompts on whole Homes: restarts, quorums, closing and contacts. */
import { expect, it } from "vitest";
import { contact } from "../../hosts/device/index.ts";
import { storeOf } from "../../hosts/react/run-store.ts";
import { ask } from "../../index.ts";
import { World } from "../hosts/device/world/world.ts";
import { form } from "./people/generated/form.protocol.ts";
import { poll } from "./people/generated/poll.protocol.ts";
import { Inbox, inboxOf } from "./people/inbox.ts";

const NAME = { name: "Ann", tags: [], euros: 2 };
const visitor = { Draft: ask, Name: ask, Secret: ask };
const participants = { visitor: "phone", desk: "laptop" };

async function answer(world: World, inbox: Inbox, step: string, value: unknown): Promise<void> {
  await world.until(() => inbox.steps.includes(step), 60);
  await world.run(inbox.at(step).answer(value));
}

async function office() {
  const world = new World();
  await world.account(["laptop", "phone"]);
  const [thanks, orphans] = [new Inbox(), [] as unknown[]];
  const onOrphan = (orphan: unknown) => void orphans.push(orphan);
  world
    .home("laptop")
    .handle(form, () => ({ actions: { desk: { Thanks: ask } }, onRun: thanks.read }));
  const run = world.home("phone").start(form, { participants, actions: { visitor }, onOrphan });
  const reopen = async (): Promise<Inbox> => {
    const inbox = new Inbox();
    const phone = await world.open("phone");
    phone.handle(form, () => ({ actions: { visitor }, onRun: inbox.read, onOrphan }));
    await world.pass(5);
    return inbox;
  };
  return { world, run, inbox: inboxOf(run), thanks, orphans, reopen };
}

it("asks again only what was not answered before a crash, with the same deadline", async () => {
  const { world, inbox, thanks, reopen } = await office();
  await answer(world, inbox, "Draft", { note: "hi" });
  await world.pass(100);
  world.crash("phone");
  const second = await reopen();
  const { deadline } = inbox.at("Name");
  expect(second.prompts).toMatchObject([
    { step: "Name", deadline, context: { Draft: { note: "hi" } } },
  ]);
  await answer(world, second, "Name", NAME);
  await answer(world, second, "Secret", "hush");
  world.crash("phone");
  const third = await reopen();
  await answer(world, thanks, "Thanks", "bye");
  await world.until(() => third.isOver, 60);
  expect(third.steps).toEqual([]);
  expect(thanks.at("Thanks").context).toMatchObject({ Name: { euros: 200 }, Secret: "hush" });
});

it("gives the React hook the state of a Home's run", async () => {
  const { world, run, inbox, thanks } = await office();
  const { snapshot } = storeOf(run);
  await answer(world, inbox, "Draft", { note: "hi" });
  await world.pass(1);
  expect(snapshot()).toMatchObject({ prompt: { step: "Name" }, values: { Draft: { note: "hi" } } });
  await answer(world, inbox, "Name", NAME);
  await answer(world, inbox, "Secret", "hush");
  await world.pass(1);
  expect(snapshot()).toMatchObject({ status: "waiting", waitingFor: ["desk"] });
  await answer(world, thanks, "Thanks", "bye");
  await world.run(run.result);
  expect(snapshot()).toMatchObject({ status: "done", result: "bye" });
});

it("closes at once with an open prompt on a `once` step, and reports no orphan", async () => {
  const { world, inbox, orphans, reopen } = await office();
  await world.until(() => inbox.steps.length > 0);
  await world.run(world.home("phone").close(), 1);
  expect([inbox.at("Draft").signal.aborted, inbox.isOver]).toEqual([true, true]);
  const second = await reopen();
  await world.until(() => second.isOver);
  expect([second.steps, orphans]).toEqual([["Draft"], []]);
});

it("reports the answer to a `once` step as an orphan if the session fails", async () => {
  const { world, run, inbox, orphans } = await office();
  await answer(world, inbox, "Draft", { note: "paid in cash" });
  run.cancel();
  await world.until(() => inbox.isOver);
  expect(orphans).toMatchObject([{ step: "Draft", answer: { note: "paid in cash" } }]);
});

it("closes a prompt that the quorum does without, and does not ask again", async () => {
  const world = new World();
  await world.account(["laptop", "phone", "tablet"]);
  const vote = (name: string): Inbox => {
    const inbox = new Inbox();
    world.home(name).handle(poll, () => ({ actions: { voter: { Vote: ask } }, onRun: inbox.read }));
    return inbox;
  };
  const [slow, quick] = [vote("phone"), vote("tablet")];
  const run = world.home("laptop").start(poll, {
    participants: { host: "laptop", voter: ["phone", "tablet"] },
    actions: { host: { Close: ask } },
  });
  await world.until(() => slow.steps.length > 0);
  await answer(world, quick, "Vote", true);
  await world.until(() => slow.at("Vote").signal.aborted, 60);
  await world.pass(1);
  world.crash("phone");
  await world.open("phone");
  const again = vote("phone");
  await answer(world, inboxOf(run), "Close", "closed");
  await world.until(() => again.isOver, 60);
  expect([await world.run(run.result), again.steps]).toEqual(["closed", []]);
});

it("declines for a handler that asks and does not take the run", async () => {
  const world = new World();
  await world.account(["laptop", "phone"]);
  await world.close("laptop");
  const errors: unknown[] = [];
  const laptop = await world.open("laptop", { onError: (error) => void errors.push(error) });
  laptop.handle(form, () => ({ actions: { desk: { Thanks: ask } } }));
  const run = world.home("phone").start(form, { participants, actions: { visitor } });
  await expect(world.run(run.result)).rejects.toMatchObject({ reason: "Declined" });
  expect(errors.map(String)).toEqual([expect.stringContaining("a handler with onRun")]);
});

it("asks both sides of a session with a contact", async () => {
  const world = new World();
  await world.account(["phone"]);
  await world.account(["laptop"]);
  const thanks = new Inbox();
  world
    .home("laptop")
    .handle(form, () => ({ actions: { desk: { Thanks: ask } }, onRun: thanks.read }), {
      with: ["contact"],
    });
  const desk = contact(await world.run(world.home("laptop").card()));
  const run = world
    .home("phone")
    .start(form, { participants: { visitor: "phone", desk }, actions: { visitor } });
  const inbox = inboxOf(run);
  await answer(world, inbox, "Draft", { note: "" });
  await answer(world, inbox, "Name", NAME);
  await answer(world, inbox, "Secret", "");
  await answer(world, thanks, "Thanks", "bye");
  expect(await world.run(run.result)).toBe("bye");
  await world.until(() => inbox.isOver, 1);
});
