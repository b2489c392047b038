/**
 * The rules of roles: names are valid, and each step names declared roles of the right kind (`one`
 * or `many`).
 */
import { roleKind } from "../model/global.ts";
import type { Broadcast, Distribute, GlobalStep, RolesOf, Send } from "../model/global.ts";
import { everyone } from "../model/role.ts";
import { callFaults } from "./calls.ts";
import type { Fault } from "./problem.ts";

export const roleRules = Object.freeze({
  AURA1101: {
    rule: "roles",
    title: "A choreography has at least one role.",
    explanation: "Declare the roles in the header: roles: { buyer: one, voter: many }.",
  },
  AURA1102: {
    rule: "roles",
    title: "No role is named 'everyone'.",
    explanation: "That name is reserved for all roles together. Rename the role.",
  },
  AURA1103: {
    rule: "roles",
    title: "Roles have camelCase names.",
    explanation:
      "Role names become file and property names, and their first letter distinguishes them " +
      "from labels. Start with a lower-case letter, and use only letters and digits.",
  },
  AURA1104: {
    rule: "roles",
    title: "Every role that a step names is declared.",
    explanation: "Correct the name, or add the role to the header.",
  },
  AURA1105: {
    rule: "roles",
    title: "A step's role is of the required kind: one or many.",
    explanation:
      "broadcast, send, choice and abort need a single device, declared with one. collect and " +
      "distribute need a family, declared with many. In a family, only selects the member that " +
      "sends or decides, and toOnly the member that receives.",
  },
  AURA1106: {
    rule: "roles",
    title: "A role does not send to itself.",
    explanation:
      "The sender already has the value, and would wait for its own event. Name another role, " +
      "or use a local step. One member of a family can send to the others.",
  },
} as const);

/** Checks that the choreography declares at least one role, and that each has a valid name. */
export function headerFaults<Code>({ roles }: RolesOf): readonly Fault<Code>[] {
  const names = Object.keys(roles);
  if (names.length === 0) {
    const what = "the choreography has no roles";
    return [{ code: "AURA1101", what, todo: "Declare at least one" }];
  }
  const todo = "Rename the role";
  return names.flatMap((role): readonly Fault<Code>[] => {
    if (role === everyone) {
      return [{ code: "AURA1102", what: `'${everyone}' cannot be a role's name`, todo, role }];
    }
    if (/^[a-z][A-Za-z0-9]*$/.test(role)) return [];
    return [{ code: "AURA1103", what: `the role '${role}' is not a camelCase name`, todo, role }];
  });
}

/** Checks the roles that one step names. Its nested steps are checked separately. */
export function roleFaults<Code>(step: GlobalStep<Code>, global: RolesOf): readonly Fault<Code>[] {
  switch (step.verb) {
    case "broadcast":
      return [...senderFaults<Code>(step, global), ...failoverFault(step)];
    case "send":
      return sendFaults(step, global);
    case "collect":
      return roleFault(step.by, "many", global);
    case "distribute":
      return distributeFaults(step, global);
    case "local":
      return atFaults(step.at, global);
    case "wait": {
      const { at, vetoedBy } = step;
      const veto = vetoedBy === undefined ? [] : roleFault<Code>(vetoedBy, "many", global);
      return [...atFaults<Code>(at, global), ...veto];
    }
    case "check":
      return roleFault(step.at, "any", global);
    case "choice":
      if (step.by !== everyone) return senderFaults(step, global);
      return step.only === undefined ? [] : [{ code: "AURA1105", ...onlyOfEveryone }];
    case "rec":
    case "again":
      return [];
    case "parallel":
      return step.first === undefined ? [] : roleFault(step.first, "one", global);
    case "call":
    case "acquire":
    case "release":
      return callFaults(step, global);
    case "abort":
      return roleFault(step.by, "one", global);
  }
}

/** Checks that `by` is a single-device role, or a family with `only` to select one member. */
function senderFaults<Code>(
  { by, only }: { readonly by: string; readonly only?: Code },
  global: RolesOf,
): readonly Fault<Code>[] {
  const faults = roleFault<Code>(by, only === undefined ? "one" : "many", global);
  if (roleKind(by, global) === "one") {
    const what = `only selects a member of a family, but '${by}' is a single device`;
    return faults.map((fault) => ({ ...fault, what, todo: onlyOfEveryone.todo }));
  }
  if (roleKind(by, global) !== "many") return faults;
  const todo = `Add only to select one member of '${by}', who then acts for all, or name a single-device role`;
  return faults.map((fault) => ({ ...fault, todo }));
}

const kindNames = Object.freeze({ one: "a single device", many: "a family" });

const onlyOfEveryone = Object.freeze({
  what: "only selects a member of a family, and everyone decides here",
  todo: "Name a family in by, or leave only out",
});

function failoverFault<Code>({
  failover,
  only,
  onTimeout,
}: Broadcast<Code>): readonly Fault<Code>[] {
  if (failover === undefined || (only !== undefined && onTimeout !== undefined)) return [];
  const what = "failover is for an optional step of one member of a family";
  return [{ code: "AURA1020", what, todo: "Give it only and onTimeout, or leave failover out" }];
}

/** Checks that a step's `at` is `everyone` or a declared role. */
function atFaults<Code>(at: string, global: RolesOf): readonly Fault<Code>[] {
  return at === everyone ? [] : roleFault(at, "any", global);
}

function sendFaults<Code>(step: Send<Code>, global: RolesOf): readonly Fault<Code>[] {
  const { by, to, only, toOnly } = step;
  const sender = roleKind(by, global);
  const receiver = roleKind(to, global);
  if (only !== undefined && toOnly === undefined && sender === "one" && receiver === "many") {
    const what = `only selects the member that sends, and '${by}' is one device`;
    const todo = `Write toOnly to select the member of '${to}' that receives`;
    return [{ code: "AURA1105", what, todo, role: by }];
  }
  if (toOnly !== undefined && receiver === "one") {
    const what = `toOnly selects a member of a family, and '${to}' is one device`;
    return [{ code: "AURA1105", what, todo: "Leave it out", role: to }];
  }
  const unfit = [...senderFaults<Code>(step, global), ...roleFault<Code>(to, "any", global)];
  if (unfit.length > 0 || by !== to || only !== undefined) return unfit;
  const todo = "Name another role, or use a local step";
  return [{ code: "AURA1106", what: `'${by}' sends to itself`, todo, role: by }];
}

function distributeFaults<Code>(step: Distribute<Code>, global: RolesOf): readonly Fault<Code>[] {
  return [...roleFault<Code>(step.by, "many", global), ...roleFault<Code>(step.to, "any", global)];
}

/** Checks that `role` is declared and is of the required `kind`. */
function roleFault<Code>(
  role: string,
  kind: "one" | "many" | "any",
  global: RolesOf,
): readonly Fault<Code>[] {
  const declared = roleKind(role, global);
  if (declared === undefined) {
    const names = Object.keys(global.roles);
    const what = `'${role}' is not a role of ${global.name}`;
    return [{ code: "AURA1104", what, todo: `Name one of: ${names.join(", ")}`, role }];
  }
  if (kind === "any" || kind === declared) return [];
  const todo =
    kind === "one" ? "Name a single-device role" : "Name a role that is declared with many";
  const what = `'${role}' is ${kindNames[declared]}, but the step needs ${kindNames[kind]}`;
  return [{ code: "AURA1105", what, todo, role }];
}
