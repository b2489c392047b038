/** What modules export that the simulator can run: a trial, or scripts. */
import * as v from "valibot";
import { allNodes } from "../../dsl/projection/script.ts";
import type { Trial } from "../../runtime/simulator/trial.ts";
import type { AnyProtocol } from "../../runtime/session/parties/requirements.ts";

const scriptShape = v.looseObject({
  protocol: v.string(),
  role: v.string(),
  digest: v.string(),
  steps: v.array(v.looseObject({ instruction: v.string() })),
});

const trialShape = v.looseObject({
  scripts: v.record(v.string(), scriptShape),
  begin: v.optional(v.function()),
  holds: v.optional(v.function()),
});

/** What a module exports, by name. */
export type Exports = Readonly<Record<string, unknown>>;
type Scripts = Trial["scripts"];

function isScript(value: unknown): value is Scripts[string] {
  return v.is(scriptShape, value);
}

function isTrial(value: unknown): value is Trial {
  return v.is(trialShape, value) && Object.keys(value.scripts).length > 0;
}

export function trialIn({ trial }: Exports): Trial | undefined {
  return isTrial(trial) ? trial : undefined;
}

/** All scripts of these modules, of whatever protocol. */
export function scriptsIn(modules: readonly Exports[]): readonly Scripts[string][] {
  return modules.flatMap((exported) => Object.values(exported).filter(isScript));
}

/** The scripts of the protocols that none of the others calls. */
export function outermost(scripts: readonly Scripts[string][]): readonly Scripts[string][] {
  const called = new Set(
    scripts
      .flatMap(({ steps }) => allNodes(steps))
      .flatMap((node) => (node.instruction === "RunSubProtocol" ? node.script.protocol : [])),
  );
  return scripts.filter(({ protocol }) => !called.has(protocol));
}

export function byRole(scripts: readonly Scripts[string][]): Scripts {
  return Object.fromEntries(scripts.map((script) => [script.role, script]));
}

export function isProtocol(value: unknown): value is AnyProtocol {
  return isTrial(value) && "digest" in value && "roles" in value;
}
