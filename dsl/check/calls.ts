/**
 * The rules of calls (C16): every role of the callee is mapped to a suitable role of the caller,
 * the caller declares the callee's keys, and calls are not recursive.
 */
import { calleesIn, roleKind } from "../model/global.ts";
import type { Acquire, Call, Release, RolesOf } from "../model/global.ts";
import { stepsWithin } from "../model/nested-steps.ts";
import { callOptionFaults, callOptionRules } from "./call-options.ts";
import { mayBeOptional } from "./commits.ts";
import { keysOption } from "./keys.ts";
import { nearest } from "./problem.ts";
import type { Fault } from "./problem.ts";

export const callRules = Object.freeze({
  AURA1501: {
    rule: "C16",
    title: "A call maps every role of the callee.",
    explanation: "The callee needs all of its roles. Add the missing one to roles.",
  },
  AURA1502: {
    rule: "C16",
    title: "A call maps only roles that the callee has.",
    explanation:
      "The keys of roles are the callee's roles, and the values are the caller's. Correct the " +
      "key.",
  },
  AURA1503: {
    rule: "C16",
    title: "A callee's single role is played by a single device.",
    explanation:
      "Pass a role declared with one, or use each. A family of the callee can be played by either kind of " +
      "role.",
  },
  AURA1504: {
    rule: "C16",
    title: "A role plays at most one role of the callee.",
    explanation:
      "Otherwise it would wait for itself. Pass different roles, or give the callee fewer.",
  },
  AURA1505: {
    rule: "C16",
    title: "A choreography does not call itself.",
    explanation:
      "Direct or indirect recursive calls would nest without a bound. Use rec with atMost.",
  },
  ...callOptionRules,
  AURA1522: {
    rule: "C16",
    title: "A caller declares the keys of its callees.",
    explanation:
      "A session pins the sharing of each key when it opens, and its calls use the same one. Add the " +
      "callee's keys to the caller's header.",
  },
} as const);

type Nested<Code> = Call<Code> | Acquire<Code> | Release<Code>;

export function callFaults<Code>(step: Nested<Code>, global: RolesOf): readonly Fault<Code>[] {
  return [
    ...missingRoles(step),
    ...Object.entries(step.roles).flatMap(([theirs, ours]) =>
      mappingFaults(step, theirs, ours, global),
    ),
    ...duplicatePlayerFaults(step),
    ...cycleFaults(step, global),
    ...missingKeys(step, global),
    ...(step.verb === "call" ? callOptionFaults(step, global) : []),
  ];
}

function missingRoles<Code>({ callee, roles }: Nested<Code>): readonly Fault<Code>[] {
  return Object.keys(callee.roles)
    .filter((role) => !Object.hasOwn(roles, role))
    .map((role) => ({
      code: "AURA1501",
      what: `the role '${role}' of ${callee.name} is not mapped`,
      todo: `Add ${role}: "…" to roles, with the role here that plays it`,
    }));
}

function missingKeys<Code>(
  { callee }: Nested<Code>,
  { keys = [] }: RolesOf,
): readonly Fault<Code>[] {
  const missing = (callee.keys ?? []).filter((key) => !keys.includes(key));
  if (missing.length === 0) return [];
  const names = missing.map((key) => `'${key}'`).join(", ");
  const what = `${callee.name} uses the ${missing.length === 1 ? "key" : "keys"} ${names}, which this header does not declare`;
  return [
    { code: "AURA1522", what, todo: `Write ${keysOption([...keys, ...missing])} in the header` },
  ];
}

/**
 * Checks one entry of a call's role mapping: the callee's role `theirs` and the caller's role
 * `ours` must exist, and be of compatible kinds.
 */
function mappingFaults<Code>(
  step: Nested<Code>,
  theirs: string,
  ours: string,
  global: RolesOf,
): readonly Fault<Code>[] {
  const { callee } = step;
  const needed = roleKind(theirs, callee);
  if (needed === undefined) {
    const names = Object.keys(callee.roles);
    const meant = nearest(theirs, names);
    const what = `${callee.name} has no role '${theirs}'`;
    const todo =
      meant === undefined
        ? `Remove it from roles, or name one of: ${names.join(", ")}`
        : `Write '${meant}'`;
    return [{ code: "AURA1502", what, todo }];
  }
  const kind = roleKind(ours, global);
  if (kind === undefined) {
    const what = `'${ours}' is not a role of ${global.name}`;
    const todo = `Name one of: ${Object.keys(global.roles).join(", ")}`;
    return [{ code: "AURA1104", what, todo, role: ours }];
  }
  // A single device can play a family, as its only member. A family can play a single-device role
  // only with `each`.
  if (needed === "many" || kind === "one" || ("each" in step && step.each === ours)) return [];
  const what = `'${theirs}' of ${callee.name} is a single-device role, but '${ours}' is a family`;
  const each = `, or add each: "${ours}", atLeast and within for a session with each member`;
  const todo = `Pass a single-device role${canTakeEach(step) ? each : ""}`;
  return [{ code: "AURA1503", what, todo, role: ours }];
}

/** Returns whether `each` could be added to the step without breaking AURA1412 or AURA1520. */
function canTakeEach(step: Nested<unknown>): boolean {
  if ("each" in step || Object.keys(step.roles).length === 1) return false;
  return mayBeOptional(step) && !stepsWithin([step]).some((inner) => "lock" in inner);
}

function duplicatePlayerFaults<Code>({ roles, callee }: Nested<Code>): readonly Fault<Code>[] {
  const passed = Object.entries(roles);
  return passed.flatMap(([theirs, ours], index) => {
    const [first] = passed.find(([, role], i) => i < index && role === ours) ?? [];
    if (first === undefined) return [];
    const what = `'${ours}' plays both '${first}' and '${theirs}' of ${callee.name}`;
    const todo = "Map a different role to each";
    return [{ code: "AURA1504" as const, what, todo, role: ours }];
  });
}

function cycleFaults<Code>({ callee }: Nested<Code>, global: RolesOf): readonly Fault<Code>[] {
  const direct = callee.name === global.name;
  if (!direct && calleesIn(callee.steps).every(({ name }) => name !== global.name)) return [];
  const what = direct
    ? `${global.name} calls itself`
    : `${global.name} calls ${callee.name}, which calls ${global.name}`;
  const todo = "Use a rec loop with atMost instead";
  return [{ code: "AURA1505", what, todo }];
}
