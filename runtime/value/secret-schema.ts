/**
 * Implements the `secret` schema, which validates a value with an inner schema and wraps it in a
 * box that hides it from logs. It imitates the internals of Valibot and Zod 4, so that it also
 * works nested in their schemas.
 */
import type { Awaitable } from "../../dsl/model/action.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { PayloadSchema, SchemaResult } from "../../dsl/model/event.ts";
import { andThen, isPromise } from "../task.ts";
import { expectedBy, validate } from "./parse.ts";
import { conceal, isSecret } from "./secret.ts";

/** The object that Valibot and Zod 4 pass to a nested schema, and expect back. */
interface Dataset {
  readonly value: unknown;
  readonly issues?: readonly unknown[];
}

export function secretSchema(schema: PayloadSchema<unknown>): PayloadSchema<unknown> {
  const check = (value: unknown): Awaitable<SchemaResult<unknown>> => validateAndBox(schema, value);
  const nested = {
    kind: "schema",
    type: "secret",
    expects: "secret",
    async: false,
    // `schema-node.ts` looks for the inner schema's defaults in this field.
    schema,
    "~run": ({ value }: Dataset) => toValibotResult(check(value)),
    _zod: {
      traits: new Set(["$ZodType"]),
      def: { type: "custom" },
      bag: {},
      run: (given: Dataset) => andThen(check(given.value), (result) => toZodResult(result, given)),
    },
    _parse: (): never => refuseNesting("Zod 3 cannot hold a secret as a field"),
  };
  return { ...nested, "~standard": { version: 1, vendor: "valibot", validate: check } };
}

function validateAndBox(
  schema: PayloadSchema<unknown>,
  given: unknown,
): Awaitable<SchemaResult<unknown>> {
  try {
    const result = validate(schema, isSecret(given) ? given.reveal() : given);
    return isPromise(result)
      ? Promise.resolve(result).then(boxOrRedact, throwRedacted)
      : boxOrRedact(result);
  } catch (error) {
    return throwRedacted(error);
  }
}

/**
 * Boxes a valid value, or replaces the validator's issues, whose messages and paths may quote the
 * secret.
 */
function boxOrRedact(result: SchemaResult<unknown>): SchemaResult<unknown> {
  if (!result.issues) return { value: conceal(result.value) };
  return { issues: [{ message: `invalid secret${expectedBy(result.issues[0])}` }] };
}

/** The errors of `refuseNesting`. They quote no value, so they may be rethrown as they are. */
const nestingErrors = new WeakSet<object>();

function throwRedacted(error: unknown): never {
  if (error instanceof ProtocolError && nestingErrors.has(error)) throw error;
  throw new ProtocolError({
    code: "InvalidInput",
    what: "the schema of a secret threw an exception, which is withheld because it may quote the value",
    todo: "Run the inner schema on a test value to see it",
  });
}

function toValibotResult(result: Awaitable<SchemaResult<unknown>>): Dataset & { typed: boolean } {
  if (isPromise(result)) {
    result.catch(() => undefined);
    return refuseNesting("a secret with an asynchronous schema cannot be a field of this schema");
  }
  if (!result.issues) return { typed: true, value: result.value };
  const issue = { kind: "schema", type: "secret", expected: "a valid secret", received: "secret" };
  const issues = result.issues.map(({ message }) => ({ ...issue, message }));
  return { typed: false, value: undefined, issues };
}

function toZodResult(result: SchemaResult<unknown>, { issues = [] }: Dataset): Dataset {
  const own = (result.issues ?? []).map(({ message }) => ({
    code: "custom",
    expected: "a valid secret",
    path: [],
    message,
  }));
  return { value: result.issues ? undefined : result.value, issues: [...issues, ...own] };
}

function refuseNesting(what: string): never {
  const todo = "Wrap the whole payload instead, as in secret(z.object({ … }))";
  const error = new ProtocolError({ code: "InvalidDeclaration", what, todo });
  nestingErrors.add(error);
  throw error;
}
