/** Checks a person's answer before the role takes it, so that an invalid one does not end the session. */
import type { Awaitable } from "../../../dsl/action.ts";
import { ProtocolError } from "../../../dsl/errors.ts";
import type { AnswerIssue } from "../../../dsl/errors.ts";
import type { PayloadSchema, SchemaIssue } from "../../../dsl/event.ts";
import { nodeOf } from "../../interpreter/frames.ts";
import { settled } from "../../task.ts";
import type { Task } from "../../task.ts";
import { mutableCopy } from "../../value/plain.ts";
import { restore, snapshotOf } from "../../value/snapshot.ts";
import { placeOf } from "../role/role-env.ts";
import { EncodedPayload, encodePayload } from "../send/payload.ts";
import type { Question } from "./asking.ts";

export interface ValidAnswer {
  /** As it was given. */
  readonly answer: unknown;
  /** What the journal holds. */
  readonly stored: unknown;
  /** What the role continues with. */
  readonly value: unknown;
}

/** @throws ProtocolError `InvalidInput` with `issues` */
export function* checkAnswer({ env, step, state }: Question, answer: unknown): Task<ValidAnswer> {
  const { label, writes } = step;
  const refusal = (
    what: string,
    todo: string,
    issues: readonly AnswerIssue[] = [],
    cause?: unknown,
  ) =>
    new ProtocolError({
      code: "InvalidInput",
      what,
      todo,
      where: placeOf(env, label),
      issues: issues.length > 0 ? issues : [{ path: [], message: what }],
      cause,
    });
  if (writes !== undefined) {
    try {
      const wire = yield* encodePayload({ ...writes, label }, answer, env);
      return { answer, stored: wire, value: new EncodedPayload(wire) };
    } catch (error) {
      if (!(error instanceof ProtocolError) || error.code !== "InvalidInput") throw error;
      const issues = yield* settled(issuesOf(writes.event.schema, answer));
      const todo = issues.length > 0 ? "Correct this error's issues, and answer again" : error.todo;
      throw refusal(error.what, todo, issues, error.cause);
    }
  }
  const node = nodeOf(state.frames);
  const branches = node?.instruction === "Branch" ? Object.keys(node.branches) : undefined;
  if (branches?.some((branch) => branch === answer) === false)
    throw refusal("the answer names no branch", `Answer with one of: ${branches.join(", ")}`);
  const snapshot = snapshotOf(answer);
  if (typeof snapshot === "string") return { answer, stored: answer, value: restore(snapshot) };
  throw refusal(
    `the answer cannot be stored: ${snapshot.message}`,
    "Answer with plain data, without functions or class instances",
  );
}

interface MaybeZod extends PayloadSchema<unknown> {
  readonly safeParseAsync?: (value: unknown) => Awaitable<{ readonly error?: Refused }>;
}

interface Refused {
  readonly issues?: readonly SchemaIssue[] | undefined;
}

/** The validator's own messages. They may quote the value, so they stay out of the error's text. */
async function issuesOf(schema: MaybeZod | undefined, answer: unknown): Promise<AnswerIssue[]> {
  const value = mutableCopy(answer);
  try {
    // Zod's `validate` can leave a rejected promise unhandled: see `parse.ts`.
    const refused: Refused | undefined =
      schema?.safeParseAsync === undefined
        ? await schema?.["~standard"].validate(value)
        : (await schema.safeParseAsync(value)).error;
    return Array.from(refused?.issues ?? [], ({ path = [], message }) => ({
      path: Array.from(path, (part) => (typeof part === "object" ? part.key : part)),
      message,
    }));
  } catch {
    // The error's cause has what the schema threw.
    return [];
  }
}
