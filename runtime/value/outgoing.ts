/**
 * Chooses the wire form of a payload or of params. Every device, the sender included, reads `parse(fromWire(wire))`, and
 * the sender checks beforehand that this gives the schema's output. So no receiver blames an honest sender.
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

export type Outgoing = { readonly wire: CborValue } | Unparsed;

export interface Sending extends CborLimits, Pick<WireOptions, "format1"> {
  readonly schema: PayloadSchema<unknown> | undefined;
  /**
   * Set if every device computes the value, and must produce the same bytes even if it runs an
   * earlier release.
   */
  readonly isShared?: boolean;
  /** Set if the value is encrypted to its receiver, and so may hold secrets. */
  readonly isSealed?: boolean;
  /**
   * The schema's output, set if the value holds secrets. An error names only the fields that are
   * visible outside the secrets.
   */
  readonly boxed?: unknown;
}

const unstable: Unparsed = {
  issue: "its schema gives another value each time it parses it",
  todo: "Move clocks and randomness into the action, or into a default that comes before the transform, such as Zod's prefault",
};

/**
 * The synchronous form of {@link outgoingTask}, for params: they determine the session id, which
 * `start` returns synchronously.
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
  // Detect a secret even if a transform has unwrapped it, because the input would then be sent.
  const hasBoxed = boxes.count > before;
  const parsed = yield* settled(awaited(started));
  if ("issue" in parsed) return parsed;
  const secrets = secretsIn(parsed.value);
  for (const [box, path] of secrets) {
    if (isSealed !== true) return exposed(path);
    // `secret` always makes a new box, so a box from the input has passed through a schema that
    // accepts anything.
    if (secretsIn(given).has(box))
      return { issue: `${fieldName(path)} is a secret`, todo: "Wrap its schema in secret(…)" };
  }
  if (hasBoxed && isSealed !== true) return exposed([]);
  const boxed = parsed.value;
  if (!hasBoxed && secrets.size === 0) return yield* wireFor(given, boxed, boxed, sending);
  const revealed = (part: unknown): unknown => mutableCopy(part, undefined, true);
  return yield* wireFor(revealed(given), revealed(boxed), boxed, { ...sending, boxed });
}

/**
 * Names a field for an error. The keys inside a secret are secret too, so the name stops at the
 * secret.
 */
function nameOf(path: Path, sending: Sending): string {
  let part = sending.boxed;
  const end = path.findIndex((key) => (part = partOf(part, String(key))) === undefined);
  return "boxed" in sending && end >= 0
    ? `a part of ${fieldName(path.slice(0, end))}`
    : fieldName(path);
}

export function exposed(path: Path): Unparsed {
  return {
    issue: `${fieldName(path)} holds a secret`,
    todo: "Send it in a step with sealed: true",
  };
}

/**
 * Finds a wire form that receivers parse to `parsed`, with defaults filled in and stripped fields
 * removed.
 * @param plain the schema's output `parsed`, with its secrets revealed
 */
function* wireFor(
  value: unknown,
  plain: unknown,
  parsed: unknown,
  sending: Sending,
): Task<Outgoing> {
  const { schema } = sending;
  const asOutput = yield* candidate(plain, parsed, sending);
  if (schema === undefined) return asOutput;
  const canSend = (part: unknown): boolean => "wire" in encoded(part, sending);
  const fix = function* (part: unknown): Task<unknown> {
    return sending.isShared === true ? part : yield* fixDefaults(schema, part, canSend);
  };
  const isFixed = function* (input: unknown): Task<boolean> {
    return input === (yield* fix(input));
  };
  // Also check for defaults: one that reads the clock gives the same value twice within a
  // millisecond, so reparsing cannot reveal it.
  if ("wire" in asOutput && (isCopyOf(plain, value) || (yield* isFixed(plain)))) return asOutput;
  // Sort the keys as receivers will see them, because a transform may depend on their order.
  const full = mutableCopy(yield* fix(value), byWireOrder);
  const ordered = yield* parseTask(schema, mutableCopy(full));
  if ("issue" in ordered) return ordered;
  const output = ordered.value;
  yield* addDefaults(
    schema,
    { input: full, output: mutableCopy(output, undefined, true) },
    canSend,
  );
  const stripped = function* (mayOmit: (input: unknown) => Task<boolean>): Task<Outgoing> {
    const input = mutableCopy(full);
    const undecided = yield* removeStripped(schema, input, output, mayOmit);
    if (undecided === undefined) return yield* candidate(yield* fix(input), output, sending);
    return {
      issue: `its schema returns a class instance or function, which hides whether ${nameOf(undecided, sending)} is used or stripped`,
      todo: "Omit that field, give it a specific type in the schema, or create the instance in an action",
    };
  };
  // A field that looks stripped may merely equal its current default. If the output then proves
  // unstable, try again and keep such fields.
  const result = hasHiddenState(output) ? unstable : yield* stripped(() => settled(true));
  return result === unstable ? yield* stripped(isFixed) : result;
}

/** Returns the wire form of `value` if receivers would parse it to `output`, or else the issue. */
function* candidate(value: unknown, output: unknown, sending: Sending): Task<Outgoing> {
  let refusal = unstable;
  for (const keepUndefined of [false, true]) {
    const result = encoded(value, { keepUndefined, ...sending });
    if ("issue" in result) return result;
    const read = yield* parseTask(sending.schema, fromWire(result.wire));
    if ("issue" in read) {
      const todo =
        "Make the schema accept the decoded value every time. A Buffer arrives as a Uint8Array";
      refusal = { todo, ...read, issue: `after decoding, ${read.issue}` };
      continue;
    }
    refusal = unstable;
    if (sameValue(read.value, output)) return result;
    // Format 1 turns small bigints into numbers, for all devices alike.
    if (sending.format1 === true && value === output && sameValue(read.value, result.wire))
      return result;
  }
  return refusal;
}

function encoded(value: unknown, options: WireOptions & Sending): Outgoing {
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
      issue: `${nameOf(error.path, options)} is ${error.kind}, which cannot be sent`,
      todo:
        error.kind === TOO_DEEP
          ? FLATTEN
          : "Use finite numbers, bigints, strings, booleans, null, Uint8Arrays, Dates, arrays and plain objects",
    };
  }
}
