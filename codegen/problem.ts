/** Attaches source positions to rule violations and read errors, and formats them for users. */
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

/** One error in a source file. `places` has its position first, followed by related positions. */
export interface SourceProblem {
  readonly code: DiagnosticCode;
  /** The description of the problem, as a sentence without a full stop. */
  readonly what: string;
  /** The advice for fixing it, as a sentence without a full stop. */
  readonly todo: string;
  readonly protocol?: string;
  readonly role?: string;
  readonly step?: string;
  /**
   * The local types (the role's part of the steps) of two branches that the role cannot tell apart,
   * by branch label.
   */
  readonly locals?: Readonly<Record<string, string>>;
  readonly places: readonly [SourceLocation, ...SourceLocation[]];
  /** The paths that occur in `what`. */
  readonly files?: readonly string[];
}

/**
 * The result of checking a choreography: its problems or, if it has none, the projection of each
 * role.
 */
interface Checked<Choreography> {
  readonly problems: readonly SourceProblem[];
  readonly locals: readonly ProjectedRole<Choreography>[];
}

/**
 * Checks a choreography against the language's rules and, if it passes, projects it onto each role.
 * Each projected wait is extended by the time that its sender may need to reach the step.
 */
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
  const withLongerWaits = (local: ProjectedRole<Choreography>) => ({
    ...local,
    body: withDelays(global, local.role, local.body),
  });
  if (problems.length === 0) return { problems: [], locals: locals.map(withLongerWaits) };
  return {
    problems: problems.map((problem) => withSourcePositions(problem, choreography)),
    locals: [],
  };
}

/**
 * Converts a rule violation, which points at steps or at the header, to one with source positions.
 */
function withSourcePositions(
  { at, also, todo, ...problem }: Problem<SourceCode>,
  choreography: PlacedChoreography,
): SourceProblem {
  const [first, ...others] = also.map((part) => placeOfPart(part, choreography));
  const related = first === undefined ? [] : [first, ...others];
  // A Scribble source has no session type to point at, so report the error at the offending step.
  const existsInSource = at !== "session" || choreography.sessionPlace !== undefined;
  return {
    ...problem,
    protocol: choreography.global.name,
    todo: existsInSource ? todo : "Correct the protocol here",
    places:
      first !== undefined && !existsInSource
        ? [first, ...others]
        : [placeOfPart(at, choreography), ...related],
  };
}

function placeOfPart(part: Part<SourceCode>, choreography: PlacedChoreography): SourceLocation {
  const { places, headerPlace, sessionPlace = headerPlace, endPlace } = choreography;
  switch (part) {
    case "head":
      return headerPlace;
    case "session":
      return sessionPlace;
    case "end":
      return endPlace;
    default:
      return places.get(part) ?? headerPlace;
  }
}

/**
 * Converts a read error in `file` to a problem. It keeps the error's own rule if it has one, and
 * otherwise gets `code`.
 */
export function readErrorToProblem(
  code: DiagnosticCode,
  error: ProtocolError,
  file: string,
): SourceProblem {
  const { what, todo, where } = error;
  const { source = { file, line: 1, column: 1 }, ...rest } = where;
  const rule = error instanceof BrokenRule ? error.rule : code;
  return { code: rule, what, todo, ...rest, places: [source] };
}

/** Returns `problem` with each file path mapped through `nameOf`. */
export function withFiles(
  { places: [first, ...others], files = [], ...problem }: SourceProblem,
  nameOf: (path: string) => string,
): SourceProblem {
  const named = (place: SourceLocation): SourceLocation => ({ ...place, file: nameOf(place.file) });
  const what = files.reduce(
    (text, path) => text.replaceAll(path, () => nameOf(path)),
    problem.what,
  );
  return { ...problem, what, places: [named(first), ...others.map(named)] };
}

/** Converts `problem` to a `ProtocolError`, for callers that throw it. */
export function errorOf(problem: SourceProblem): ProtocolError {
  const { code, what, todo, protocol, step, role, places } = problem;
  const where = {
    // Only an error in reading the source (AURA1802) needs the role here. The messages of the other
    // rules already name it.
    ...present({ protocol, step, role: code === "AURA1802" ? role : undefined }),
    source: places[0],
  };
  const error = new ProtocolError({ code: "NotProjectable", what, todo, where });
  // The message ends in the rule's code, as the lines of `aura check` do.
  error.message += ` (${code})`;
  return error;
}

/**
 * Formats a problem for the terminal: its position, message, advice and rule, and then a line for
 * each related position.
 */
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
  const localTypesNote =
    types.length === 0 ? "" : ` The local types of '${role}': ${types.join("; ")}.`;
  return `${what}. ${todo}.${localTypesNote}`;
}
