/**
 * In a session type (a choreography's outline in text), a step can be a bare label, `Ask`, or have
 * a "long form" that also names its roles, event or quorum: `Ask{app → server}(Question)`. This
 * file checks that the step's implementation has the same ones.
 */
import { eventName } from "../model/code.ts";
import { isEventStep, ownerOf } from "../model/global.ts";
import type { Collect, Distribute, GlobalStep } from "../model/global.ts";
import type { SessionAbort, SessionStep } from "../session/tree.ts";
import type { DiagnosticCode } from "./diagnostics.ts";
import type { Fault } from "./problem.ts";

export const longFormRules = Object.freeze({
  AURA1008: {
    rule: "order",
    title: "A step uses the roles named in the long form.",
    explanation:
      "'Ask{app → server}', 'Commit{p ∈ member}' and 'Audit{chair: clerk}' fix the author, " +
      "receiver or role mapping. Make by, at, to and roles match, or use the short form.",
  },
  AURA1009: {
    rule: "order",
    title: "A step uses the event named in the long form.",
    explanation:
      "'Commit{p ∈ member}(Event)' fixes the event. Use the same event in the step, or use " +
      "the short form.",
  },
  AURA1019: {
    rule: "order",
    title: "A step uses the quorum named in the long form.",
    explanation:
      "'Vote{all p ∈ voter}' requires atLeast: \"all\", and 'Bid{any p ∈ bidder}' requires " +
      "atLeast: 1. Make them match, or remove the quantifier.",
  },
  AURA1703: {
    rule: "C6",
    title: "A quorum of one is declared with 'any'.",
    explanation:
      "With atLeast: 1, each device continues with whichever member it hears first. If that " +
      "is intended, write 'Bid{any p ∈ bidder}'. For votes or shares it is usually a mistake, " +
      'even with combines. Use "all", 2 or more, or a numeric parameter.',
  },
} as const);

export function longFormFaults<Code>(
  step: GlobalStep<Code>,
  item: SessionStep | SessionAbort,
): readonly Fault<Code>[] {
  const { label } = item;
  const roles = mismatchFaults<Code>(
    "AURA1008",
    "role",
    item.role,
    "each" in step ? step.each : ownerOf(step),
    label,
  );
  if (item.kind === "abort") return roles;
  const event = isEventStep(step) ? eventName(step.event) : undefined;
  return [
    ...roles,
    ...mismatchFaults<Code>("AURA1008", "receiver", item.to, receiverOf(step), label),
    ...playerFaults(step, item),
    ...mismatchFaults<Code>("AURA1009", "event", item.event, event, label),
    ...quorumFaults(step, item),
  ];
}

/** Returns the role that a `send` or `distribute` addresses, or `undefined` for any other step. */
function receiverOf<Code>(step: GlobalStep<Code>): string | undefined {
  return step.verb === "send" || step.verb === "distribute" ? step.to : undefined;
}

/** Checks a call's role mapping against the one in the long form, as in `Audit{chair: clerk}`. */
function playerFaults<Code>(step: GlobalStep<Code>, item: SessionStep): readonly Fault<Code>[] {
  const isCall = step.verb === "call" || step.verb === "acquire" || step.verb === "release";
  const roles = new Map(isCall ? Object.entries(step.roles) : []);
  return Object.entries(item.roles ?? {}).flatMap(([played, by]) =>
    mismatchFaults<Code>(
      "AURA1008",
      `role mapped to '${played}'`,
      by,
      roles.get(played),
      item.label,
    ),
  );
}

/** Checks a step's `atLeast` against the long form's `all` or `any`. */
function quorumFaults<Code>(
  step: GlobalStep<Code>,
  { quorum, label }: SessionStep,
): readonly Fault<Code>[] {
  // A step with the wrong verb is reported elsewhere.
  if (step.verb !== "collect" && step.verb !== "distribute" && !("each" in step)) return [];
  if (quorum === undefined && step.atLeast === 1 && step.verb !== "call")
    return [implicitAnyFault(step)];
  const wanted = quorum === "any" ? 1 : quorum;
  if (wanted === undefined || wanted === step.atLeast) return [];
  const says = quorum === "any" ? "any one" : "all";
  const written = JSON.stringify(step.atLeast);
  return [
    {
      code: "AURA1019",
      what: `the session waits for ${says} in '${label}', but the step has atLeast: ${written}`,
      todo:
        quorum === "any"
          ? "Leave 'any' out of the session, or write atLeast: 1, which lets any one member decide alone"
          : `Write atLeast: "all", or leave 'all' out of the session`,
    },
  ];
}

/**
 * Returns the error for `atLeast: 1` without `any` in the session type. Continuing with whichever
 * member is fastest must be explicit.
 */
function implicitAnyFault<Code>({ label, by }: Collect<Code> | Distribute<Code>): Fault<Code> {
  return {
    code: "AURA1703",
    what: `atLeast is 1, so '${label}' continues with the first member of '${by}' to answer`,
    todo: `Set atLeast to "all", 2 or more, or a parameter's name. If any one member may decide alone, write '${label}{any p ∈ ${by}}' in the session`,
  };
}

/**
 * Returns an error if the session type gives a value (`inSession`) for `property`, and the step has
 * another (`inStep`).
 */
function mismatchFaults<Code>(
  code: DiagnosticCode,
  property: string,
  inSession: string | undefined,
  inStep: string | undefined,
  label: string,
): readonly Fault<Code>[] {
  if (inSession === undefined || inSession === inStep) return [];
  const what =
    inStep === undefined
      ? `the session names the ${property} '${inSession}' for '${label}', but the step has none`
      : `the session names the ${property} '${inSession}' for '${label}', but the step has '${inStep}'`;
  return [
    { code, what, todo: `Name the same ${property} in both, or leave it out of the session` },
  ];
}
