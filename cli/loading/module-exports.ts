/**
 * Recognizes three kinds of value among a module's exports. A *script* is the generated program of
 * one role. A *trial* is a simulation fixture with the scripts of all roles. A *protocol* has those
 * scripts too, with its roles and its digest (version hash).
 */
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

/** A module's exports, by name. */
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

/** Returns all scripts that the modules export, of any protocol. */
export function scriptsIn(modules: readonly Exports[]): readonly Scripts[string][] {
  return modules.flatMap((exported) => Object.values(exported).filter(isScript));
}

/** Filters out the scripts of protocols that another of these scripts calls. */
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
