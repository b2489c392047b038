/**
 * Selects the actions for one version of a protocol from an `actions` object that serves several
 * versions. That object maps each role to its *entries*, by step label. An entry is a function, an
 * object of *parts* such as `run` and `undo`, or, for a call of another choreography, the callee's
 * entries.
 *
 * `bindRoles` rejects an action that its script does not use. So the entry of a step that version 2
 * added must be removed before a session of version 1 runs.
 */
import { isPassed } from "../../../dsl/model/contract.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";
import { isAsk } from "../actions/asking.ts";
import { takesOptionalAction } from "../actions/empty-message.ts";
import { fieldOf, isWait, passedField, retryOf } from "../host/passed-actions.ts";

/** The fields that one step's entry in `actions` can have. */
const PARTS: ReadonlySet<string> = new Set(["run", "accept", "undo", "retry"]);

/**
 * Returns the actions without those that only other versions use. Those that no version uses stay,
 * for `bindRoles` to reject.
 * @param own the scripts of the version to run
 * @param all the scripts of every version that is served
 * @param params if given, replaces the session's params in the functions' context
 */
export function actionsOfVersion(
  own: ScriptsByRole,
  all: readonly ScriptsByRole[],
  actions: unknown,
  params?: unknown,
): unknown {
  if (actions === undefined) return undefined;
  const roles = new Set([...Object.keys(actions ?? {}), ...Object.keys(own)]);
  return Object.fromEntries(
    [...roles].flatMap((role) => {
      const script = own[role];
      const entries = fieldOf(actions, role);
      const scripts = all.flatMap((version) => version[role] ?? []);
      // Drop a role that only other protocol versions have, and keep one that no version has.
      if (script === undefined) return scripts.length > 0 ? [] : [[role, entries]];
      return [[role, selectEntries(script, scripts, entries, params)]];
    }),
  );
}

/**
 * Returns one role's entries for one version of its script, including those of its calls. Parts
 * that only other versions use become `undefined`.
 * @param all the role's script in every version
 */
function selectEntries(
  script: Script,
  all: readonly Script[],
  entries: unknown,
  params: unknown,
): unknown {
  if (typeof entries !== "object" || entries === null) return entries;
  // Add the script's labels, because `Object.keys` does not list the methods of a class.
  const labels = new Set([
    ...Object.keys(entries),
    ...scriptFacts(script).nodes.map(({ label = "" }) => label),
  ]);
  const entryAt = (label: string): unknown => {
    const entry = fieldOf(entries, label);
    const callee = calleesAt([script], label)[0];
    const callees = calleesAt(all, label);
    // A callee has its own params, so only its `inputs` function gets the caller's replaced params.
    if (callee !== undefined) {
      const inputs = fieldOf(entry, "inputs");
      const takesInputs = nodesAt([script], label).some(
        (node) => "inputs" in node && isPassed(node.inputs),
      );
      const own =
        takesInputs && typeof inputs === "function"
          ? boundAction(inputs, entry, "run", params)
          : undefined;
      const inner = selectEntries(callee, callees, entry, undefined);
      return own === undefined ? inner : Object.assign({}, inner, { inputs: own });
    }
    const partAt = (part: string, code: unknown, owner: unknown): unknown => {
      // Drop a part that only other versions use, and keep one that no version uses.
      if (!usesPart([script], label, part, all))
        return usesPart(all, label, part) ? undefined : code;
      return typeof code === "function" ? boundAction(code, owner, part, params) : code;
    };
    // A bare function is short for `{ run }`.
    if (typeof entry !== "object" || entry === null) return partAt("run", entry, entries);
    const keys = Object.keys(entry).filter((key) => callees.length === 0 || PARTS.has(key));
    return Object.fromEntries(
      [...keys, ...PARTS].map((part) => [
        part,
        partAt(part, part === "retry" ? retryOf(entry) : fieldOf(entry, part), entry),
      ]),
    );
  };
  // Only a key with a capital first letter can be a step's label.
  return Object.fromEntries(
    [...labels].map((label) => [label, /^[A-Z]/.test(label) ? entryAt(label) : undefined]),
  );
}

function nodesAt(scripts: readonly Script[], label: string) {
  return scripts.flatMap((each) => scriptFacts(each).nodes).filter((node) => node.label === label);
}

/** Returns the scripts that the step `label` calls, if it is a call of another choreography. */
function calleesAt(scripts: readonly Script[], label: string): readonly Script[] {
  return nodesAt(scripts, label).flatMap((node) =>
    node.instruction === "RunSubProtocol" ? node.script : [],
  );
}

/**
 * Checks whether the step `label` of these scripts uses this part of an entry. A step that receives
 * uses `accept`, and a step that takes an action uses the other parts.
 * @param all the role's script in every version. An optional action belongs to the version that
 * requires it, if one does
 */
function usesPart(scripts: readonly Script[], label: string, part: string, all = scripts): boolean {
  return (
    PARTS.has(part) &&
    nodesAt(scripts, label).some((node) =>
      part === "accept"
        ? isWait(node)
        : passedField(node) !== undefined || takesOptionalAction(node, all),
    )
  );
}

/**
 * Binds `code` as a method of `owner`. If `params` is given, it replaces the params in the context,
 * which is the first argument of `run` and the second of `accept`. An `ask` keeps its marker
 * properties, and gets `params` for its prompt.
 */
function boundAction(code: CallableFunction, owner: unknown, part: string, params: unknown) {
  const contextIndex = params === undefined ? -1 : ["run", "accept"].indexOf(part);
  const method = (...values: unknown[]): unknown =>
    Reflect.apply(
      code,
      owner,
      values.map((value, index) => (index === contextIndex ? withParams(value, params) : value)),
    );
  return isAsk(code) ? Object.assign(method, code, { params }) : method;
}

/**
 * Copies a context with other params. The copy reads each field lazily, because the runtime tracks
 * an action's reads.
 */
function withParams(context: unknown, params: unknown): unknown {
  if (typeof context !== "object" || context === null) return context;
  const changed = {};
  for (const key of Reflect.ownKeys(context))
    Object.defineProperty(changed, key, {
      enumerable: Object.prototype.propertyIsEnumerable.call(context, key),
      get: (): unknown => (key === "params" ? params : Reflect.get(context, key)),
    });
  return Object.freeze(changed);
}
