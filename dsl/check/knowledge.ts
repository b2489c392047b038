/**
 * The rules of data flow: a step that a `check`, `pins`, `combines` or `returns` names must be
 * available there, to the roles that need it.
 *
 * Most rules concern a `collect`, in which each member of a family (a role with many devices) sends
 * a message. If receivers wait for only M of the N members, they may hold different subsets. Such a
 * value is a *View*: it can differ between devices, so it cannot be the session's result. There are
 * two ways to get from it to a value on which all agree. A broadcast with `pins` fixes the subset
 * for everyone. A local step with `combines` asserts that every subset gives the same value.
 *
 * A `check` step tests, without waiting, whether the event of another step has arrived.
 */
import { sameCode } from "../model/code.ts";
import { allSteps, canBeMissing, isEventStep, receiversOf } from "../model/global.ts";
import type { Broadcast, Check, GlobalStep, GlobalType, Local, Steps } from "../model/global.ts";
import { isRace } from "../model/races.ts";
import { knowledgeIn, knownTo } from "../model/knowledge.ts";
import type { KnownFacts } from "../model/knowledge.ts";
import { everyone } from "../model/role.ts";
import { problemAt } from "./problem.ts";
import type { Fault, Problem } from "./problem.ts";

export const knowledgeRules = Object.freeze({
  AURA1201: {
    rule: "knowledge",
    title: "The result is known to everyone.",
    explanation:
      "With returns(label), all devices return the value, so it cannot be one that only some " +
      "roles know. returns({ role: label }) gives it to that role alone. Broadcast it only if " +
      "it may be public: every device, and every reader of a receipt, then learns it.",
  },
  AURA1202: {
    rule: "C8",
    title: "The result is the same on all devices.",
    explanation:
      "A View can differ between devices. M-of-N collects, optional steps, per-receiver " +
      "payloads, values computed by each family member and a call's private results are Views. " +
      "returns({ role: label }) lets each device keep its own, and they are not compared. " +
      "For one result from a collect, " +
      "use combines if every quorum gives the same value, or collect from all, or let one role " +
      "fix the contributions with pins, which lets it leave some out. Quorum intersection is " +
      "not checked: choose more than half to tolerate crashes, or more than two thirds for " +
      "Byzantine devices.",
  },
  AURA1203: {
    rule: "C8",
    title: "The combines option names an earlier M-of-N collect.",
    explanation:
      "combines asserts that every quorum gives the same value, as in Lagrange interpolation, " +
      "so a step at everyone may read it. The collect must precede the step on every path. Every " +
      "role reads a collect: for a private value, use a sealed distribute and a step at its " +
      "receiver, which needs no combines. " +
      "With unblinds: true the action also receives self, device and entropy, to remove a " +
      "blinding that cancels out.",
  },
  AURA1204: {
    rule: "knowledge",
    title: "A check names a step that writes an event.",
    explanation:
      "of must name a broadcast, send, collect or distribute of this choreography. A local " +
      "step, wait or call writes no event under its label.",
  },
  AURA1205: {
    rule: "knowledge",
    title: "A role checks only events addressed to it.",
    explanation:
      "A send or distribute is for its receivers, and may be sealed. Check at a receiver, or " +
      "broadcast the event, which reveals it to every role.",
  },
  AURA1206: {
    rule: "knowledge",
    title: "The result exists in every branch.",
    explanation:
      "A value from one branch is missing when another is taken. Return a value from before " +
      "the choice or after it, or one that everyone knows in every branch. A private result, " +
      "returns({ role: label }), may be missing, and is then undefined.",
  },
  AURA1207: {
    rule: "C8",
    title: "A pin names an earlier M-of-N collect known to everyone.",
    explanation:
      "Devices can hold different subsets of a collect. With pins, one role fixes the subset " +
      "for all. The collect must precede the pin on every path. An Agreed value needs no pin.",
  },
  AURA1208: {
    rule: "knowledge",
    title: "A private result is a value that its role knows.",
    explanation:
      "returns({ role: label }) names at least one role, and for each a value that the role " +
      "computes, receives or sends to a single device. A role that is not named gets undefined.",
  },
  AURA1702: {
    rule: "C5b",
    title: "A check names an event that can already exist.",
    explanation:
      "The event is written later or in another branch, so the check would never find it. " +
      "Name a step that is earlier on some path, in a previous iteration, or in another " +
      "parallel block.",
  },
} as const);

/**
 * Checks the data-flow rules for the steps in `judged`, which are those that match the session
 * type. If all top-level steps match (`complete`), it also checks the result.
 */
export function checkKnowledge<Code>(
  global: GlobalType<Code>,
  judged: ReadonlySet<GlobalStep<Code>>,
  complete: boolean,
): readonly Problem<Code>[] {
  const { before, written, atEnd } = knowledgeIn(global);
  const problems = [...judged].flatMap((step) => {
    const faults = stepFaults(step, before.get(step) ?? new Map(), written.get(step), global);
    return faults.map((fault) => problemAt(step, fault));
  });
  if (!complete) return problems;
  const end = [...resultFaults(global, atEnd), ...privateResultFaults(global, atEnd)];
  return [...problems, ...end.map((fault) => problemAt<Code>("end", fault))];
}

function stepFaults<Code>(
  step: GlobalStep<Code>,
  known: KnownFacts,
  written: ReadonlySet<string> | undefined,
  global: GlobalType<Code>,
): readonly Fault<Code>[] {
  switch (step.verb) {
    case "broadcast":
      return pinFaults(step, known, global);
    case "local":
      return combinesFaults<Code>(step, known, global);
    case "check":
      return checkFaults(step, written, global);
    default:
      return [];
  }
}

/**
 * Checks that a pin, a broadcast that fixes which contributions count, names an earlier M-of-N
 * collect that every role has on every path.
 */
function pinFaults<Code>(
  { pins }: Broadcast<Code>,
  known: KnownFacts,
  { roles, steps }: GlobalType<Code>,
): readonly Fault<Code>[] {
  if (pins === undefined) return [];
  const fact = known.get(pins);
  const isPinnable = fact?.collected === true && fact.view && !fact.optional;
  if (isPinnable && Object.keys(roles).every((role) => fact.audience.includes(role))) {
    return fact.inBranch ? differingCollectFaults(pins, steps) : [];
  }
  const what = `'${pins}' is not an M-of-N collect that everyone knows here`;
  const todo = addressedAdvice(pins, "pins", steps) ?? "Name one that comes before the pin";
  return [{ code: "AURA1207", what, todo }];
}

/** Returns the advice for an `option` that names a `distribute`, which may be sealed. */
function addressedAdvice<Code>(
  label: string,
  option: string,
  steps: Steps<Code>,
): string | undefined {
  const source = allSteps(steps).find((step) => step.label === label);
  if (source?.verb !== "distribute") return undefined;
  return `Leave ${option} out, and read '${label}' in a step at '${source.to}'. A collect in its place would reveal the contributions, and any value computed from them, to every role`;
}

/**
 * Checks that all branches collect `label` with the same options. A pin after the choice is
 * validated with one quorum and one `accept`, whichever branch was taken.
 */
function differingCollectFaults<Code>(label: string, steps: Steps<Code>): readonly Fault<Code>[] {
  const also = allSteps(steps).flatMap((step) =>
    step.verb === "collect" && step.label === label ? [step] : [],
  );
  const option = (["atLeast", "onTimeout", "accept"] as const).find((name) =>
    also.some((each) => !sameCode(each[name], also[0]?.[name])),
  );
  if (option === undefined) return [];
  const what = `the branches collect '${label}' with a different ${option}`;
  return [
    { code: "AURA1207", what, todo: "Give the collect the same options in every branch", also },
  ];
}

/**
 * Checks a `check` step: it must name a message that can already exist (one in `written`), and that
 * its role sends or receives.
 */
function checkFaults<Code>(
  step: Check,
  written: ReadonlySet<string> | undefined,
  { steps, roles }: GlobalType<Code>,
): readonly Fault<Code>[] {
  const source = allSteps(steps).find((each) => isEventStep(each) && each.label === step.of);
  if (source === undefined || !isEventStep(source)) {
    const what = `'${step.of}' is not a step with an event`;
    const todo = "Name a broadcast, send, collect or distribute that comes before";
    return [{ code: "AURA1204", what, todo }];
  }
  const also = [source];
  if (written?.has(step.of) !== true) {
    const what = `the event of '${step.of}' can never be on the ledger here`;
    return [
      {
        code: "AURA1702",
        what,
        todo: "Check a step that can happen earlier, or move the check after it",
        also,
      },
    ];
  }
  const hasEvent =
    source.by === step.at || receiversOf(source, Object.keys(roles)).includes(step.at);
  if (hasEvent) return [];
  const what = `'${step.at}' checks '${step.of}', which is not addressed to it`;
  const todo = `Put the check at a receiver of '${step.of}', or broadcast it, which reveals it to every role`;
  return [{ code: "AURA1205", what, todo, role: step.at, also }];
}

/**
 * Checks a `local` step's `combines`, which lets a step at `everyone` read a collect although
 * devices may hold different quorums of it. The collect must be required, and precede the step on
 * every path.
 */
function combinesFaults<Code>(
  { at, combines, unblinds }: Local<Code>,
  known: KnownFacts,
  { roles, steps }: GlobalType<Code>,
): readonly Fault<Code>[] {
  if (combines === undefined) {
    if (unblinds === undefined) return [];
    const what = "unblinds requires combines";
    return [{ code: "AURA1203", what, todo: "Name the collect in combines, or remove unblinds" }];
  }
  const options = unblinds === undefined ? "combines" : "combines and unblinds";
  if (at !== everyone) {
    if (!Object.hasOwn(roles, at)) return [];
    const what = `'${at}' uses combines on '${combines}', which is only for steps at everyone`;
    const share =
      known.get(combines)?.collected === true
        ? ", or write at: everyone if every role may learn the step's value"
        : "";
    return [{ code: "AURA1203", what, todo: `Leave ${options} out${share}` }];
  }
  const fact = known.get(combines);
  if (fact?.collected !== true || fact.optional) {
    const what = `'${combines}' is not a collect that comes before this step`;
    const todo =
      addressedAdvice(combines, options, steps) ??
      "Name a collect whose every quorum gives the same value";
    return [{ code: "AURA1203", what, todo }];
  }
  const also = allSteps(steps).filter((each) => each.label === combines && canBeMissing(each));
  if (also.length === 0) return [];
  const what = `'${combines}' can end without its quorum, and then there is nothing to combine`;
  return [{ code: "AURA1203", what, todo: "Remove onTimeout from the collect", also }];
}

/**
 * Checks that the value in `returns` is the same on all devices, known to every role, and defined
 * on every path.
 */
function resultFaults<Code>(
  { result, roles, steps }: GlobalType<Code>,
  known: KnownFacts,
): readonly Fault<Code>[] {
  if (result === undefined) return [];
  const fact = known.get(result);
  const named = allSteps(steps).filter(({ label }) => label === result);
  const audience = Object.keys(roles).filter((role) => fact?.audience.includes(role) === true);
  if (fact?.view === true && audience.length > 0) {
    const what = `the result '${result}' is a View, which can differ between devices`;
    const keep = `${keepAdvice(result, audience, named)}. Devices do not compare such results`;
    const pinning = "whose sender can leave contributions out";
    const isCollect = !fact.optional && named.every((step) => step.verb === "collect");
    const todo = !isCollect
      ? `Let ${keep}`
      : named.some(canBeMissing)
        ? `Return a broadcast with pins: "${result}", ${pinning}. Or let ${keep}`
        : `Return a step at everyone with combines, if every quorum gives the same value. Otherwise return a broadcast with pins, ${pinning}`;
    return [{ code: "AURA1202", what, todo }];
  }
  if (fact === undefined || audience.length < Object.keys(roles).length) {
    const what = `the result '${result}' is not known to everyone`;
    const todo =
      audience.length > 0
        ? `Let ${keepAdvice(result, audience, named)}`
        : "Return a step whose value everyone knows";
    return [{ code: "AURA1201", what, todo }];
  }
  if (!fact.optional) return [];
  const isRaced = allSteps(allSteps(steps).filter(isRace)).some(({ label }) => label === result);
  const what = `the result '${result}' ${isRaced ? "is undefined if its block loses" : "exists in only some branches"}`;
  const todo = `Return a step from before or after the ${isRaced ? "race" : "choice"}`;
  return [{ code: "AURA1206", what, todo }];
}

/** Advises private results. They hide nothing that a message has already put on the ledger. */
function keepAdvice<Code>(label: string, roles: readonly string[], named: Steps<Code>): string {
  const results = roles.map((role) => `${role}: "${label}"`).join(", ");
  const isReadable = named.some((step) => "to" in step && step.sealed === undefined);
  const seal = isReadable ? ". Without sealed: true, every participant can read the message" : "";
  return `each role keep its own with returns({ ${results} })${seal}`;
}

/** Checks that each role in `returns({ … })` is declared, and knows its value. */
function privateResultFaults<Code>(
  { name, results, roles }: GlobalType<Code>,
  known: KnownFacts,
): readonly Fault<Code>[] {
  if (results === undefined) return [];
  if (Object.keys(results).length === 0) {
    const todo = 'Write returns({ role: "Label" }), or returns("nothing")';
    return [{ code: "AURA1208", what: "returns names no role", todo }];
  }
  return Object.entries(results).flatMap(([role, label]): readonly Fault<Code>[] => {
    if (!Object.hasOwn(roles, role)) {
      const todo = `Name one of: ${Object.keys(roles).join(", ")}`;
      return [{ code: "AURA1104", what: `'${role}' is not a role of ${name}`, todo, role }];
    }
    const labels = knownTo([role], known);
    if (labels.includes(label)) return [];
    const leave = `'${role}' out, so that it has no result`;
    const todo =
      labels.length > 0
        ? `Name one of its values (${labels.join(", ")}), or leave ${leave}`
        : `Leave ${leave}`;
    return [
      { code: "AURA1208", what: `'${role}' does not know its result '${label}'`, todo, role },
    ];
  });
}
