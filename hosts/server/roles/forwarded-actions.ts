/**
 * Lets cached roles continue with the result of a new call of the `actions` function, as replayed
 * roles would. The roles bind their functions once, so they get stand-ins, which forward each call
 * to the latest result.
 */
import type { Retry } from "../../../dsl/model/retry.ts";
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
  /** The objects by their paths, such as `"finance.Payout.retry"`. */
  readonly objects: Map<string, object>;
  /** All else that binding reads: the fields' names, the places of `ask`, and the retry options. */
  readonly shape: unknown[];
}

/** A field's name, and the stand-in for its value. */
type Field = readonly [string, unknown];

const PARTS = ["run", "accept", "undo"] as const;
const RETRY_OPTIONS: readonly (keyof Retry)[] = ["attempts", "delay", "maxDelay", "isFinal"];

export class ForwardedActions {
  /** The actions for the roles, with a stand-in for each function. */
  readonly standIns: unknown;
  readonly #scripts: ScriptsByRole;
  #current: Reading = emptyReading();
  /** The paths of the functions that the roles have called, and that a replay would call again. */
  readonly #rerun = new Set<string>();

  constructor(scripts: ScriptsByRole, actions: unknown) {
    this.#scripts = scripts;
    this.standIns = this.#copyRoles(actions, this.#current);
  }

  /**
   * Forwards to `actions` from now on. Returns false instead if only a replay can apply them: they
   * have another shape, or they replace a function that a replay would call again, or its `this`.
   * Such a call may set state that the other new functions share.
   */
  replace(actions: unknown): boolean {
    const [old, next] = [this.#current, emptyReading()];
    this.#copyRoles(actions, next);
    const isKept = (path: string): boolean => {
      const [before, after] = [old.targets.get(path), next.targets.get(path)];
      if (before?.code !== after?.code) return false;
      return before?.holder === after?.holder || !mayUseThis(after?.code);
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
    return this.#view(actions, roles, "", reading);
  }

  /**
   * Copies a role's entries. It goes by the script's labels, since `Object.keys` omits a class's methods.
   * @param more the fields besides the steps, which the entries of a call have
   */
  #copyEntries(
    script: Script,
    entries: unknown,
    at: string,
    reading: Reading,
    more: readonly Field[] = [],
  ): unknown {
    const nodes = new Map(scriptFacts(script).nodes.map((node) => [node.label ?? "", node]));
    const copies = [...nodes].map(([label, node]): Field => {
      const [entry, path] = [fieldOf(entries, label), `${at}.${label}`];
      const isOnce = "once" in node || fieldOf(entry, "undo") !== undefined;
      const isRerun = script.rerun === true && !isOnce;
      const forward = (holder: unknown, name: string): Field => [
        name,
        this.#standIn(holder, fieldOf(holder, name), `${path}.${name}`, {
          reading,
          isRerun: name === "accept" ? script.rerun === true : isRerun,
        }),
      ];
      if (node.instruction === "RunSubProtocol")
        return [
          label,
          this.#copyEntries(node.script, entry, path, reading, [forward(entry, "inputs")]),
        ];
      const own = this.#standIn(entries, entry, path, { reading, isRerun });
      const parts = PARTS.map((part) => forward(entry, part));
      if (typeof own === "function" && own !== entry)
        return [label, Object.assign(own, Object.fromEntries(parts))];
      const retry = retryOf(entry);
      // Only a function needs a stand-in. The roles read the other options when an action fails.
      const checks = RETRY_OPTIONS.map((name) => forward(retry, name)).filter(
        ([, option]) => typeof option === "function",
      );
      const policy: Field = ["retry", this.#view(retry, checks, `${path}.retry`, reading)];
      return [label, this.#view(entry, [...parts, policy], path, reading)];
    });
    return this.#view(entries, [...copies, ...more], at, reading);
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

  /**
   * Returns a view of the latest object at `path`, with stand-ins for some fields. Unlike a copy, it
   * keeps inherited fields apart from own ones: binding reads both, but rejects only an own field
   * that it has no use for.
   */
  #view(value: unknown, fields: readonly Field[], path: string, reading: Reading): unknown {
    const isViewed = typeof value === "object" && value !== null && !isPromise(value);
    reading.shape.push(isViewed ? Object.keys(value).join() : value);
    if (!isViewed) return value;
    reading.objects.set(path, value);
    const standIns = new Map<string | symbol, unknown>(fields);
    const latest = (): object => this.#current.objects.get(path) ?? value;
    // The target is empty, because a proxy cannot replace the fields of a frozen one.
    return new Proxy(
      {},
      {
        get: (_, name): unknown => standIns.get(name) ?? Reflect.get(latest(), name),
        ownKeys: () => Reflect.ownKeys(latest()),
        getOwnPropertyDescriptor: (_, name) => {
          const own = Reflect.getOwnPropertyDescriptor(latest(), name);
          return own && { ...own, configurable: true };
        },
      },
    );
  }
}

function emptyReading(): Reading {
  return { targets: new Map(), objects: new Map(), shape: [] };
}

/** Returns false only if a function's source shows that it cannot reach the object that holds it. */
function mayUseThis(code: unknown): boolean {
  const source = typeof code === "function" ? Function.prototype.toString.call(code) : "";
  return /\b(?:this|super|eval)\b|\[native code\]/.test(source);
}
