/** What actions are given when they run, against what the choreography says that is known where. */
import { expect, it } from "vitest";
import { allSteps } from "../../../dsl/model/global.ts";
import type { GlobalStep, GlobalType } from "../../../dsl/model/global.ts";
import { agreedBy, knowledgeIn, knownTo } from "../../../dsl/model/knowledge.ts";
import { changedBody } from "../../../dsl/projection/script.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { everyone } from "../../../dsl/model/role.ts";
import { adder } from "../../fixtures/protocols/adder/choreography.ts";
import { trial as adderTrial } from "../../fixtures/protocols/adder/trial.ts";
import { twoPhaseCommit } from "../../fixtures/protocols/two-phase-commit/choreography.ts";
import { trial as commitTrial } from "../../fixtures/protocols/two-phase-commit/trial.ts";
import { escalation } from "../../fixtures/protocols/escalation/choreography.ts";
import { trial as escalationTrial } from "../../fixtures/protocols/escalation/trial.ts";
import { auction } from "../../fixtures/protocols/auction/choreography.ts";
import { trial as auctionTrial } from "../../fixtures/protocols/auction/trial.ts";
import { meeting } from "../../fixtures/protocols/meeting/choreography.ts";
import { trial as meetingTrial } from "../../fixtures/protocols/meeting/trial.ts";
import { dkd } from "../../../protocols/dkd/choreography.ts";
import { trial as dkdTrial } from "../../../protocols/dkd/trial.ts";
import { runScenario } from "../../../runtime/simulator/index.ts";
import type { Trial } from "../../../runtime/simulator/index.ts";

interface Call {
  readonly role: string;
  readonly label: string;
  readonly option: string;
  readonly given: object;
}

const contextAt = { payload: 0, action: 0, decide: 0, params: 0, only: 0, accept: 1 } as const;

/** The trial, and each call of an author's function in it. */
function watched(trial: Trial) {
  const calls: Call[] = [];
  const watch = (role: string, node: ScriptNode): ScriptNode => {
    const functions = Object.entries(contextAt).flatMap(([option, at]) => {
      const author: unknown = Object.entries(node).find(([name]) => name === option)?.[1];
      if (typeof author !== "function") return [];
      const spy = (...given: readonly object[]): unknown => {
        calls.push({ role, label: node.label ?? "", option, given: given[at] ?? {} });
        return Reflect.apply(author, undefined, given);
      };
      return [[option, spy] as const];
    });
    return { ...node, ...Object.fromEntries<unknown>(functions) };
  };
  const scripts = Object.fromEntries(
    Object.entries(trial.scripts).map(([role, script]) => {
      const steps = changedBody(script.steps, (body) => body.map((node) => watch(role, node)));
      return [role, { ...script, steps }];
    }),
  );
  return { calls, trial: { ...trial, scripts } };
}

/** Labels of the facts that a function of `step` may be given on a device of `role`. */
function factsFor(global: GlobalType<unknown>, step: GlobalStep<unknown>, call: Call) {
  const roles = Object.keys(global.roles);
  const known = knowledgeIn(global).before.get(step) ?? new Map();
  const isForAll = step.verb === "broadcast" || step.verb === "collect";
  if (call.option === "accept") return knownTo(isForAll ? roles : [call.role], known);
  const isOfAll = call.option === "only" || ("at" in step && step.at === everyone);
  if (!isOfAll) return knownTo([call.role], known);
  const combined = step.verb === "local" && step.combines !== undefined ? [step.combines] : [];
  return [...agreedBy(roles, known), ...combined];
}

const common = ["idempotencyKey", "params", "participants", "session"];
const own = ["account", "device", "entropy", "epoch", "self", "signal"];
const beside: Readonly<Record<string, readonly string[]>> = { accept: ["author", "earlier"] };

it.each<[GlobalType<unknown>, Trial]>([
  [adder, adderTrial],
  [twoPhaseCommit, commitTrial],
  [escalation, escalationTrial],
  [auction, auctionTrial],
  [meeting, meetingTrial],
  [dkd, dkdTrial],
])("$name: each function is given what its step knows, and nothing else", async (global, given) => {
  const { calls, trial } = watched(given);
  const names = ["alice", "bob", "carol", "dave"];
  await runScenario(trial, {
    seed: 1,
    devices: names,
    threshold: 2,
    healed: 0,
    strategy: "in-order",
    network: {},
    faults: [],
  });
  expect(calls.length).toBeGreaterThan(0);
  for (const call of calls) {
    const { label, option, role } = call;
    const step = allSteps(global.steps).find((each) => each.label === label);
    if (step === undefined) throw new Error(`${global.name} has no step ${label}`);
    const facts = factsFor(global, step, call);
    const isBlinded = step.verb === "local" && step.unblinds === true;
    const isOfAll = option === "only" || ("at" in step && step.at === everyone);
    const isFact = (name: string): boolean => /^[A-Z]/.test(name);
    const keys = Object.keys(call.given);
    const place = `${option} of ${label} at ${role}`;
    expect(facts, place).toEqual(expect.arrayContaining(keys.filter(isFact)));
    const turn = keys.filter((name) => name === "turn" || name === "last" || name === "to");
    const expected = [
      ...common,
      ...(isOfAll && !isBlinded ? [] : own),
      ...(beside[option] ?? []),
      ...turn,
    ];
    expect(keys.filter((name) => !isFact(name)).toSorted(), place).toEqual(expected.toSorted());
  }
});
