/**
 * Chooses the wire form of a message's payload or of a session's params. Every device, the sender
 * included, parses the wire form with the schema, and all must get the same value, or a receiver
 * could blame an honest sender. That is hard because a schema can transform its input, fill in
 * defaults such as the time, and strip fields. So the sender tries the schema's output first, and
 * then its input with the defaults written in and the stripped fields removed. It sends only a form
 * that parses back to the same output.
 */
import type { PayloadSchema } from "../../dsl/model/event.ts";
import { byWireOrder } from "./cbor-writer.ts";
import { decode, encode } from "./cbor.ts";
import type { CborLimits, CborValue } from "./cbor.ts";
import { settled } from "../task.ts";
import type { Task } from "../task.ts";
import { hasHiddenState, sameValue } from "./canonical.ts";
import { addDefaults } from "./defaults.ts";
import { fixDefaults } from "./fix-defaults.ts";
import { NOT_SYNCHRONOUS, awaited, parse, parseTask } from "./parse.ts";
import type { Unparsed } from "./parse.ts";
import {
  FLATTEN,
  TOO_DEEP,
  Unencodable,
  fieldName,
  isCopyOf,
  mutableCopy,
  partOf,
} from "./plain.ts";
import type { Path } from "./plain.ts";
import { boxes, secretsIn } from "./secret.ts";
import { removeStripped } from "./stripped.ts";
import { fromWire, toWire } from "./wire.ts";
import type { WireOptions } from "./wire.ts";

/** A value's wire form, or the reason why it cannot be sent. */
export type Outgoing = { readonly wire: CborValue } | Unparsed;

/** The schema, limits and options with which a value is sent. */
export interface Sending extends CborLimits, Pick<WireOptions, "untagged"> {
  readonly schema: PayloadSchema<unknown> | undefined;
  /**
   * Set if every device computes the value, and must produce the same bytes whichever release
   * it runs. `fixDefaults` is then skipped.
   */
  readonly isShared?: boolean;
  /** Set if the value is encrypted to its receiver, and so may hold secrets. */
  readonly isSealed?: boolean;
  /**
   * The schema's output with its secrets still in their opaque boxes. Set only if it holds secrets,
   * so that an error can avoid naming the keys inside them.
   */
  readonly boxed?: unknown;
}

/** The issue of a value for which no wire form parses back to the same output. */
const UNSTABLE_SCHEMA: Unparsed = {
  issue: "its schema gives another value each time it parses it",
  todo: "Move clocks and randomness into the action, or into a default that comes before the transform, such as Zod's prefault",
};

/**
 * The synchronous form of {@link outgoingTask}, which returns an issue if the schema is
 * asynchronous. Params need it, because they determine the session id, which `start` returns
 * synchronously.
 */
export function outgoing(value: unknown, sending: Sending): Outgoing {
  const step = outgoingTask(value, sending).next();
  return step.done === true ? step.value : NOT_SYNCHRONOUS;
}

/**
 * Validates a value and returns its wire form. That is the schema's output if parsing it again
 * gives the same value, and otherwise the schema's input.
 */
export function* outgoingTask(given: unknown, sending: Sending): Task<Outgoing> {
  const { schema, isSealed } = sending;
  const before = boxes.count;
  const started = parse(schema, mutableCopy(given));
  // The `secret` schema wraps its value in an opaque box, but a later transform may unwrap it. The
  // output then shows no secret, although the input, which may be sent, has one. So detect secrets
  // by counting the boxes that this parse made.
  const madeSecret = boxes.count > before;
  const parsed = yield* settled(awaited(started));
  if ("issue" in parsed) return parsed;
  const secrets = secretsIn(parsed.value);
  for (const [box, path] of secrets) {
    if (isSealed !== true) return exposedSecretIssue(path);
    // `secret` always makes a new box, so a box from the input has passed through a schema that
    // accepts anything.
    if (secretsIn(given).has(box))
      return { issue: `${fieldName(path)} is a secret`, todo: "Wrap its schema in secret(…)" };
  }
  if (madeSecret && isSealed !== true) return exposedSecretIssue([]);
  const boxed = parsed.value;
  if (!madeSecret && secrets.size === 0) return yield* findWireForm(given, boxed, boxed, sending);
  const revealed = (part: unknown): unknown => mutableCopy(part, undefined, true);
  return yield* findWireForm(revealed(given), revealed(boxed), boxed, { ...sending, boxed });
}

/**
 * Names a field for an error. The keys inside a secret are secret too, so the name stops at the
 * secret.
 */
function safeFieldName(path: Path, sending: Sending): string {
  let part = sending.boxed;
  const end = path.findIndex((key) => (part = partOf(part, String(key))) === undefined);
  return "boxed" in sending && end >= 0
    ? `a part of ${fieldName(path.slice(0, end))}`
    : fieldName(path);
}

/** Returns the issue for a secret in a step that is not encrypted. */
export function exposedSecretIssue(path: Path): Unparsed {
  return {
    issue: `${fieldName(path)} holds a secret`,
    todo: "Send it in a step with sealed: true",
  };
}

/**
 * Finds a wire form that receivers parse to `parsed`, with defaults filled in and stripped fields
 * removed.
 * @param value the schema's input, with its secrets revealed
 * @param plain the schema's output `parsed`, with its secrets revealed
 */
function* findWireForm(
  value: unknown,
  plain: unknown,
  parsed: unknown,
  sending: Sending,
): Task<Outgoing> {
  const { schema } = sending;
  const asOutput = yield* tryWireForm(plain, parsed, sending);
  if (schema === undefined) return asOutput;
  const canSend = (part: unknown): boolean => "wire" in encodeWithinLimits(part, sending);
  const fillDefaults = function* (part: unknown): Task<unknown> {
    return sending.isShared === true ? part : yield* fixDefaults(schema, part, canSend);
  };
  const lacksNoDefault = function* (input: unknown): Task<boolean> {
    return input === (yield* fillDefaults(input));
  };
  // Sending the output is safe if the schema changed nothing, or the output lacks no default.
  // Parsing it again is not proof enough, because a default that reads the clock gives the same
  // value twice within a millisecond.
  if ("wire" in asOutput && (isCopyOf(plain, value) || (yield* lacksNoDefault(plain))))
    return asOutput;
  // Sort the keys as receivers will see them, because a transform may depend on their order.
  const inputWithDefaults = mutableCopy(yield* fillDefaults(value), byWireOrder);
  const ordered = yield* parseTask(schema, mutableCopy(inputWithDefaults));
  if ("issue" in ordered) return ordered;
  const output = ordered.value;
  // Also write into the input the defaults that only the output reveals, such as a random id.
  yield* addDefaults(
    schema,
    { input: inputWithDefaults, output: mutableCopy(output, undefined, true) },
    canSend,
  );
  const tryWithoutStripped = function* (
    mayOmit: (input: unknown) => Task<boolean>,
  ): Task<Outgoing> {
    const input = mutableCopy(inputWithDefaults);
    const undecided = yield* removeStripped(schema, input, output, mayOmit);
    if (undecided === undefined)
      return yield* tryWireForm(yield* fillDefaults(input), output, sending);
    return {
      issue: `its schema returns a class instance or function, which hides whether ${safeFieldName(undecided, sending)} is used or stripped`,
      todo: "Omit that field, give it a specific type in the schema, or create the instance in an action",
    };
  };
  // A field looks stripped if the output is the same without it, but it may merely equal its
  // current default. So if the first try proves unstable, try again and keep such fields. An output
  // with hidden state cannot be compared, and goes straight to the second try.
  const result = hasHiddenState(output)
    ? UNSTABLE_SCHEMA
    : yield* tryWithoutStripped(() => settled(true));
  return result === UNSTABLE_SCHEMA ? yield* tryWithoutStripped(lacksNoDefault) : result;
}

/**
 * Returns the wire form of `value` if receivers would parse it to `output`, or else the issue. It
 * first omits `undefined` fields, and then keeps them, for a schema that requires their keys.
 */
function* tryWireForm(value: unknown, output: unknown, sending: Sending): Task<Outgoing> {
  let refusal = UNSTABLE_SCHEMA;
  for (const keepUndefined of [false, true]) {
    const result = encodeWithinLimits(value, { keepUndefined, ...sending });
    if ("issue" in result) return result;
    const read = yield* parseTask(sending.schema, fromWire(result.wire));
    if ("issue" in read) {
      const todo =
        "Make the schema accept the decoded value every time. A Buffer arrives as a Uint8Array";
      refusal = { todo, ...read, issue: `after decoding, ${read.issue}` };
      continue;
    }
    refusal = UNSTABLE_SCHEMA;
    if (sameValue(read.value, output)) return result;
    // The untagged encoding turns small bigints into numbers, for all devices alike.
    if (sending.untagged === true && value === output && sameValue(read.value, result.wire))
      return result;
  }
  return refusal;
}

/** Encodes a value within the size and depth limits, without consulting the schema. */
function encodeWithinLimits(value: unknown, options: WireOptions & Sending): Outgoing {
  try {
    const bytes = encode(toWire(value, options));
    if (bytes.length <= options.maxBytes) return { wire: decode(bytes, options) };
    return {
      issue: `it takes ${bytes.length} bytes, and the limit is ${options.maxBytes}`,
      todo: "Send it in parts, or send a hash and transfer the data separately",
    };
  } catch (error) {
    if (!(error instanceof Unencodable)) throw error;
    return {
      issue: `${safeFieldName(error.path, options)} is ${error.kind}, which cannot be sent`,
      todo:
        error.kind === TOO_DEEP
          ? FLATTEN
          : "Use finite numbers, bigints, strings, booleans, null, Uint8Arrays, Dates, arrays and plain objects",
    };
  }
}
