/** What is wrong in a file: a broken rule, or what cannot be read, each at its place. */
import { checkGlobal } from "../dsl/check/check.ts";
import type { DiagnosticCode } from "../dsl/check/diagnostics.ts";
import type { Part, Problem } from "../dsl/check/problem.ts";
import type { SourceLocation } from "../dsl/errors/errors.ts";
import { ProtocolError } from "../dsl/index.ts";
import { present } from "../dsl/support/defined-fields.ts";
import { projection } from "../dsl/projection/project.ts";
import { BrokenRule } from "./read/source.ts";
import type { PlacedChoreography, ProjectedRole, SourceCode } from "./read/source.ts";
import { withDelays } from "../dsl/projection/delayed.ts";

/** One mistake, with its place first and those of what has to do with it after. */
export interface SourceProblem {
  readonly code: DiagnosticCode;
  /** What is wrong: a sentence without its full stop. */
  readonly what: string;
  /** What to do: a sentence without its full stop. */
  readonly todo: string;
  readonly protocol?: string;
  readonly role?: string;
  readonly step?: string;
  /** The local types of two branches that the role cannot tell apart. */
  readonly locals?: Readonly<Record<string, string>>;
  readonly places: readonly [SourceLocation, ...SourceLocation[]];
}

/** The rules that a choreography breaks, or, where it breaks none, what each of its roles does. */
interface Checked<Choreography> {
  readonly problems: readonly SourceProblem[];
  readonly locals: readonly ProjectedRole<Choreography>[];
}

export function checkChoreography<Choreography extends PlacedChoreography>(
  choreography: Choreography,
): Checked<Choreography> {
  const { global } = choreography;
  const locals: ProjectedRole<Choreography>[] = [];
  const problems = checkGlobal(global, (role) => {
    const projected = projection(global, role);
    if (projected.body !== undefined) locals.push({ choreography, role, body: projected.body });
    return projected;
  });
  const delayed = (local: ProjectedRole<Choreography>) => ({
    ...local,
    body: withDelays(global, local.role, local.body),
  });
  if (problems.length === 0) return { problems: [], locals: locals.map(delayed) };
  return { problems: problems.map((problem) => placed(problem, choreography)), locals: [] };
}

function placed(
  { at, also, todo, ...problem }: Problem<SourceCode>,
  choreography: PlacedChoreography,
): SourceProblem {
  const [first, ...others] = also.map((part) => placeOfPart(part, choreography));
  const related = first === undefined ? [] : [first, ...others];
  // A source without a session notation has its mistakes where the steps show them.
  const isWritten = at !== "session" || choreography.sessionPlace !== undefined;
  return {
    ...problem,
    protocol: choreography.global.name,
    todo: isWritten ? todo : "Correct the protocol here",
    places:
      first !== undefined && !isWritten
        ? [first, ...others]
        : [placeOfPart(at, choreography), ...related],
  };
}

function placeOfPart(part: Part<SourceCode>, choreography: PlacedChoreography): SourceLocation {
  const { places, headPlace, sessionPlace = headPlace, endPlace } = choreography;
  switch (part) {
    case "head":
      return headPlace;
    case "session":
      return sessionPlace;
    case "end":
      return endPlace;
    default:
      return places.get(part) ?? headPlace;
  }
}

/** What `error` says of `file`, as a problem with its own rule, or else with the rule `code`. */
export function unreadable(
  code: DiagnosticCode,
  error: ProtocolError,
  file: string,
): SourceProblem {
  const { what, todo, where } = error;
  const { source = { file, line: 1, column: 1 }, ...rest } = where;
  const rule = error instanceof BrokenRule ? error.rule : code;
  return { code: rule, what, todo, ...rest, places: [source] };
}

/** `problem` with each file named as `nameOf` says. */
export function withFiles(
  { places: [first, ...others], ...problem }: SourceProblem,
  nameOf: (path: string) => string,
): SourceProblem {
  const named = (place: SourceLocation): SourceLocation => ({ ...place, file: nameOf(place.file) });
  return { ...problem, places: [named(first), ...others.map(named)] };
}

/** `problem` as an error, for whoever stops at it. */
export function errorOf(problem: SourceProblem): ProtocolError {
  const { code, what, todo, protocol, step, role, places } = problem;
  const where = {
    // The sentence of any other rule names its role itself.
    ...present({ protocol, step, role: code === "AURA1802" ? role : undefined }),
    source: places[0],
  };
  return new ProtocolError({ code: "NotProjectable", what, todo, where });
}

/** One problem for a person: what, what to do, its rule, and what else has to do with it. */
export function problemLines(problem: SourceProblem): readonly string[] {
  const { code, step, places } = problem;
  const [at, ...others] = places.map(({ file, line, column }) => `${file}:${line}:${column}`);
  const which = step === undefined ? "" : `step ${step}: `;
  return [
    `${at}: ${which}${messageOf(problem)} (${code})`,
    ...others.map((other) => `  also at ${other}`),
  ];
}

export function messageOf({ what, todo, role, locals = {} }: SourceProblem): string {
  const types = Object.entries(locals).map(([branch, local]) => `in '${branch}', ${local}`);
  const apart = types.length === 0 ? "" : ` The local types of '${role}': ${types.join("; ")}.`;
  return `${what}. ${todo}.${apart}`;
}
