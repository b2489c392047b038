/**
 * Puts the actions that a role passes for a contract into its script, which then runs like any
 * other. A contract is a choreography that leaves out the code that only one role runs.
 */
import type { AnyAccept, Verdict } from "../../../dsl/model/action.ts";
import { isNativePromise } from "../../../dsl/support/built-ins.ts";
import { isPassed } from "../../../dsl/model/contract.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import { changedBody, isEventWait } from "../../../dsl/projection/script.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import { rolesPlayedBy } from "../../event/session.ts";
import { callAuthor } from "../../interpreter/instruction.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import { hasCommitPoint, hasPassedSteps, nodesWithin } from "../../monitor/local-types.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";
import { andThen } from "../../task.ts";
import { isPlainObject } from "../../value/plain.ts";
import { isAsk } from "../actions/asking.ts";
import { forEmptyMessage, hasAction, takesOptionalAction } from "../actions/empty-message.ts";
import { returnedAnswer } from "../journal/orphan.ts";
import type { Orphan } from "../journal/orphan.ts";
import type { Versions } from "../../../dsl/application/protocol.ts";
import { retryFault } from "../../../dsl/model/retry.ts";

/**
 * A function that the application can pass for one step, as in `actions.Role.Label.undo`. `run` is
 * the step's action, `accept` checks a received message, `undo` reverses the action, and `inputs`
 * gives the private inputs of a call.
 */
type Part = "run" | "accept" | "undo" | "inputs";

/** The fields in which a script node can hold the role's function. */
const FIELDS = ["payload", "action", "decide"] as const;

/**
 * Returns the scripts of `roles` with their actions bound.
 * @param actions the option `actions`, which may come from code that was not type-checked
 * @throws ProtocolError `InvalidInput` unless it has exactly the actions that these roles leave open
 */
export function bindRoles(
  scripts: ScriptsByRole,
  roles: readonly string[],
  actions: unknown,
): readonly Script[] {
  const all = Object.values(scripts);
  const stray = Object.keys(actions ?? {}).find((role) => !Object.hasOwn(scripts, role));
  // Without a contract, a field named `actions` can be the application's own.
  if (
    stray !== undefined &&
    all[0] !== undefined &&
    hasPassedSteps(all.filter(({ outline }) => !outline))
  )
    refuse(
      all[0],
      `the protocol has no role '${stray}'`,
      "List the actions by role, then by label",
    );
  return Object.entries(scripts)
    .filter(([role]) => roles.includes(role))
    .map(([, script]) => {
      const entries = fieldOf(actions, script.role);
      // Bind even without entries, because that rejects a missing action.
      const bound = bind(script, entries, [script.role]);
      return entries === undefined && !hasCommitPoint(script) ? script : bound;
    });
}

/**
 * Checks that `actions` fits the roles that one device plays, and returns their bound scripts.
 * @throws ProtocolError as {@link bindRoles} does
 */
export function requireActions(
  protocol: Versioned,
  participants: Participants,
  device: string,
  actions: unknown,
): readonly Script[] {
  return bindRoles(
    protocol.scripts,
    rolesPlayedBy(participants, device),
    actionsForVersion(protocol, actions),
  );
}

/** A protocol, which may serve earlier versions too. */
export interface Versioned {
  readonly scripts: ScriptsByRole;
  readonly versions?: Versions;
}

/** Returns the actions without those that only other versions need. */
export function actionsForVersion({ scripts, versions }: Versioned, actions: unknown): unknown {
  return versions === undefined ? actions : versions.actionsFor(scripts, actions);
}

/**
 * Checks that scripts have no prompts, for a host on which nobody could answer them.
 * @throws ProtocolError `InvalidInput` if an action is `ask`
 */
export function requireNoPrompts<Bound extends readonly Script[]>(scripts: Bound): Bound {
  for (const script of scripts) {
    const node = nodesWithin([script]).find((each) => Object.values(each).some(isAsk));
    if (node === undefined) continue;
    const todo =
      "Pass a function. ask needs serve, the run of connect, start, join or fleet.start, or a handler with onRun";
    refuse(
      script,
      `'${node.label}' is left to ask, but nobody can read prompts here`,
      todo,
      node.label,
    );
  }
  return scripts;
}

/**
 * Binds one role's actions into its script, including the scripts that it calls.
 * @param keys the path from `actions` to `entries`
 */
function bind(script: Script, entries: unknown, keys: readonly string[]): Script {
  const { role } = script;
  const path = `actions.${keys.join(".")}`;
  requireCode(script);
  if (typeof entries === "function" || isNativePromise(entries))
    refuse(script, `${path} is not an object of actions`, "Call it, or await it, first");
  const used = new Set<string>();
  const takeFunction = (label: string, part: Part) => {
    const entry = fieldOf(entries, label);
    const isBareFunction = part === "run" && typeof entry === "function";
    const code = isBareFunction ? entry : fieldOf(entry, part);
    if (!isFunction(code)) return undefined;
    used.add(`${label}.${part}`);
    if (isAsk(code) && part !== "run")
      refuse(script, `ask cannot be the ${part} of '${label}'`, "Pass a function", label);
    const bound = code.bind(isBareFunction ? entries : entry);
    // Binding drops the property that marks `ask`, so copy it. `path` gives the prompt its role and
    // the labels of its calls.
    return isAsk(code) ? Object.assign(bound, code, { path: keys }) : bound;
  };
  const bindNode = (node: ScriptNode): ScriptNode => {
    const { label = "" } = node;
    const name = label.includes(" ") ? `${path}["${label}"]` : `${path}.${label}`;
    if (node.instruction === "RunSubProtocol") {
      used.add(label);
      const inputs = takeFunction(label, "inputs");
      if (isPassed(node.inputs) !== (inputs !== undefined)) {
        const [what, todo] = inputs ? ["no use for", "Remove"] : ["no", "Pass a function as"];
        refuse(script, `${role} has ${what} inputs at '${label}'`, `${todo} ${name}.inputs`, label);
      }
      return {
        ...node,
        ...(inputs && { inputs }),
        script: bind(node.script, fieldOf(entries, label), [...keys, label]),
      };
    }
    const check = isWait(node) ? takeFunction(label, "accept") : undefined;
    if (check !== undefined && "event" in node && node.event.authorization !== "device") {
      const what = `the account signs '${label}', and its signers would not see a private check`;
      refuse(script, what, "Move this accept into the contract", label);
    }
    const checked = withCheck(node, check);
    // An empty message needs no action, but the role may pass one for its side effect.
    const hasOptionalAction =
      takesOptionalAction(node, [script]) && takeFunction(label, "run") !== undefined;
    const field = hasOptionalAction ? "payload" : passedField(node);
    if (field === undefined) return checked;
    const run =
      takeFunction(label, "run") ??
      refuse(script, `${role} has no action for '${label}'`, `Pass a function as ${name}`, label);
    const retry = retryOf(fieldOf(entries, label));
    used.add(`${label}.retry`);
    if (retry !== undefined && isAsk(run))
      refuse(
        script,
        "a prompt stays open until its answer is valid",
        `Remove ${name}.retry`,
        label,
      );
    const own = { [field]: hasOptionalAction ? forEmptyMessage(run) : run, ...present({ retry }) };
    return withUndo(withFields(checked, own), takeFunction(label, "undo"));
  };
  const steps = changedBody(script.steps, (body) =>
    body.map((node) => requireRetry(script, onceIfCommitting(bindNode(node)))),
  );
  refuseUnused(script, entries, path, used);
  return { ...script, steps };
}

/** Adds a passed `undo` to a node, which makes it a `once` step. */
function withUndo(node: ScriptNode, compensate?: (...given: unknown[]) => unknown): ScriptNode {
  if (compensate === undefined) return node;
  const undo = (_: unknown, orphan: Orphan): unknown => compensate(returnedAnswer(orphan), orphan);
  return withOnce(withFields(node, { undo }));
}

/** A commit point's action has an effect, which is reported if its message is never sent. */
function onceIfCommitting(node: ScriptNode): ScriptNode {
  if (node.instruction !== "WriteToLedger" || node.commits !== true) return node;
  const { label, event, payload } = node;
  return hasAction(label, event, payload) ? withOnce(node) : node;
}

/** `isPrivatelyOnce` marks a step that the contract itself does not declare as `once`. */
function withOnce(node: ScriptNode): ScriptNode {
  return withFields(node, { once: true, ...(!("once" in node) && { isPrivatelyOnce: true }) });
}

/**
 * Returns an action entry's `retry` option. It ignores an inherited method named `retry`, and an
 * entry that is itself a function, because there the name belongs to the application.
 */
export function retryOf(entry: unknown): unknown {
  if (typeof entry !== "object" || entry === null) return undefined;
  const retry = fieldOf(entry, "retry");
  return isFunction(retry) && !Object.hasOwn(entry, "retry") ? undefined : retry;
}

function requireRetry(script: Script, node: ScriptNode): ScriptNode {
  const fault = retryFault(fieldOf(node, "retry"));
  return fault === undefined ? node : refuse(script, fault.what, fault.todo, node.label);
}

/**
 * Rejects an entry of a role's `actions` that no step has used, such as one with a misspelt label.
 * @param used the parts that were bound, as `Label.part`, and the labels of calls
 */
function refuseUnused(
  script: Script,
  entries: unknown,
  path: string,
  used: ReadonlySet<string>,
): void {
  const { role } = script;
  // Only labels, which begin with a capital letter, are checked. Other fields belong to the
  // application, such as a database handle, unless they are an entry under a label in another case.
  const labels = new Set(scriptFacts(script).nodes.map(({ label }) => label?.toLowerCase()));
  const isMiscased = (name: string, entry: unknown): boolean =>
    labels.has(name.toLowerCase()) &&
    isPlainObject(entry) &&
    ["run", "accept", "undo"].some((part) => isFunction(entry[part])) &&
    Object.keys(entry).every((part) => ["run", "accept", "undo", "retry"].includes(part));
  for (const label of Object.keys(entries ?? {})) {
    const entry = fieldOf(entries, label);
    if (used.has(label) || entry === undefined) continue;
    if (!/^[A-Z]/.test(label)) {
      if (isMiscased(label, entry))
        refuse(script, `${path}.${label} is no step's label`, "Write it as the session type does");
      continue;
    }
    const given = Object.keys(entry ?? {}).filter((part) => fieldOf(entry, part) !== undefined);
    const parts = typeof entry === "object" ? given : ["run"];
    const extra = parts.find((part) => !used.has(`${label}.${part}`));
    if (extra === undefined) continue;
    const what = `${role} has no use for ${extra === "run" ? "an action" : `this ${extra}`} at '${label}'`;
    const todo =
      extra === "run"
        ? `Correct its name, or remove it from ${path}: the step is another role's, has its code in the contract, or does not exist`
        : "An entry holds the functions run and undo and the option retry at the role's own step, and accept where it receives";
    refuse(script, what, todo, label);
  }
}

/**
 * Checks that a script has its role's code.
 * @throws ProtocolError `InvalidInput` for an outline, a script that has only the role's steps
 */
export function requireCode(script: Script): void {
  const { role, outline } = script;
  if (outline)
    refuse(script, `this protocol lacks the code of ${role}`, `Import the protocol of ${role}`);
}

/**
 * Checks whether a node waits for a message. With `only`, the other members of the author's family
 * wait at the write node.
 */
export function isWait(node: ScriptNode): boolean {
  return isEventWait(node) || ("only" in node && "within" in node);
}

/** Returns the name of the node's field whose function the role must pass, if any. */
export function passedField(node: ScriptNode): string | undefined {
  return FIELDS.find((each) => isPassed(fieldOf(node, each)));
}

/**
 * Adds a role's private `accept` to a wait. It runs after the contract's check, and can read all of
 * the role's values.
 */
function withCheck(node: ScriptNode, own: AnyAccept | undefined): ScriptNode {
  if (own === undefined) return node;
  const shared = "accept" in node ? node.accept : undefined;
  const accept: AnyAccept = (...given) =>
    shared === undefined
      ? own(...given)
      : andThen(callAuthor(shared, ...given), (verdict: Verdict) =>
          verdict.accepted ? own(...given) : verdict,
        );
  // Clear `given`, the list that limits a function to values that all devices share.
  return withFields(node, { accept, given: undefined, isPrivatelyChecked: true });
}

function withFields(node: ScriptNode, fields: object): ScriptNode {
  return { ...node, ...fields };
}

/**
 * An unchecked type guard, which assumes that a passed function returns the type that its place in
 * the script expects.
 */
function isFunction(code: unknown): code is (this: unknown, ...given: unknown[]) => never {
  return typeof code === "function";
}

/** Reads a field, including an inherited method, but nothing from `Object.prototype`. */
export function fieldOf(value: unknown, name: string): unknown {
  const found: unknown = Reflect.get(Object(value), name);
  return found === Reflect.get({}, name) ? undefined : found;
}

function refuse({ protocol, role }: Script, what: string, todo: string, step?: string): never {
  const where = { protocol, role, ...(step !== undefined && { step }) };
  throw new ProtocolError({ code: "InvalidInput", what, todo, where });
}
