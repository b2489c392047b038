/** Checks a person's answer before the role takes it, so that an invalid one does not end the session. */
import * as v from "valibot";
import { recogniseCopies } from "../../../dsl/support/across-copies.ts";
import type { Awaitable } from "../../../dsl/model/action.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { AnswerIssue, ErrorPlace } from "../../../dsl/errors/errors.ts";
import type { AnyEvent, PayloadSchema, SchemaIssue } from "../../../dsl/model/event.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { addressedStep } from "../../event/addressed.ts";
import { isInTime } from "../../interpreter/dates.ts";
import { nodeOf } from "../../interpreter/frames.ts";
import { branchClosesAt, openBranches } from "../../interpreter/open-branches.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import { settled } from "../../task.ts";
import type { Task } from "../../task.ts";
import { parseTask } from "../../value/parse.ts";
import type { Parsed } from "../../value/parse.ts";
import { FLATTEN, TOO_DEEP, mutableCopy } from "../../value/plain.ts";
import { restore, snapshotOf } from "../../value/snapshot.ts";
import { mayVary } from "../../value/varying.ts";
import { fromWire } from "../../value/wire.ts";
import { readingOf } from "../journal/readings.ts";
import { placeOf } from "../role/role-env.ts";
import { EncodedPayload, encodeAlone, encodePayload, noteNormalized } from "../send/payload.ts";
import type { PromptRequest } from "./asking.ts";
import { isEmptyEvent } from "./empty-message.ts";

export interface ValidAnswer {
  /** The answer as the person gave it, or a `local` step's value. */
  readonly answer: unknown;
  /** The form that is journalled: a payload's wire form, or else the answer itself. */
  readonly stored: unknown;
  /** The value that the role continues with after the person's answer. */
  readonly value: unknown;
}

/**
 * The kind of answer that a step takes: a payload, the name of a branch, or else plain data.
 */
export interface Expected {
  /** The `result` schema of a `local` step. */
  readonly schema?: PayloadSchema<unknown> | undefined;
  readonly writes?: { readonly event: AnyEvent; readonly isSealed: boolean };
  readonly branches?: readonly string[];
  /**
   * The `branches` that can still be chosen. A branch closes when its date passes or it would
   * exceed its loop's `atMost`. Defaults to all.
   */
  readonly open?: readonly string[] | undefined;
}

/**
 * The maximum length of a stored answer, in characters. Payload limits do not suffice: a schema may
 * drop most of a webhook's body, and a `local` step may have none.
 */
const MAX_SNAPSHOT = 1024 * 1024;

/** A prompt's validated answer, as a server stores it until its role runs. */
export interface CheckedAnswer {
  /** The answer, serialised by `snapshotOf`. */
  readonly value: string;
  /**
   * The answer's wire form and its parsed value. Set only if the schema might parse it differently
   * later.
   */
  readonly reading?: string | undefined;
}

/** A deserialised `CheckedAnswer.reading`. `entry` encodes the schema's output for `wire`. */
const readingShape = v.object({ wire: v.unknown(), entry: v.string() });

/**
 * Wraps an answer that was validated earlier. If it is passed to a prompt's `answer`, the role
 * takes it even if its schema would reject it by then.
 */
export class AcceptedAnswer {
  readonly checked: CheckedAnswer;

  // Make `instanceof` work across copies of the package, because `ask` can come from another copy.
  static {
    recogniseCopies(this, "AcceptedAnswer");
  }

  constructor(checked: CheckedAnswer) {
    this.checked = checked;
  }
}

/**
 * Validates an answer to a prompt, and encodes it.
 * @throws ProtocolError `InvalidInput` with `issues`
 */
export function* checkAnswer(request: PromptRequest, answer: unknown): Task<ValidAnswer> {
  if (answer instanceof AcceptedAnswer) return yield* takeAccepted(request, answer.checked);
  const { env, step, state } = request;
  const { label, writes } = step;
  const where = placeOf(env, label);
  if (writes !== undefined) {
    const encoding = encodePayload(
      { ...writes, label },
      payloadOf(writes.event, answer, where),
      env,
    );
    const wire = yield* withIssues(encoding, writes.event, answer, where);
    return { answer, stored: wire, value: new EncodedPayload(wire) };
  }
  const node = nodeOf(state.frames);
  if (node?.instruction === "Branch")
    requireBranch(
      { branches: Object.keys(node.branches), open: branchesAt(request) },
      answer,
      where,
    );
  const plain = plainAnswer(answer, where);
  if (step.schema === undefined) return plain;
  return plainAnswer(yield* parseResult(step.schema, plain.value, where), where);
}

function plainAnswer(answer: unknown, where: ErrorPlace): ValidAnswer {
  return { answer, stored: answer, value: restore(requireSnapshot(answer, where)) };
}

/**
 * Returns the value of a `local` step for an answer of its action or its prompt.
 * @throws ProtocolError `InvalidInput` with `issues`
 */
export function* parseResult(
  schema: PayloadSchema<unknown> | undefined,
  answer: unknown,
  where: ErrorPlace,
): Task<unknown> {
  if (schema === undefined) return answer;
  const parsed = yield* parseTask(schema, mutableCopy(answer));
  if ("value" in parsed) return parsed.value;
  throw invalidAnswerError(
    where,
    `invalid result: ${parsed.issue}`,
    parsed.todo ?? "Answer with a value that matches the step's result schema",
    yield* settled(issuesOf(schema, answer)),
    parsed.cause,
  );
}

/**
 * Returns the branches that a prompt currently offers, without those whose date has passed or that
 * would exceed their loop's `atMost`. Returns `undefined` if its step is not a choice.
 */
export function branchesAt({ env, step, state }: PromptRequest): readonly string[] | undefined {
  if (step.purpose !== "branch") return undefined;
  const open = openBranches(state, state.session).filter((branch) =>
    isInTime(env.time.epoch(), branchClosesAt(branch, state)),
  );
  return Object.freeze(open.map(({ name }) => name));
}

/**
 * Takes an answer that a server has validated and stored. If the schema's output was stored with
 * it, that output is used, and the schema does not run again.
 */
function* takeAccepted(
  request: PromptRequest,
  { value, reading }: CheckedAnswer,
): Task<ValidAnswer> {
  const {
    env,
    step: { label, writes, to },
  } = request;
  const answer = restore(value);
  // An accepted result stands, even if its step has been given a schema since. The exception is a
  // label that several steps share, since an early answer may have passed another one's schema.
  if (request.step.schema !== undefined && !hasSeveralSchemas(env.script, label))
    return plainAnswer(answer, placeOf(env, label));
  const read = reading === undefined ? undefined : v.parse(readingShape, restore(reading));
  if (writes === undefined || read === undefined || !env.rules.comparesResults)
    return yield* checkAnswer(request, answer);
  const { wire, entry } = read;
  const step = to === undefined ? label : addressedStep(label, to);
  env.readings.adopt(
    { author: env.device.id, step, iteration: writes.iteration },
    fromWire(wire),
    entry,
  );
  noteNormalized(label, answer, wire, env);
  return { answer, stored: wire, value: new EncodedPayload(wire) };
}

function hasSeveralSchemas(script: Script, label: string): boolean {
  const schemas = scriptFacts(script).nodes.flatMap((node) =>
    node.instruction === "Compute" && node.label === label ? [node.schema] : [],
  );
  return new Set(schemas).size > 1;
}

/** Validates an answer like `checkAnswer`, for a server that stores it until its role runs. */
export function* acceptAnswer(
  expected: Expected,
  answer: unknown,
  where: ErrorPlace,
): Task<CheckedAnswer> {
  const { writes, branches } = expected;
  const snapshot = requireSnapshot(answer, where);
  if (snapshot.length > MAX_SNAPSHOT)
    throw invalidAnswerError(
      where,
      "the answer is over 1 MiB",
      "Store it elsewhere, and answer with its name",
    );
  if (branches !== undefined) requireBranch(expected, answer, where);
  if (writes === undefined)
    return { value: requireSnapshot(yield* parseResult(expected.schema, answer, where), where) };
  const payload = payloadOf(writes.event, answer, where);
  const wire = yield* withIssues(encodeAlone(writes, payload, where), writes.event, answer, where);
  const { schema } = writes.event;
  if (!mayVary(schema)) return { value: snapshot };
  const parsed = yield* parseTask(schema, fromWire(wire));
  if ("issue" in parsed)
    throw invalidAnswerError(where, parsed.issue, "Answer again", [], parsed.cause);
  const entry = readingOf(snapshotOf(fromWire(wire)), parsed.value);
  return { value: snapshot, reading: requireSnapshot({ wire, entry }, where) };
}

/**
 * Returns the value that the receivers would parse from an answer that `acceptAnswer` has
 * validated.
 */
export function* readAnswer(
  writes: NonNullable<Expected["writes"]>,
  answer: unknown,
  where: ErrorPlace,
): Task<Parsed> {
  const wire = yield* encodeAlone(writes, payloadOf(writes.event, answer, where), where);
  return yield* parseTask(writes.event.schema, fromWire(wire));
}

/**
 * Returns the payload for an answer: the answer itself, or `{}` for an empty message, which refuses
 * `false`.
 */
function payloadOf(event: AnyEvent, answer: unknown, where: ErrorPlace): unknown {
  if (!isEmptyEvent(event)) return answer;
  refuseFalse(answer, where);
  return {};
}

/**
 * Rejects the answer `false` for an empty message. The answer is not sent, so `false` would pass
 * for consent.
 */
function refuseFalse(answer: unknown, where: ErrorPlace): void {
  if (answer !== false) return;
  const todo = "Leave the prompt unanswered to decline, or give the step a schema";
  throw invalidAnswerError(where, "the message is empty, so it cannot say false", todo);
}

/** Runs `encoding`, and adds the schema's issues to an `InvalidInput` error that it throws. */
function* withIssues(
  encoding: Task<unknown>,
  { schema }: AnyEvent,
  answer: unknown,
  where: ErrorPlace,
): Task<unknown> {
  try {
    return yield* encoding;
  } catch (error) {
    if (!(error instanceof ProtocolError) || error.code !== "InvalidInput") throw error;
    const issues = yield* settled(issuesOf(schema, answer));
    const todo = issues.length > 0 ? "Correct this error's issues, and answer again" : error.todo;
    throw invalidAnswerError(where, error.what, todo, issues, error.cause);
  }
}

function requireBranch(
  { branches = [], open = branches }: Expected,
  answer: unknown,
  where: ErrorPlace,
): void {
  if (open.some((branch) => branch === answer)) return;
  const named = branches.find((branch) => branch === answer);
  if (named !== undefined) throw closedBranchError(named, open, where);
  throw invalidAnswerError(
    where,
    "the answer names no branch",
    `Answer with one of: ${open.join(", ")}`,
  );
}

export function closedBranchError(
  name: string,
  open: readonly string[],
  where: ErrorPlace,
): ProtocolError {
  const what = `the branch '${name}' is not open: it would exceed its loop's atMost, or its date has passed`;
  return invalidAnswerError(
    where,
    what,
    `Answer with one of the prompt's branches: ${open.join(", ")}`,
  );
}

/**
 * Checks the value that came with the choice of a branch, if that branch's first step is not a
 * prompt and so takes no value. Throws unless the value is `undefined`.
 * @param isEmpty true if the first step is an empty message, which allows any value but `false`
 */
export function requireNoValue(isEmpty: boolean, answer: unknown, where: ErrorPlace): void {
  if (isEmpty) return refuseFalse(answer, where);
  if (answer === undefined) return;
  const what = "the branch's first step has a function, so it takes no value";
  throw invalidAnswerError(
    where,
    what,
    "Pass undefined as the value, or pass ask as the step's action",
  );
}

function requireSnapshot(answer: unknown, where: ErrorPlace): string {
  const snapshot = snapshotOf(answer);
  if (typeof snapshot === "string") return snapshot;
  throw invalidAnswerError(
    where,
    `the answer cannot be stored: ${snapshot.message}`,
    snapshot.kind === TOO_DEEP
      ? FLATTEN
      : "Answer with plain data, without functions or class instances",
  );
}

function invalidAnswerError(
  where: ErrorPlace,
  what: string,
  todo: string,
  found: readonly AnswerIssue[] = [],
  cause?: unknown,
): ProtocolError {
  const issues = found.length > 0 ? found : [{ path: [], message: what }];
  return new ProtocolError({ code: "InvalidInput", what, todo, where, issues, cause });
}

/** A Standard Schema, with the extra method that it has if it is a Zod schema. */
interface MaybeZod extends PayloadSchema<unknown> {
  readonly safeParseAsync?: (value: unknown) => Awaitable<{ readonly error?: ValidationFailure }>;
}

interface ValidationFailure {
  readonly issues?: readonly SchemaIssue[] | undefined;
}

/**
 * Returns the validator's own messages. They may quote the value, so they stay out of the error's
 * text.
 */
export async function issuesOf(
  schema: MaybeZod | undefined,
  answer: unknown,
): Promise<AnswerIssue[]> {
  const value = mutableCopy(answer);
  try {
    // Prefer Zod's `safeParseAsync`, because its `validate` can leave a rejected promise unhandled
    // (see `parse.ts`).
    const refused: ValidationFailure | undefined =
      schema?.safeParseAsync === undefined
        ? await schema?.["~standard"].validate(value)
        : (await schema.safeParseAsync(value)).error;
    return Array.from(refused?.issues ?? [], ({ path = [], message }) => ({
      path: Array.from(path, (part) => (typeof part === "object" ? part.key : part)),
      message,
    }));
  } catch {
    // The schema's exception is already the error's `cause`.
    return [];
  }
}
