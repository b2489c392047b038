/** `ProtocolContext`, run whole, step by step, or by a program that calls `start` and `proceed`. */
import { expect, it, vi } from "vitest";
import { passedAction } from "../../../dsl/index.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { ProtocolContext, proceed, runScript, start } from "../../../runtime/index.ts";
import { childSession } from "../../../runtime/origin/child-session.ts";
import { memorySecrets } from "../../../runtime/event/erasable.ts";
import { roleSecretName } from "../../../runtime/session/journal/secret.ts";
import { drive } from "../../../runtime/task.ts";
import { compute, fork, giveUp, hear, say, scriptOf, sessionOf } from "../scripts.ts";
import { outcomeOf, stageOf } from "../stage.ts";

async function contextOf(script: Script, peers: object = { crowd: "bob" }) {
  const stage = stageOf(2);
  const session = sessionOf(stage.roster, { leader: "alice", ...peers });
  const options = {
    session,
    script,
    device: { ...stage.device("alice"), erasable: memorySecrets() },
    ledger: stage.ledger("alice"),
    time: stage.clock,
    inputs: undefined,
  };
  const context = await ProtocolContext.open(options);
  const steps = (id = session.id) =>
    options.ledger.events({ session: id, authors: ["alice"] }).map(({ step }) => step);
  const secret = async () => options.device.erasable.load(roleSecretName(session.id, script.role));
  return { stage, session, options, context, steps, secret };
}

it("performs a script instruction by instruction, and completes", async () => {
  const script = scriptOf("leader", say("Ping", "ping"), hear("Pong", "crowd"));
  const { stage, session, context, steps } = await contextOf(script);
  const peer = stage.play({
    session,
    device: "bob",
    script: scriptOf("crowd", hear("Ping", "leader"), say("Pong", "pong")),
  });
  let { state, instruction } = start(script, session);
  while (
    instruction.kind === "Compute" ||
    instruction.kind === "WriteToLedger" ||
    instruction.kind === "AwaitEvent"
  ) {
    const request = instruction;
    const result = await drive(context.guards.run(state, request, () => context.perform(request)));
    ({ state, instruction } = proceed(state, result));
  }
  expect(instruction).toMatchObject({ kind: "Return", result: { text: "pong" } });
  await drive(context.complete({ text: "pong" }, "Pong"));
  context.close();
  expect(steps()).toEqual(["Ping", "completed.leader"]);
  expect([context.sessions(), context.blamed()]).toEqual([[session.id], []]);
  expect(outcomeOf(await peer).result).toEqual({ text: "pong" });
});

it("aborts once, and ends a script that runs inside it", async () => {
  const script = scriptOf("leader", hear("Pong", "crowd"));
  const { stage, session, options, context, steps } = await contextOf(script);
  const roles = { leader: "leader", crowd: "crowd" };
  const child = childSession(session, { label: "Sub", iteration: 0, script, roles, params: {} });
  const nested = runScript({ ...options, session: child, around: context }).catch(
    (error: unknown) => error,
  );
  await stage.settle();
  const error = new ProtocolError({ code: "ActionFailed", what: "it broke", todo: "Fix it" });
  expect(context.abort(error)).toBe(error);
  expect(context.abort(new ProtocolError({ code: "Timeout", what: "late", todo: "Retry" }))).toBe(
    error,
  );
  expect(context.aborts()).toMatchObject({ by: ["alice"], decided: true });
  expect(context.givenUp().map(({ aborted }) => aborted)).toEqual([true]);
  expect(await nested).toMatchObject({ code: "Aborted" });
  expect([steps(), steps(child.id)]).toEqual([["aborted.leader"], ["aborted.leader"]]);
});

const twoMessages = scriptOf("leader", say("One", "1"), say("Two", "2"));

it("runs a script once, and erases the role's secret", async () => {
  const { context, steps, secret } = await contextOf(twoMessages);
  expect([steps(), await secret()]).toEqual([[], expect.any(Uint8Array)]);
  const [first, second] = await Promise.all([context.run(), context.run()]);
  expect(first.result).toEqual({ text: "2" });
  expect(second).toBe(first);
  expect([steps(), await secret()]).toEqual([["One", "Two", "completed.leader"], undefined]);
});

it("performs one instruction for each step, also if the calls overlap", async () => {
  const { stage, context, steps } = await contextOf(twoMessages);
  expect(await Promise.all([context.step(), context.step()])).toMatchObject([
    { instruction: { kind: "Compute", label: "One" }, result: { kind: "Computed" } },
    { instruction: { kind: "WriteToLedger" }, result: { kind: "Written", payload: { text: "1" } } },
  ]);
  await stage.settle();
  expect(steps()).toEqual(["One"]);
  expect((await context.run()).result).toEqual({ text: "2" });
  expect(await context.step()).toBeUndefined();
});

it("takes parallel blocks as one step, and completes in the last", async () => {
  const blocks = fork({ A: [say("A", "a")], B: [say("B", "b")] });
  const { context, steps } = await contextOf(
    scriptOf(
      "leader",
      blocks,
      compute("Sum", () => 1),
    ),
  );
  expect((await context.step())?.result.kind).toBe("Joined");
  expect((await context.step())?.result).toEqual({ kind: "Computed", value: 1 });
  expect(await context.step()).toBeUndefined();
  expect(steps()).toEqual(["A", "B", "completed.leader"]);
});

it("rejects the step at which the role aborts, and writes the record", async () => {
  const script = scriptOf(
    "leader",
    compute("Look", () => 1),
    giveUp("too dear"),
  );
  const { context, steps, secret } = await contextOf(script);
  expect((await context.step())?.result.kind).toBe("Computed");
  await expect(context.step()).rejects.toThrow("too dear");
  await expect(context.run()).rejects.toThrow("too dear");
  expect([steps(), await secret()]).toEqual([["aborted.leader"], undefined]);
});

it.each(["between two steps", "and closed", "after a restart"])(
  "undoes its steps without another call, if it is aborted %s",
  async (when) => {
    const undo = vi.fn<() => void>();
    const charge = {
      instruction: "Compute",
      label: "Charge",
      action: () => 5,
      once: true,
      undo,
    } as const;
    const {
      context: first,
      options,
      steps,
      secret,
    } = await contextOf(scriptOf("leader", charge, say("Paid", "5")), {});
    await first.step();
    if (when === "after a restart") first.close();
    const context = when === "after a restart" ? await ProtocolContext.open(options) : first;
    const error = new ProtocolError({ code: "Aborted", what: "sold out", todo: "Try later" });
    context.abort(error);
    if (when === "and closed") context.close();
    await expect.poll(() => undo).toHaveBeenCalledOnce();
    await expect.poll(secret).toBeUndefined();
    await expect(context.run()).rejects.toBe(error);
    expect(steps()).not.toContain("Paid");
  },
);

it("pauses a context inside it when it is closed", async () => {
  const { session, options, context, steps } = await contextOf(twoMessages);
  const call = {
    label: "Sub",
    iteration: 0,
    script: twoMessages,
    roles: { leader: "leader" },
    params: {},
  };
  const child = childSession(session, call);
  const nested = await ProtocolContext.open({ ...options, session: child, around: context });
  await nested.step();
  context.close();
  await expect(nested.run()).rejects.toMatchObject({ reason: "Paused" });
  expect(steps(child.id)).toEqual([]);
});

it.each([0, 1, 2, 3])("resumes in a new context after it is closed at step %i", async (count) => {
  const action = vi.fn<() => number>(() => 5);
  const charge = { instruction: "Compute", label: "Charge", action, once: true } as const;
  const { context, options, steps } = await contextOf(scriptOf("leader", charge, say("Paid", "5")));
  for (let step = 0; step < count; step += 1) await context.step();
  const written = steps();
  context.close();
  await expect(context.step()).rejects.toMatchObject({ code: "Aborted", reason: "Paused" });
  expect(steps()).toEqual(written);
  expect((await (await ProtocolContext.open(options)).run()).result).toEqual({ text: "5" });
  expect(action).toHaveBeenCalledOnce();
});

it("ends a wait when it is closed", async () => {
  const { stage, context, steps } = await contextOf(scriptOf("leader", hear("Pong", "crowd")));
  const running = context.run();
  await stage.settle();
  context.close();
  await expect(running).rejects.toMatchObject({ reason: "Paused" });
  expect(steps()).toEqual([]);
});

it("refuses another choreography's script, and points the constructor's caller to open", async () => {
  const { options, context } = await contextOf(twoMessages);
  context.close();
  const script = { ...twoMessages, protocol: "other" };
  await expect(ProtocolContext.open({ ...options, script })).rejects.toMatchObject({
    code: "InvalidInput",
  });
  expect(() => new ProtocolContext(options as never)).toThrow("ProtocolContext.open");
});

it.each([
  ["does not play this role", { script: scriptOf("crowd", say("One", "1")) }],
  ["lacks its actions", { script: scriptOf("leader", say("One", passedAction)) }],
  ["the option time is missing", { time: undefined as never }],
  ["another context is running", {}],
])("refuses to open with the error: %s", async (text, change) => {
  const { options, steps } = await contextOf(twoMessages);
  await expect(ProtocolContext.open({ ...options, ...change })).rejects.toThrow(text);
  expect(steps()).toEqual([]);
});

it("refuses to open a role that has completed, each time", async () => {
  const { options, context } = await contextOf(twoMessages);
  await context.run();
  for (const _ of [1, 2])
    await expect(ProtocolContext.open(options)).rejects.toThrow("already completed");
});

it.each([
  ["sold out", "sold out"],
  [new Error("private"), undefined],
])("cancels for %s, but not after it is closed", async (reason, detail) => {
  const { options, context: closed, steps } = await contextOf(twoMessages);
  closed.close();
  expect(() => closed.abort(reason)).toThrow("the context is closed");
  const context = await ProtocolContext.open(options);
  const error = context.abort(reason);
  expect([error.reason, error.detail]).toEqual(["Cancelled", detail]);
  await expect(context.run()).rejects.toBe(error);
  expect(steps()).toEqual(["aborted.leader"]);
});
