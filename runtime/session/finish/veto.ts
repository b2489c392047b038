/**
 * A veto is a cancellation, and a completed role cannot cancel. So a role that may veto another
 * role's cooldown stays in the session until that cooldown is over.
 */
import type { ProtocolError } from "../../../dsl/errors.ts";
import { allNodes, bodiesIn } from "../../../dsl/projection/script.ts";
import type { Script, ScriptBody, ScriptNode } from "../../../dsl/projection/script.ts";
import { abortedStep, completedStep, confirmedStep } from "../../event/record.ts";
import { membersOf } from "../../event/session.ts";
import { amountsOf } from "../../interpreter/amount.ts";
import { reachable } from "../../interpreter/frames.ts";
import type { Frames } from "../../interpreter/frames.ts";
import type { ProtocolContext } from "../run/context.ts";
import type { Task } from "../../task.ts";
import { lookUntil, lookingForAbort, vetoed } from "../receive/quorum.ts";
import type { Aborts, SessionWait } from "../receive/quorum.ts";
import { sessionDuration } from "../role/duration.ts";

/** How long a silent sleeper can be vetoed in a session without `expires`: a week of one-second epochs. */
const MAX_STAY = 7 * 24 * 60 * 60;

/** The vetoes against this role's cooldown. One that it passed before a restart stays passed. */
export function vetoesAgainst(label: string, context: ProtocolContext, family: string): Aborts {
  const vetoes = vetoesIn(context, family);
  if (vetoes.left.length === 0) return vetoes;
  const { script, device } = context.options;
  const isOver = hasPassed({ context, device: device.id, laterSteps: stepsAfter(label, script) });
  return isOver ? { ...vetoes, left: [] } : vetoes;
}

/** Aborts by members of `family`, including those who finished this call and cancelled in a caller. */
function vetoesIn(context: ProtocolContext, family: string): Aborts {
  const own = context.aborts(family);
  const { around, call } = context.options;
  const outerFamily = call?.roles[family];
  if (around === undefined || outerFamily === undefined) return own;
  const outer = vetoesIn(around, outerFamily);
  return outer.left.length === 0 ? own : { ...outer, ...own, left: [...own.left, ...outer.left] };
}

/** One device's cooldown, which this role may veto. */
interface Cooldown {
  readonly context: ProtocolContext;
  readonly node: ScriptNode;
  readonly device: string;
  readonly role: string;
  /** Steps that the device writes only when the cooldown cannot come any more. */
  readonly laterSteps: ReadonlySet<string>;
}

/**
 * Waits until no other role's cooldown can be vetoed by this one.
 *
 * @param contexts the root session and its finished calls
 * @param failure why the session has ended, if it has
 * @returns the reason if the session was cancelled or vetoed meanwhile
 */
export function* stayForVetoes(
  contexts: readonly ProtocolContext[],
  wait: SessionWait,
  failure: () => ProtocolError | undefined,
): Task<ProtocolError | undefined> {
  const cooldowns = contexts.flatMap(cooldownsIn);
  if (cooldowns.length === 0) return undefined;
  const veto = (): ProtocolError | undefined =>
    cooldowns.flatMap((cooldown) => vetoOf(cooldown, wait) ?? [])[0];
  const duration = contexts.reduce((sum, { options }) => sum + sessionDuration(options), 0);
  const stay = (
    awaited: () => readonly Cooldown[],
    deadline: number,
  ): Task<ProtocolError | "over"> => {
    const missing = (): readonly string[] =>
      awaited()
        .filter(isPending)
        .map(({ device }) => device);
    return lookUntil({
      ...lookingForAbort(wait),
      kind: "EpochReached",
      sessions: contexts.map(({ options }) => options.session.id),
      look: () => failure() ?? veto() ?? (missing().length === 0 ? "over" : undefined),
      deadline,
      late: () => "over" as const,
      onWaiting: wait.onWaiting,
      count: missing().length,
      missing,
    });
  };
  const onTime = yield* stay(() => cooldowns, wait.time.epoch() + duration);
  if (onTime !== "over") return onTime;
  // No deadline bounds a sleeper's actions or downtime. Once one sleeper has passed, a veto is too late anyway.
  const notPassed = (): readonly Cooldown[] => {
    const passed = cooldowns.filter(hasPassed);
    return cooldowns.filter(
      ({ context, node }) => !passed.some((each) => each.context === context && each.node === node),
    );
  };
  const { session, maxVetoStay = MAX_STAY } = contexts[0]?.options ?? {};
  const end = yield* stay(notPassed, session?.expires ?? wait.time.epoch() + maxVetoStay);
  return end === "over" ? undefined : end;
}

function cooldownsIn(context: ProtocolContext): readonly Cooldown[] {
  const { script, scripts = {}, session } = context.options;
  if (typeof session.participants[script.role] === "string") return [];
  return Object.values(scripts).flatMap(({ role, steps }) =>
    allNodes(steps).flatMap((node) => {
      if (node.instruction !== "WaitEpochs" || node.vetoedBy !== script.role) return [];
      if (contains(script.steps, node.label)) return [];
      const laterSteps = stepsAfter(node.label, { role, steps });
      const sleepers = membersOf(session.participants, role);
      return sleepers.map((device) => ({ context, node, device, role, laterSteps }));
    }),
  );
}

function stepsAfter(
  label: string,
  { role, steps }: Pick<Script, "role" | "steps">,
): ReadonlySet<string> {
  const earlier = new Set(writesBefore(label, steps));
  const later = allNodes(steps).flatMap((each) =>
    each.instruction === "WriteToLedger" && !earlier.has(each.label) ? [each.label] : [],
  );
  return new Set([...later, confirmedStep(role), completedStep(role)]);
}

/** Labels of the writes that the step `label` can follow, or run in parallel with. */
function writesBefore(label: string, body: ScriptBody, outer: Frames = []): readonly string[] {
  return body.flatMap((node, index) => {
    const parent = outer.at(-1);
    const owner = parent?.body[parent.index];
    const loop = owner?.instruction === "Loop" ? { loop: owner.label } : {};
    const frames = [...outer, { body, index, ...loop }];
    if (node.instruction === "WriteToLedger") {
      return contains(reachable(frames, []), label) ? [node.label] : [];
    }
    if (node.instruction === "Fork" && contains([node], label)) {
      return allNodes<ScriptNode>([node]).flatMap((each) => each.label ?? []);
    }
    return bodiesIn<ScriptNode>(node).flatMap((inner) => writesBefore(label, inner, frames));
  });
}

function contains(body: ScriptBody, label: string): boolean {
  return allNodes(body).some((node) => node.label === label);
}

function isPending(cooldown: Cooldown): boolean {
  return (
    !hasPassed(cooldown) && ![completedStep, abortedStep].some((end) => hasEnded(cooldown, end))
  );
}

function hasPassed({ context, device, laterSteps }: Omit<Cooldown, "node" | "role">): boolean {
  const { ledger, session } = context.options;
  return ledger
    .events({ session: session.id, authors: [device] })
    .some(({ step }) => laterSteps.has(step) || laterSteps.has(step.split(".", 1)[0] ?? ""));
}

/** Whether the sleeper wrote this end record in the root session. */
function hasEnded(
  { context, device, role }: Pick<Cooldown, "context" | "device" | "role">,
  endStep: (role: string) => string,
): boolean {
  const { ledger, session, around, call } = context.options;
  if (around !== undefined) {
    return hasEnded({ context: around, device, role: call?.roles[role] ?? role }, endStep);
  }
  return ledger.events({ session: session.id, step: endStep(role), authors: [device] }).length > 0;
}

/** The sleeper decides whether vetoes came in time, so they count here only once it has aborted. */
function vetoOf(cooldown: Cooldown, wait: SessionWait): ProtocolError | undefined {
  if (hasPassed(cooldown) || !hasEnded(cooldown, abortedStep)) return undefined;
  const { context, node } = cooldown;
  const { session, script } = context.options;
  const { atLeast } = { atLeast: 1, ...amountsOf(node, session, 0) };
  return vetoed({ ...wait, aborts: () => vetoesIn(context, script.role) }, atLeast);
}
