/**
 * Projects a simple step, which has no nested steps, onto one role: a sender gets a write
 * instruction, a receiver gets a wait, and any other role gets nothing. `local.ts` documents the
 * instructions' fields.
 */
import { dateName, isDated } from "../model/dates.ts";
import { ProtocolError } from "../errors/errors.ts";
import { allSteps, isEventStep } from "../model/global.ts";
import type {
  Acquire,
  Again,
  Broadcast,
  Call,
  Check,
  Choice,
  GlobalStep,
  GlobalType,
  Parallel,
  Rec,
  Release,
  Send,
} from "../model/global.ts";
import { present } from "../support/defined-fields.ts";
import { everyone } from "../model/role.ts";
import { agreedAt, commonAt } from "./given.ts";
import type { Given } from "./given.ts";
import type { ProjectedBody, ProjectedCall } from "./local.ts";
import type { Env } from "./unfold.ts";

/** A step that has no nested steps and is neither a jump nor an abort. */
type PlainStep<Code> = Exclude<
  GlobalStep<Code>,
  Choice<Code> | Rec<Code> | Again | Parallel<Code> | { readonly verb: "abort" }
>;

/** Returns the instructions of `env.role` for `step`, which are empty if the role takes no part. */
export function projectStep<Code>(step: PlainStep<Code>, env: Env<Code>): ProjectedBody<Code> {
  const timing = {
    ...(isDated(step) && { until: dateName(step, env.global.steps) }),
    ...("interrupts" in step && { interrupts: true as const }),
  };
  return instructionsFor(step, env).map((node) => ({ ...node, ...timing }));
}

function instructionsFor<Code>(step: PlainStep<Code>, env: Env<Code>): ProjectedBody<Code> {
  const { role, global } = env;
  switch (step.verb) {
    case "broadcast":
      return projectBroadcast(step, env);
    case "send":
      return projectSend(step, env);
    case "collect": {
      const { label, by: from, event, atLeast, within, payload } = step;
      const wait = { instruction: "AwaitThreshold", label, from, event, atLeast, within } as const;
      const quorumWait = { ...wait, ...waitOptions(step, commonAt(step, env)) };
      if (role === from)
        return [
          { instruction: "WriteToLedger", label, event, payload, ...effectFields(step) },
          quorumWait,
        ];
      return [quorumWait];
    }
    case "distribute": {
      const { label, by: from, to, event, atLeast, within, payload, sealed } = step;
      const write = {
        instruction: "WriteToLedger",
        label,
        event,
        payload,
        ...effectFields(step),
      } as const;
      const wait = { instruction: "AwaitThreshold", label, from, event, atLeast, within } as const;
      // The receivers may continue without this sender's event, so the sender needs the deadline
      // too.
      const canBeLeftOut = atLeast !== "all" || step.onTimeout !== undefined;
      const deadlineFields = canBeLeftOut ? ({ within, onTimeout: "absent" } as const) : {};
      const given = { ...write, ...(sealed && { sealedTo: to }), toEach: to, ...deadlineFields };
      const receive = {
        ...wait,
        ...(sealed && { sealed }),
        addressed: true,
        ...waitOptions(step),
      } as const;
      return [...(role === from ? [given] : []), ...(role === to ? [receive] : [])];
    }
    case "local": {
      const { label, at, action, schema, combines, unblinds } = step;
      const compute = { instruction: "Compute", label, action, ...effectFields(step) } as const;
      if (at !== everyone) return role === at ? [{ ...compute, ...present({ schema }) }] : [];
      return [{ ...compute, ...agreedAt(step, env), ...present({ combines, unblinds }) }];
    }
    case "wait": {
      const { label, at, epochs, vetoedBy, atLeast = 1 } = step;
      if (role !== at && at !== everyone) return [];
      const veto = vetoedBy === undefined ? {} : { vetoedBy, atLeast };
      return [{ instruction: "WaitEpochs", label, epochs, ...veto }];
    }
    case "check":
      return role === step.at || step.at === everyone ? [projectCheck(step, global)] : [];
    case "call":
      return projectCall(step, env).map((node) => ({ ...node, ...callOptions(step, role) }));
    // Taking or releasing a lock calls a built-in choreography.
    case "acquire":
    case "release":
      return projectCall(step, env);
  }
}

function projectBroadcast<Code>(step: Broadcast<Code>, env: Env<Code>): ProjectedBody<Code> {
  const { label, by: from, event, within, payload, only } = step;
  const pins = present({ pins: step.pins });
  const selection = memberSelection(step, env);
  const failover = present({ failover: step.failover });
  const wait = { within, ...selection, ...waitOptions(step, commonAt(step, env)), ...failover };
  if (env.role !== from)
    return [{ instruction: "AwaitEvent", label, from, event, ...pins, ...wait }];
  const write = {
    instruction: "WriteToLedger",
    label,
    event,
    payload,
    ...effectFields(step),
    ...present({ commits: step.commits }),
    ...pins,
  } as const;
  // With `only`, the members that are not selected wait for the sender at this same instruction.
  return [{ ...write, ...(only === undefined ? sendDeadline(step) : wait) }];
}

interface EffectOptions<Code> {
  readonly once?: true;
  readonly undo?: Code;
  readonly retry?: Code;
}

/**
 * Returns the fields of a step that govern its side effects: `once`, `undo` and `retry`. An `undo`
 * implies `once`.
 */
function effectFields<Code>({ once, undo, retry }: EffectOptions<Code>): EffectOptions<Code> {
  return {
    ...(undo === undefined ? present({ once }) : { once: true, undo }),
    ...(retry !== undefined && { retry }),
  };
}

/** Returns the fields that give the sender of an optional step its deadline. */
function sendDeadline<Code>({ within, onTimeout }: Broadcast<Code> | Send<Code>) {
  return onTimeout === undefined ? {} : { within, onTimeout };
}

function projectSend<Code>(step: Send<Code>, env: Env<Code>): ProjectedBody<Code> {
  const { label, by: from, to, sealed, event, within, payload } = step;
  const each = env.global.roles[to] === "many";
  const receiverFields = { ...(sealed && { sealed }), ...(each && ({ addressed: true } as const)) };
  if (env.role === from) {
    const write = {
      instruction: "WriteToLedger",
      label,
      event,
      payload,
      ...effectFields(step),
      ...present({ commits: step.commits }),
    } as const;
    const addressFields = { ...(sealed && { sealedTo: to }), ...(each && { toEach: to }) };
    const deadlineFields = step.only === undefined ? sendDeadline(step) : {};
    // If a family sends to itself, the receiving members wait at the write instruction.
    const wait = from === to ? { within, ...receiverFields, ...waitOptions(step) } : deadlineFields;
    return [{ ...write, ...memberSelection(step, env), ...addressFields, ...wait }];
  }
  if (env.role !== to) return [];
  const wait = { instruction: "AwaitEvent", label, from, event, within } as const;
  return [{ ...wait, ...memberSelection(step, env), ...receiverFields, ...waitOptions(step) }];
}

/**
 * Returns the functions that select the sending and receiving members, with the labels of the
 * agreed values that they read.
 */
function memberSelection<Code>(step: Broadcast<Code> | Send<Code>, env: Env<Code>) {
  const { only } = step;
  const toOnly = step.verb === "send" ? step.toOnly : undefined;
  if (only === undefined && toOnly === undefined) return {};
  return {
    ...(only === undefined ? {} : { only }),
    ...(toOnly === undefined ? {} : { toOnly }),
    agreed: agreedAt(step, env).given,
  };
}

interface WaitOptions<Code> {
  readonly onTimeout?: "absent";
  readonly accept?: Code;
}

/**
 * Returns the fields `onTimeout` and `accept` of a wait.
 * @param given the labels of the values that `accept` receives, if several roles run it
 */
function waitOptions<Code>(
  { onTimeout, accept }: WaitOptions<Code>,
  given?: Given,
): WaitOptions<Code> & Partial<Given> {
  return { ...present({ onTimeout, accept }), ...(accept !== undefined && given) };
}

function projectCheck<Code>({ label, of }: Check, global: GlobalType<Code>) {
  const checkedStep = allSteps(global.steps).find((step) => step.label === of && isEventStep(step));
  switch (checkedStep?.verb) {
    case "broadcast":
    case "send": {
      const { by: from, event } = checkedStep;
      const pins = present({
        pins: checkedStep.verb === "broadcast" ? checkedStep.pins : undefined,
      });
      return { instruction: "CheckForEvent", label, of, from, event, ...pins } as const;
    }
    case "collect":
    case "distribute": {
      const { by: from, event } = checkedStep;
      return { instruction: "CheckForEvent", label, of, from, event, collected: true } as const;
    }
    default:
      throw new ProtocolError({
        code: "NotProjectable",
        what: `the check '${label}' names '${of}', which writes no event`,
        todo: "Name an earlier broadcast, send, collect or distribute",
        where: { protocol: global.name, step: label },
      });
  }
}

/**
 * Returns the fields that a call's options add for `role`: its `inputs`, the handling of an abort
 * and, with `each`, the quorum of sessions to wait for.
 */
function callOptions<Code>(step: Call<Code>, role: string): Partial<ProjectedCall<Code>> {
  const { onAbort, each, atLeast, within, onTimeout, inputs = {} } = step;
  const [own] = Object.entries(inputs).flatMap(([name, code]) => (name === role ? [code] : []));
  const options = { ...present({ onAbort, each }), ...(own === undefined ? {} : { inputs: own }) };
  // With `each`, a family member continues whether or not its own session of the callee completes.
  if (each === role) return { ...options, onAbort: "absent" };
  if (atLeast === undefined || within === undefined) return options;
  return { ...options, atLeast, within, ...present({ onTimeout }) };
}

function projectCall<Code>(
  step: Call<Code> | Acquire<Code> | Release<Code>,
  env: Env<Code>,
): readonly ProjectedCall<Code>[] {
  const { label, choreography, callee, roles, params } = step;
  const as = Object.keys(roles).find((name) => roles[name] === env.role);
  if (as === undefined) return [];
  const families = Object.keys(callee.roles).filter((name) => callee.roles[name] === "many");
  return [
    {
      instruction: "RunSubProtocol",
      label,
      choreography,
      as,
      roles,
      params,
      ...agreedAt(step, env),
      ...(families.length === 0 ? {} : { families }),
    },
  ];
}
