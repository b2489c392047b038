/**
 * Recognizes three kinds of value among a module's exports. A *script* is the generated program of
 * one role. A *trial* is a simulation fixture with the scripts of all roles. A *protocol* has those
 * scripts too, with its roles and its digest (version hash).
 */
import * as v from "valibot";
import { nearest } from "../../dsl/check/problem.ts";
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

/** Returns a module's trials, by the names of their exports. A protocol has a trial's shape, but is one only as `trial`. */
export function trialsIn(exported: Exports): readonly (readonly [string, Trial])[] {
  const all = Object.entries(exported).toSorted(([a], [b]) => +(b === "trial") - +(a === "trial"));
  return all.flatMap(([name, value], at) =>
    isTrial(value) &&
    (name === "trial" || !isProtocol(value)) &&
    all.findIndex(([, other]) => other === value) === at
      ? [[name, value] as const]
      : [],
  );
}

const trialFields = Object.keys({
  scripts: true,
  roles: true,
  contract: true,
  parties: true,
  server: true,
  streamIterations: true,
  begin: true,
  holds: true,
  cheaters: true,
  free: true,
} satisfies Record<keyof Trial, true>);

/** Returns the fields of a trial that nothing reads. The CLI loads a trial without checking its types. */
export function unknownFields(trial: Trial): readonly string[] {
  return isProtocol(trial) ? [] : Object.keys(trial).filter((key) => !trialFields.includes(key));
}

/** Says what to do about one of {@link unknownFields}. */
export function fieldAdvice(field: string): string {
  if (field === "actions") return "Pass the trial to trialOf, which binds them.";
  const fields = ["actions", ...trialFields.filter((each) => each !== "contract")];
  const meant = nearest(field, fields);
  return meant === undefined ? `A trial has ${fields.join(", ")}.` : `Did you mean '${meant}'?`;
}

/** Where a trial comes from, as plain data. */
export interface TrialPlace {
  /** The paths of the module that exports the trial, or else of the generated modules. */
  readonly modules: readonly string[];
  /** The name of the protocol that it runs. */
  readonly protocol: string;
  /** The name of the trial's export. Without one, the trial has only the protocol's scripts. */
  readonly exported?: string;
}

/** Takes a trial from the loaded modules of its place. */
export function trialFrom(
  modules: readonly Exports[],
  { protocol, exported }: Omit<TrialPlace, "modules">,
): Trial {
  const trial = exported === undefined ? undefined : modules[0]?.[exported];
  if (isTrial(trial)) return trial;
  if (exported !== undefined) throw new TypeError(`the export ${exported} is no longer a trial`);
  const scripts = scriptsIn(modules).filter((script) => script.protocol === protocol);
  return { scripts: Object.fromEntries(scripts.map((script) => [script.role, script])) };
}

const choreographyShape = v.looseObject({
  name: v.string(),
  session: v.string(),
  steps: v.array(v.looseObject({ verb: v.string() })),
});

/** Returns the names of the choreographies that a module exports. */
export function choreographyNames(exported: Exports): readonly string[] {
  return Object.values(exported).flatMap((each) =>
    v.is(choreographyShape, each) ? each.name : [],
  );
}

/** Returns all scripts that the modules export, of any protocol. */
export function scriptsIn(modules: readonly Exports[]): readonly Scripts[string][] {
  return modules.flatMap((exported) => Object.values(exported).filter(isScript));
}

/** Filters out the scripts of protocols that another of these scripts calls. */
export function outermost(scripts: readonly Scripts[string][]): readonly Scripts[string][] {
  // Compare digests, because a callee from another folder can have the name of a protocol here.
  const called = new Set(
    scripts
      .flatMap(({ steps }) => allNodes(steps))
      .flatMap((node) => (node.instruction === "RunSubProtocol" ? node.script.digest : [])),
  );
  return scripts.filter(({ digest }) => !called.has(digest));
}

export function isProtocol(value: unknown): value is AnyProtocol {
  return isTrial(value) && "digest" in value && "roles" in value;
}
