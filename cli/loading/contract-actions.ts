/** Gives a contract the actions that modules export. It also runs in the explorer's page. */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { withActions } from "../../runtime/simulator/trial.ts";
import { hasPassedSteps } from "../../runtime/monitor/local-types.ts";
import type { Trial } from "../../runtime/simulator/trial.ts";
import { parse } from "../../runtime/value/parse.ts";
import type { Exports } from "./module-exports.ts";

export type ActionsByRole = Readonly<Record<string, unknown>>;

/** What the command line adds to a trial. */
export interface Additions {
  /** The modules of `--actions`. */
  readonly modules: readonly Exports[];
  readonly params?: unknown;
}

/** The actions of `roles` in a module: under `actions`, in its default export, or one export per role. */
export function actionsIn(exported: Exports, roles: readonly string[]): ActionsByRole {
  // Of a CommonJS module, the default export holds all the others.
  const fallback = own(exported, "default");
  const holders = [exported, fallback, own(fallback, "default")].flatMap((each) => [
    own(each, "actions"),
    each,
  ]);
  return Object.fromEntries(
    roles.flatMap((role) => {
      const found = holders.map((each) => own(each, role)).find((each) => each !== undefined);
      return found === undefined ? [] : [[role, found]];
    }),
  );
}

/** For each role, the last module that has its actions counts. */
export function actionsInAll(modules: readonly Exports[], roles: readonly string[]): ActionsByRole {
  return Object.fromEntries(modules.flatMap((each) => Object.entries(actionsIn(each, roles))));
}

/** The actions that a trial passes for `roles`. */
export function actionsOfTrial({ contract }: Trial, roles: readonly string[]): ActionsByRole {
  return actionsIn({ actions: contract?.actions }, roles);
}

/**
 * The trial with these additions, which replace what it has itself.
 *
 * @throws ProtocolError `InvalidInput` if the modules leave a step without an action
 */
export function completed(trial: Trial, { modules, params }: Additions): Trial {
  const begin: Trial["begin"] = async (setting) => ({ ...(await trial.begin?.(setting)), params });
  const begun = params === undefined ? trial : { ...trial, begin };
  if (modules.length === 0) return begun;
  const { scripts } = trial.contract ?? trial;
  const roles = Object.keys(scripts);
  const actions = { ...actionsOfTrial(trial, roles), ...actionsInAll(modules, roles) };
  requirePassed(scripts, roles, actions);
  return { ...begun, scripts: withActions(scripts, actions) };
}

/** Those of `roles` that have a step without its function. */
export function openRoles(scripts: Trial["scripts"], roles = Object.keys(scripts)): string[] {
  return roles.filter((role) => scripts[role] !== undefined && hasPassedSteps([scripts[role]]));
}

/** @throws ProtocolError `InvalidInput` if one of `roles` needs actions and has none */
export function requirePassed(
  scripts: Trial["scripts"],
  roles: string[],
  actions: ActionsByRole = {},
): void {
  const missing = openRoles(scripts, roles).filter((role) => !Object.hasOwn(actions, role));
  if (missing.length === 0) return;
  const [script] = Object.values(scripts);
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${script?.protocol} is a contract, and there are no actions for ${missing.join(", ")}`,
    todo: `Pass --actions FILE, a module with export const actions = { ${missing.map((role) => `${role}: { … }`).join(", ")} }, or give them to trialOf in a trial.ts beside the contract`,
  });
}

/** Why a trial that gives no params cannot begin; nothing if it can. */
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

/** @throws ProtocolError `InvalidInput` if actions or params are missing */
export function runnable(trial: Trial): Trial {
  requirePassed(trial.scripts, Object.keys(trial.scripts));
  const error = missingParams(trial);
  if (error !== undefined) throw error;
  return trial;
}

function own(value: unknown, name: string): unknown {
  if (typeof value !== "object" || value === null || !Object.hasOwn(value, name)) return undefined;
  return Reflect.get(value, name);
}
