/**
 * Binds the actions that modules export to the roles of a *contract*, a choreography that leaves
 * its roles' code out. A *trial* is a simulation fixture with scripts, actions and params. This
 * code also runs in the explorer page.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import { printable } from "../../runtime/event/show.ts";
import { withActions } from "../../runtime/simulator/trial.ts";
import { hasPassedSteps } from "../../runtime/monitor/local-types.ts";
import type { Trial } from "../../runtime/simulator/trial.ts";
import { parse } from "../../runtime/value/parse.ts";
import { isPlainObject } from "../../runtime/value/plain.ts";
import { paramsFromJson } from "./json-params.ts";
import type { Exports } from "./module-exports.ts";

export type ActionsByRole = Readonly<Record<string, unknown>>;

/** The actions, params and roles that a command adds to a trial (a simulation fixture). */
export interface Additions {
  /** The modules loaded from `--actions`. */
  readonly modules: readonly Exports[];
  /** The JSON value of `--params`. */
  readonly params?: unknown;
  /** The roles of the generated protocol, which a trial seldom lists. */
  readonly roles?: Trial["roles"] | undefined;
}

/**
 * Finds the actions of `roles` in a module: in an `actions` export, in the default export, or in
 * one export per role.
 */
export function actionsIn(exported: Exports, roles: readonly string[]): ActionsByRole {
  const holders = holdersIn(exported);
  return Object.fromEntries(
    roles.flatMap((role) => {
      const found = holders
        .map((each) => ownProperty(each, role))
        .find((each) => each !== undefined);
      return found === undefined ? [] : [[role, found]];
    }),
  );
}

/** Returns the objects in which a module can list actions by role. */
function holdersIn(exported: Exports): readonly unknown[] {
  // A CommonJS module's default export contains all its exports, including its own default.
  const fallback = ownProperty(exported, "default");
  return [exported, fallback, ownProperty(fallback, "default")].flatMap((each) => [
    ownProperty(each, "actions"),
    each,
  ]);
}

/**
 * Says which of the modules' objects of actions no role gets, as under a misspelt role, or in a
 * module that a later one overrides.
 */
export function unusedActions(
  files: readonly string[],
  modules: readonly Exports[],
  roles: readonly string[],
): readonly string[] {
  const used = new Set(Object.values(actionsInAll(modules, roles)).flatMap(stepEntriesIn));
  return modules.flatMap((exported, at) => {
    const unused = holdersIn(exported)
      .flatMap((holder) => Object.entries(holder ?? {}))
      .filter(([, value]) => {
        const entries = stepEntriesIn(value);
        return entries.length > 0 && !entries.some((entry) => used.has(entry));
      });
    return [...new Set(unused.map(([name]) => name))].map((name) => {
      const why = roles.includes(name)
        ? "other actions for that role take their place"
        : `the roles are ${roles.join(", ")}`;
      return printable(`The actions '${name}' in ${files[at]} are not used: ${why}.`);
    });
  });
}

/** Returns the entries of an object of actions. A step's label starts with a capital letter. */
function stepEntriesIn(actions: unknown): readonly unknown[] {
  if (!isPlainObject(actions)) return [];
  return Object.entries(actions)
    .filter(([label, entry]) => /^[A-Z]/.test(label) && isCode(entry))
    .map(([, entry]) => entry);
}

function isCode(entry: unknown): boolean {
  if (!isPlainObject(entry)) return typeof entry === "function";
  return Object.values(entry).some((part) => typeof part === "function");
}

/**
 * Merges the actions of several modules. For each role, the last module that has its actions wins.
 */
export function actionsInAll(modules: readonly Exports[], roles: readonly string[]): ActionsByRole {
  return Object.fromEntries(modules.flatMap((each) => Object.entries(actionsIn(each, roles))));
}

/** Returns the actions that a trial passes for `roles`. */
export function actionsOfTrial({ contract }: Trial, roles: readonly string[]): ActionsByRole {
  return actionsIn({ actions: contract?.actions }, roles);
}

/**
 * Returns the trial with the command line's actions and params, which override its own.
 * @throws ProtocolError `InvalidInput` if the modules leave a step without an action, or the params
 * are invalid
 */
export function withAdditions(
  own: Trial,
  { modules, params: json, roles: kinds }: Additions,
): Trial {
  const trial = { ...present({ roles: kinds }), ...own };
  const [script] = Object.values(trial.scripts);
  const params = json === undefined || script === undefined ? json : paramsFromJson(script, json);
  const begin: Trial["begin"] = async (setting) => ({ ...(await trial.begin?.(setting)), params });
  const trialWithParams = params === undefined ? trial : { ...trial, begin };
  if (modules.length === 0) return trialWithParams;
  const { scripts } = trial.contract ?? trial;
  const roles = Object.keys(scripts);
  const actions = { ...actionsOfTrial(trial, roles), ...actionsInAll(modules, roles) };
  requireActions(scripts, roles, actions);
  return { ...trialWithParams, scripts: withActions(scripts, actions) };
}

/** Returns the roles whose scripts still have a placeholder where an action belongs. */
export function rolesNeedingActions(
  scripts: Trial["scripts"],
  roles = Object.keys(scripts),
): string[] {
  return roles.filter((role) => scripts[role] !== undefined && hasPassedSteps([scripts[role]]));
}

/**
 * Checks that actions are given for every role that needs them.
 * @throws ProtocolError `InvalidInput` if one of `roles` needs actions and has none
 */
export function requireActions(
  scripts: Trial["scripts"],
  roles: string[],
  actions: ActionsByRole = {},
): void {
  const missing = rolesNeedingActions(scripts, roles).filter(
    (role) => !Object.hasOwn(actions, role),
  );
  if (missing.length === 0) return;
  const [script] = Object.values(scripts);
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${script?.protocol} is a contract, and there are no actions for ${missing.join(", ")}`,
    todo: `Pass --actions FILE, a module with export const actions = { ${missing.map((role) => `${role}: { … }`).join(", ")} }, or give them to trialOf in a trial.ts beside the contract`,
  });
}

/**
 * Returns an error if the protocol's schema rejects empty params, and the trial has no `begin`
 * function to supply others.
 */
export function missingParams({ scripts, begin }: Trial): ProtocolError | undefined {
  const [script] = Object.values(scripts);
  if (begin !== undefined || script?.params === undefined) return undefined;
  const parsed = parse(script.params, {});
  if (!("issue" in parsed)) return undefined;
  return new ProtocolError({
    code: "InvalidInput",
    what: `${script.protocol} needs params: ${parsed.issue}`,
    todo: "Write a trial.ts whose begin gives them, or pass --params JSON",
  });
}

/**
 * Returns the trial (simulation fixture) after checking that it has the actions and params that it
 * needs.
 * @throws ProtocolError `InvalidInput` if actions or params are missing
 */
export function requireRunnableTrial(trial: Trial): Trial {
  requireActions(trial.scripts, Object.keys(trial.scripts));
  const error = missingParams(trial);
  if (error !== undefined) throw error;
  return trial;
}

function ownProperty(value: unknown, name: string): unknown {
  if (typeof value !== "object" || value === null || !Object.hasOwn(value, name)) return undefined;
  return Reflect.get(value, name);
}
