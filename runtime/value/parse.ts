/** Runs a Standard Schema validator, which is application code and may misbehave. */
import type { Awaitable } from "../../dsl/model/action.ts";
import type { PayloadSchema, SchemaIssue, SchemaResult } from "../../dsl/model/event.ts";
import { andThen, isPromise, settled } from "../task.ts";
import type { Task } from "../task.ts";
import { byWireOrder } from "./cbor-writer.ts";
import { FLATTEN, TOO_DEEP, fieldName, isTooDeep, mutableCopy } from "./plain.ts";

export type Parsed = { readonly value: unknown } | Unparsed;

/** The type of {@link parse}, for functions that replace it. */
export type Parser = typeof parse;

/** A parse that has no value: it failed or, if `pending` is set, has not finished. */
export interface Unparsed {
  /** The problem, as a clause for an error message. */
  readonly issue: string;
  /** Advice on how to fix the problem. */
  readonly todo?: string;
  readonly cause?: unknown;
  /** The result of an asynchronous validator, for callers that can wait. It never rejects. */
  readonly pending?: Promise<Parsed>;
  /**
   * Set if the rejection came from an asynchronous validator. It may have consulted a service, so
   * its rejection is no proof that the value's sender misbehaved.
   */
  readonly wasAsync?: true;
}

export const NOT_SYNCHRONOUS: Unparsed = {
  issue: "its schema is asynchronous, or threw an exception",
  todo: "Only payloads can have asynchronous schemas. Make this check before starting or joining the session",
};

const MAX_EXPECTED_CHARS = 100;

/**
 * Returns the schema's output or its first issue, and never throws. The issue names the field but
 * omits the validator's message, which may quote a sealed value: an error's text goes on the ledger
 * with the abort.
 * @param schema if `undefined`, every value passes
 */
export function parse(schema: PayloadSchema<unknown> | undefined, value: unknown): Parsed {
  if (schema === undefined) return { value };
  try {
    const result = validate(schema, value);
    if (!isPromise(result)) return toParsed(result);
    const pending = Promise.resolve(result)
      .then(toParsed)
      .then(inKeyOrder)
      .catch((cause: unknown) => exceptionIssue(cause, value));
    return {
      ...NOT_SYNCHRONOUS,
      pending: pending.then((parsed) =>
        "issue" in parsed ? { ...parsed, wasAsync: true } : parsed,
      ),
    };
  } catch (cause) {
    return exceptionIssue(cause, value);
  }
}

/**
 * Parses a value that the schema has accepted before. If a refinement rejects it this time, parses
 * it again without refinements, where the library allows that.
 */
export function parseAccepted(schema: PayloadSchema<unknown> | undefined, value: unknown): Parsed {
  const parsed = parse(schema, mutableCopy(value));
  if (schema === undefined || "value" in parsed) return parsed;
  const retry = (): Parsed => parse(withoutChecks(schema), value);
  const pending = parsed.pending?.then((late) => ("value" in late ? late : awaited(retry())));
  return pending === undefined ? retry() : { ...parsed, pending };
}

/**
 * Returns the schema without its refinements. Zod 4 can skip them, and Valibot marks an output that
 * failed only refinements as `typed`.
 */
function withoutChecks({ _zod: zod, "~standard": standard }: MaybeZod): MaybeZod {
  if (zod?.version?.major === 4) {
    const run: typeof zod.run = (input) => zod.run(input, { async: true, skipChecks: true });
    return { "~standard": standard, _zod: { version: zod.version, run } };
  }
  const typed = (result: SchemaResult<unknown>): SchemaResult<unknown> =>
    Reflect.get(result, "typed") === true ? { value: Reflect.get(result, "value") } : result;
  return {
    "~standard": { ...standard, validate: (value) => andThen(standard.validate(value), typed) },
  };
}

/** Returns the final result of a parse, as a promise if the validator is asynchronous. */
export function awaited(parsed: Parsed): Awaitable<Parsed> {
  return "issue" in parsed ? (parsed.pending ?? parsed) : parsed;
}

/**
 * Checks whether the value is already known to be invalid, without waiting for an asynchronous
 * validator.
 */
export function isRefused(parsed: Parsed): boolean {
  return "issue" in parsed && parsed.pending === undefined;
}

/** Like {@link parse}, but waits for an asynchronous validator. */
export function parseTask(
  schema: PayloadSchema<unknown> | undefined,
  value: unknown,
): Task<Parsed> {
  return settled(awaited(parse(schema, value)));
}

interface ZodResult {
  readonly value: unknown;
  readonly issues: readonly SchemaIssue[];
}

interface MaybeZod extends PayloadSchema<unknown> {
  readonly _zod?: {
    readonly version?: { readonly major: number };
    readonly run: (
      input: ZodResult,
      context: { async: true; skipChecks?: true },
    ) => Awaitable<ZodResult>;
  };
}

/**
 * Runs a validator. Zod's own `validate` first tries a synchronous run and drops the promise of an
 * async check, whose rejection would end the process. So for Zod 4 this makes only the async run,
 * which stays synchronous unless a check returns a promise.
 */
export function validate(schema: MaybeZod, value: unknown): Awaitable<SchemaResult<unknown>> {
  const { _zod: zod, "~standard": standard } = schema;
  if (zod?.version?.major !== 4) return standard.validate(value);
  return andThen(zod.run({ value, issues: [] }, { async: true }), (result) =>
    result.issues.length > 0 ? { issues: result.issues } : { value: result.value },
  );
}

function toParsed(result: SchemaResult<unknown>): Parsed {
  if (!result.issues) return { value: result.value };
  const [issue] = result.issues;
  const path = Array.from(issue?.path ?? [], (part) =>
    typeof part === "object" ? part.key : part,
  );
  return { issue: `its schema refuses ${fieldName(path)}${expectedBy(issue)}` };
}

/**
 * Sorts the output's keys, because an asynchronous validator may add fields in the order in which
 * their checks finish.
 */
function inKeyOrder(parsed: Parsed): Parsed {
  return "value" in parsed ? { value: mutableCopy(parsed.value, byWireOrder) } : parsed;
}

function exceptionIssue(cause: unknown, value: unknown): Parsed {
  // A recursive schema overflows the stack on a circular or very deep value.
  if (isTooDeep(value)) return { issue: `it is ${TOO_DEEP}`, todo: FLATTEN, cause };
  return { issue: "its schema threw an exception", todo: "See this error's cause", cause };
}

/**
 * Describes the expected type for an error message, if the validator reports it without quoting the
 * value.
 */
export function expectedBy(
  issue: (SchemaIssue & Partial<Record<"expected" | "errors" | "code", unknown>>) | undefined,
): string {
  // ArkType's description of several errors at once quotes the value.
  const expected = issue?.errors === undefined ? issue?.expected : undefined;
  if (typeof expected === "string") return `, which takes ${expected.slice(0, MAX_EXPECTED_CHARS)}`;
  return typeof issue?.code === "string" ? ` (${issue.code.slice(0, MAX_EXPECTED_CHARS)})` : "";
}
