/**
 * Runs a call (a nested session) that has one of two options. `inputs` is a function that computes
 * the callee's private inputs. `each` names a family, and opens one session for each member, with
 * its own params.
 */
import type { CallingNode } from "../../../dsl/projection/script.ts";
import { addressedStep } from "../../event/addressed.ts";
import { membersOf } from "../../event/session.ts";
import type { InstructionResult, InterpreterState } from "../../interpreter/instruction.ts";
import { instructionOf } from "../../interpreter/request.ts";
import { hasPrivateResults } from "../../interpreter/script-facts.ts";
import type { Task } from "../../task.ts";
import { restore } from "../../value/snapshot.ts";
import type { CallPlan, RunCallee } from "../calls/calls.ts";
import { mergePreferringStored } from "../journal/inputs.ts";
import { storedWithoutShares } from "../journal/stored-shares.ts";
import { replayOf } from "../journal/replay.ts";
import { collectCalls } from "./call-quorum.ts";
import { MemberCall } from "./member-call.ts";
import type { InputsInterrupter, Prepare } from "./member-call.ts";
import { perform } from "./perform.ts";
import type { Stages } from "./stages.ts";

interface Calling {
  readonly stages: Stages;
  readonly node: CallingNode;
  readonly state: InterpreterState;
}

type Failed = Extract<InstructionResult, { readonly kind: "Failed" }>;

/**
 * Runs a call that has `inputs` or `each`. With `each`, a member of the family runs only its own
 * session, and any other role runs one for each member.
 */
export function* runWithOptions(
  calling: Calling,
  call: CallPlan,
  run: RunCallee,
): Task<InstructionResult> {
  const { stages, node, state } = calling;
  const { session, script, device } = stages.env;
  const { each } = node;
  if (each === undefined) {
    const plan = yield* withInputs(calling, call);
    return plan.kind === "Failed" ? plan : yield* run(plan);
  }
  const isMember = each === script.role;
  const prepare: Prepare = (plan, limit) => withInputs(calling, plan, limit);
  const calls: MemberCall[] = [];
  for (const id of isMember ? [device.id] : membersOf(session.participants, each)) {
    // One member's failure must not fail the caller, so each session is an optional call.
    const own = { ...call, member: { family: each, id }, onAbort: "absent" } as const;
    const plan = yield* withParams(calling, own);
    if (plan.kind === "Failed") return plan;
    calls.push(new MemberCall(stages, plan, node.inputs && prepare, run));
  }
  const [own] = calls;
  if (!isMember || own === undefined)
    return yield* collectCalls({ stages, node, state, family: each }, calls, call.iteration);
  const end = yield* own.run();
  if (end.kind === "Failed") return end;
  // A member keeps only a private result. A shared one is for the roles that collect.
  const isKept = end.kind === "SubProtocol" && hasPrivateResults(node.script);
  return { kind: "SubProtocol", result: isKept ? end.result : undefined };
}

/**
 * Returns the step name and extra context values for a call's functions. With `each`, every family
 * member has its own step name, so that all devices derive the same `idempotencyKey` for it.
 */
function stepNameAndFacts({ label, member }: CallPlan) {
  return member === undefined
    ? { label, facts: {} }
    : { label: addressedStep(label, member.id), facts: { member: member.id } };
}

/** Computes the params of one member's session, and adds them to the plan. */
function* withParams({ stages, node, state }: Calling, plan: CallPlan): Task<CallPlan | Failed> {
  const compute = instructionOf(node, state);
  if (compute?.kind !== "Compute") throw new TypeError("a call does not begin with its params");
  const { label, facts } = stepNameAndFacts(plan);
  const action = stages.calls.sealedParams.track(label, compute.action);
  const own = { ...compute, label, action, facts: { ...compute.facts, ...facts } };
  const params = yield* perform(stages, own);
  if (params.kind === "Failed") return params;
  return { ...plan, params: params.kind === "Computed" ? params.value : undefined };
}

/**
 * Calls the `inputs` function, and adds its answer to the plan. The journal keeps the answer's
 * plain data. After a restart the function is called again, but only the parts that could not be
 * stored, such as functions and key shares, come from its new answer.
 */
function* withInputs(
  { stages, node, state }: Calling,
  plan: CallPlan,
  limit?: InputsInterrupter,
): Task<CallPlan | Failed> {
  if (node.inputs === undefined) return plan;
  const inputs = limit?.wrap(node.inputs) ?? node.inputs;
  // A private result that derives from a View is one too.
  const action = hasPrivateResults(node.script) ? stages.views.track(node.label, inputs) : inputs;
  const { session, secret } = stages.env;
  const { label, facts } = stepNameAndFacts(plan);
  const known = { facts: { ...state.facts, ...facts }, turns: state.turns };
  const step = { kind: "Compute", purpose: "inputs", label, action, ...known } as const;
  const key = `inputs ${session.id} ${label} ${plan.iteration}`;
  // If the journal holds the whole answer, the new answer is not needed, so repeat the call under
  // the replay's time limit.
  const replay =
    secret.journal.recovered(`whole ${key}`) === undefined ? undefined : replayOf(secret);
  const given = yield* replay === undefined
    ? perform(stages, step)
    : stages.actions.repeat(step, replay);
  stages.step = node.label;
  if (given.kind === "Failed") return given;
  // The member's session was stopped while the function ran, so there is no answer to store.
  if (limit?.isOver() === true) return plan;
  const value = given.kind === "Computed" ? given.value : undefined;
  const earlier = secret.journal.recovered(key);
  if (earlier !== undefined)
    return { ...plan, inputs: { value: mergePreferringStored(restore(earlier), value) } };
  const { snapshot, isWhole } = storedWithoutShares(value, stages.env);
  if (snapshot !== undefined) secret.journal.record(key, snapshot);
  if (isWhole) secret.journal.record(`whole ${key}`, "");
  return { ...plan, inputs: { value } };
}
