/** `ProtocolContext`, driven by a program with `start` and `proceed`. */
import { expect, it } from "vitest";
import { ProtocolError } from "../../../dsl/errors.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import {
  ProtocolContext,
  childSession,
  proceed,
  runScript,
  start,
} from "../../../runtime/index.ts";
import { beginSecret } from "../../../runtime/session/journal/secret.ts";
import { drive } from "../../../runtime/task.ts";
import { hear, say, scriptOf, sessionOf } from "../scripts.ts";
import { outcomeOf, stageOf } from "../stage.ts";

async function contextOf(script: Script) {
  const stage = stageOf(2);
  const session = sessionOf(stage.roster, { leader: "alice", crowd: "bob" });
  const options = {
    session,
    script,
    device: stage.device("alice"),
    ledger: stage.ledger("alice"),
    time: stage.clock,
    inputs: undefined,
  };
  const context = new ProtocolContext({ ...options, secret: await drive(beginSecret(options)) });
  const steps = (id = session.id) =>
    options.ledger.events({ session: id, authors: ["alice"] }).map(({ step }) => step);
  return { stage, session, options, context, steps };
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
