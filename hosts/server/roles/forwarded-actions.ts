/**
 * Lets cached roles continue with the result of a new call of the `actions` function, as replayed
 * roles would. The roles bind their functions once, so they get stand-ins, which forward each call
 * to the latest result.
 */
import type { Script } from "../../../dsl/projection/script.ts";
import { scriptFacts } from "../../../runtime/interpreter/script-facts.ts";
import type { ScriptsByRole } from "../../../runtime/monitor/local-types.ts";
import { isAsk } from "../../../runtime/session/actions/asking.ts";
import { fieldOf, retryOf } from "../../../runtime/session/host/passed-actions.ts";
import { isPromise } from "../../../runtime/task.ts";

/** A function in the actions. */
interface Target {
  readonly call: (given: readonly unknown[]) => unknown;
  readonly code: unknown;
  /** The function's `this`. */
  readonly holder: unknown;
  /** True if a replay calls the function again. */
  readonly isRerun: boolean;
}

/** One result of the `actions` function. */
interface Reading {
  /** The functions by their paths, such as `"finance.Payout.undo"`. */
  readonly targets: Map<string, Target>;
  /** All else that binding reads: the fields' names, the places of `ask`, and the retry options. */
  readonly shape: unknown[];
}

const PARTS = ["run", "accept", "undo", "inputs"] as const;

export class ForwardedActions {
  /** The actions for the roles, with a stand-in for each function. */
  readonly standIns: unknown;
  readonly #scripts: ScriptsByRole;
  #current: Reading = { targets: new Map(), shape: [] };
  /** The paths of the functions that the roles have called, and that a replay would call again. */
  readonly #rerun = new Set<string>();

  constructor(scripts: ScriptsByRole, actions: unknown) {
    this.#scripts = scripts;
    this.standIns = this.#copyRoles(actions, this.#current);
  }

  /**
   * Forwards to `actions` from now on. Returns false instead if only a replay can apply them: they
   * have another shape, or they replace a function that a replay would call again. Such a call may
   * set variables that the other new functions share.
   */
  replace(actions: unknown): boolean {
    const [old, next]: [Reading, Reading] = [this.#current, { targets: new Map(), shape: [] }];
    this.#copyRoles(actions, next);
    const isKept = (path: string): boolean => {
      const [before, after] = [old.targets.get(path), next.targets.get(path)];
      // A method may keep state in its object. An object literal's function rarely does.
      const isMethod = !Object.values(after?.holder ?? {}).includes(after?.code);
      return before?.code === after?.code && (!isMethod || before?.holder === after?.holder);
    };
    const hasSameShape =
      old.shape.length === next.shape.length &&
      old.shape.every((each, at) => Object.is(each, next.shape[at]));
    if (!hasSameShape || ![...this.#rerun].every(isKept)) return false;
    this.#current = next;
    return true;
  }

  #copyRoles(actions: unknown, reading: Reading): unknown {
    const roles = Object.values(this.#scripts).map((script) => {
      const { role } = script;
      return [role, this.#copyEntries(script, fieldOf(actions, role), role, reading)] as const;
    });
    return withFields(actions, roles, reading);
  }

  /** Copies a role's entries. It goes by the script's labels, since `Object.keys` omits a class's methods. */
  #copyEntries(script: Script, entries: unknown, at: string, reading: Reading): unknown {
    const nodes = new Map(scriptFacts(script).nodes.map((node) => [node.label ?? "", node]));
    const copies = [...nodes].map(([label, node]) => {
      const [entry, path] = [fieldOf(entries, label), `${at}.${label}`];
      const isOnce = "once" in node || fieldOf(entry, "undo") !== undefined;
      const isRerun = script.rerun !== false && !isOnce;
      const forward = (holder: unknown, name: string): readonly [string, unknown] => [
        name,
        this.#standIn(holder, fieldOf(holder, name), `${path}.${name}`, {
          reading,
          isRerun: name === "accept" ? script.rerun !== false : isRerun,
        }),
      ];
      const own =
        node.instruction === "RunSubProtocol"
          ? this.#copyEntries(node.script, entry, path, reading)
          : this.#standIn(entries, entry, path, { reading, isRerun });
      const retry = retryOf(entry);
      const options = Object.keys(retry ?? {}).map((name) => forward(retry, name));
      const parts = PARTS.map((part) => forward(entry, part));
      const fields = [...parts, ["retry", withFields(retry, options, reading)] as const];
      return [label, withFields(own, fields, reading)] as const;
    });
    return withFields(entries, copies, reading);
  }

  #standIn(
    holder: unknown,
    code: unknown,
    path: string,
    { reading, isRerun }: { readonly reading: Reading; readonly isRerun: boolean },
  ): unknown {
    const isForwarded = typeof code === "function" && !isAsk(code);
    reading.shape.push(isForwarded ? path : typeof code === "object" ? code === null : code);
    if (!isForwarded) return code;
    const call = (given: readonly unknown[]): unknown => Reflect.apply(code, holder, given);
    reading.targets.set(path, { call, code, holder, isRerun });
    return (...given: readonly unknown[]): unknown => {
      const target = this.#current.targets.get(path);
      if (target?.isRerun === true) this.#rerun.add(path);
      return target?.call(given);
    };
  }
}

/**
 * Returns a copy of an object with those fields that have a value. It keeps the other fields, so
 * that binding still rejects a misspelt one.
 */
function withFields(
  value: unknown,
  fields: readonly (readonly [string, unknown])[],
  { shape }: Reading,
): unknown {
  const given = Object.fromEntries(fields.filter(([, field]) => field !== undefined));
  if (typeof value === "function") return isAsk(value) ? value : Object.assign(value, given);
  const isCopied = typeof value === "object" && value !== null && !isPromise(value);
  shape.push(isCopied ? Object.keys(value).join() : value);
  if (!isCopied) return value;
  return { ...value, ...given };
}
