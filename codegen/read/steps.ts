/**
 * Reads the steps of a builder chain from source into a global type, the description of a protocol
 * for all roles together. Its cases are in the order of `dsl/model/global.ts`.
 */
import { Node } from "ts-morph";
import type { CallExpression, Expression } from "ts-morph";
import type { SourceLocation } from "../../dsl/errors/errors.ts";
import type { Abort, AmountCode, Branch, GlobalStep, Parallel } from "../../dsl/model/global.ts";
import { ProtocolError, everyone } from "../../dsl/index.ts";
import { sharedUndo, sharedWithout } from "../../dsl/check/required-options.ts";
import { nonVerbAdvice } from "../../dsl/check/non-verbs.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import { invalidLength } from "../../dsl/check/checkpoints.ts";
import { UNTIL_CANCELLED } from "../../dsl/model/stream.ts";
import { readCallee } from "./callee.ts";
import {
  Options,
  argument,
  callsAfter,
  callsOfBody,
  labelOf,
  optionsOf,
  stepOptions,
  verbNode,
  verbOf,
} from "./calls.ts";
import { passedActionCode, stepEvent } from "./contract.ts";
import type { Defaults } from "./contract.ts";
import { headerDefaults } from "./header.ts";
import { isResultSchema } from "./mistaken-values.ts";
import type { Language } from "./modules.ts";
import { readRetry } from "./retry.ts";
import { readSealing } from "./sealing.ts";
import { placeOfNode, refuse } from "./source.ts";
import type { SourceCode } from "./source.ts";

/** The state shared by all steps of the choreography that is being read. */
interface ReadContext {
  /** The file's imports of the choreography language, under their local names. */
  readonly language: Language;
  readonly defaults: Defaults;
  /** Collects the read errors, so that one run reports all of them. */
  readonly refused: ProtocolError[];
  /** Collects the position of the label of each step and branch. */
  readonly places: Map<object, SourceLocation>;
  /** The `choreography(…)` calls of this chain and of its callers, to detect recursive calls. */
  readonly openings: ReadonlySet<CallExpression>;
}

/**
 * Returns the result of `read`. If that throws a `ProtocolError`, adds the error to `refused` and
 * returns `undefined`.
 */
export function attempt<T>(refused: ProtocolError[], read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
    refused.push(error);
    return undefined;
  }
}

/**
 * Returns the header's settings for reading steps. If the header is invalid it returns placeholders
 * (such as `within: 1`), so that the error is not repeated at each step.
 */
export function defaultsOf(opening: CallExpression, language: Language): Defaults {
  const header = opening.getArguments()[1];
  const hasWithin =
    Node.isObjectLiteralExpression(header) && header.getProperty("within") !== undefined;
  const unread = { protocol: "", language, within: hasWithin ? 1 : undefined, sealed: false };
  return attempt([], () => headerDefaults(opening, language)) ?? unread;
}

/**
 * Reads `calls` as steps. Those that cannot be read are skipped, and their errors are added to
 * `context.refused`.
 */
export function readSteps(
  calls: readonly CallExpression[],
  context: ReadContext,
): readonly GlobalStep<SourceCode>[] {
  return calls.flatMap((call) => {
    const step = attempt(context.refused, () => readStep(call, context));
    if (step === undefined) return [];
    const [label] = call.getArguments();
    const isLabelled = step.verb !== "abort" || call.getArguments().length > 1;
    context.places.set(
      step,
      placeOfNode(isLabelled && label !== undefined ? label : verbNode(call)),
    );
    return [step];
  });
}

const verbs =
  "broadcast, send, collect, distribute, local, wait, check, choice, rec, again, parallel, call, acquire, release, abort or returns";

function adviceFor(nonVerb: string): string {
  const known = nonVerbAdvice(nonVerb);
  return known === undefined ? `Use ${verbs}` : `Instead, ${known}`;
}

function readStep(call: CallExpression, context: ReadContext): GlobalStep<SourceCode> {
  const verb = verbOf(call);
  switch (verb) {
    case "broadcast":
    case "send":
    case "collect":
    case "distribute":
      return readEventStep(verb, call, context);
    case "local":
      return readLocal(call, context);
    case "wait": {
      const options = stepOptions(call);
      const at = readRoleOrEveryone(options, "at", context);
      const vetoedBy = options.has("vetoedBy") ? { vetoedBy: options.text("vetoedBy") } : {};
      const atLeast = options.has("atLeast") ? { atLeast: options.amount("atLeast") } : {};
      const length = options.has("until")
        ? { epochs: 0, until: readUntil(options) }
        : { epochs: options.amount("epochs") };
      return { verb, label: labelOf(call), at, ...length, ...vetoedBy, ...atLeast };
    }
    case "check": {
      const options = stepOptions(call);
      const of = options.text("of");
      return { verb, label: labelOf(call), at: readRoleOrEveryone(options, "at", context), of };
    }
    case "choice":
      return readChoice(call, context);
    case "rec": {
      const options = stepOptions(call);
      const atMost = readBound(options);
      const last = readLast(options);
      const steps = readSteps(callsOfBody(argument(call, 2)), context);
      return { verb, label: labelOf(call), atMost, ...readCheckpoints(options), ...last, steps };
    }
    case "again":
      return { verb, label: labelOf(call) };
    case "parallel": {
      const blocks = readBranches(argument(call, 1), context);
      return { verb, label: labelOf(call), ...readArbiter(call, context), blocks };
    }
    case "call": {
      const options = stepOptions(call);
      const absent = present({ onAbort: options.absent("onAbort") });
      const more = { ...absent, ...readEach(options), ...readInputs(options, context) };
      return { verb, label: labelOf(call), ...readCallOptions(options, context), ...more };
    }
    case "acquire":
    case "release": {
      const options = stepOptions(call);
      const lock = options.text("lock");
      return { verb, label: labelOf(call), lock, ...readCallOptions(options, context) };
    }
    case "abort":
      return readAbort(call, context);
    case "returns": {
      const todo = "Remove it: returns goes once, at the end of the outermost chain";
      throw refuse(verbNode(call), "returns is used inside a branch, loop or block", todo);
    }
    default:
      throw refuse(verbNode(call), `'${verb}' is not a verb of the language`, adviceFor(verb));
  }
}

/**
 * Reads the options that make a `parallel` step a race. `first` names the arbiter, the role that
 * records which block ended first. `margin`, its time for that, is the header's `within`.
 */
function readArbiter(
  call: CallExpression,
  { defaults }: ReadContext,
): Pick<Parallel<SourceCode>, "first" | "margin"> {
  if (call.getArguments().length < 3) return {};
  const first = optionsOf("parallel", argument(call, 2), false).text("first");
  return { first, ...present({ margin: defaults.within }) };
}

function readLocal(call: CallExpression, context: ReadContext): GlobalStep<SourceCode> {
  const options = stepOptions(call);
  const hasSchema = options.has("result") && isResultSchema(options.value("result"));
  const combines = options.has("combines") ? options.text("combines") : undefined;
  const at = readRoleOrEveryone(options, "at", context);
  const action = readFunction(call, options, "action", at, context);
  const unblinds = readFlag(options, "unblinds");
  const once = readFlag(options, "once");
  if (options.has("undo") && at === everyone)
    throw refuse(options.key("undo"), sharedUndo.what, sharedUndo.todo, "AURA1020");
  // A schema is outside the digest, so devices with different ones would compute different values.
  if (hasSchema && at === everyone)
    throw refuse(
      options.key("result"),
      "a step at everyone takes its type from its action",
      "Leave result out",
      "AURA1020",
    );
  const more = {
    ...(hasSchema && { schema: options.code("result") }),
    ...present({ combines, unblinds, once }),
    ...readUndo(options),
    ...readRetry(options),
  };
  return { verb: "local", label: labelOf(call), at, action, ...more };
}

function readChoice(call: CallExpression, context: ReadContext): GlobalStep<SourceCode> {
  const options = stepOptions(call);
  const label = labelOf(call);
  const by = readRoleOrEveryone(options, "by", context);
  const decide = readFunction(call, options, "decide", by, context);
  const branches = readBranches(options.value("branches"), context);
  return {
    verb: "choice",
    label,
    by,
    ...readOnlyOption(options),
    decide,
    ...readRetry(options),
    branches,
  };
}

/** Reads a `broadcast`, `send`, `collect` or `distribute`. */
function readEventStep(
  verb: "broadcast" | "send" | "collect" | "distribute",
  call: CallExpression,
  context: ReadContext,
): GlobalStep<SourceCode> {
  const options = stepOptions(call, context.defaults.within !== undefined);
  switch (verb) {
    case "broadcast": {
      const message = options.has("pins")
        ? readPin(options, context)
        : readEvent(call, options, context);
      const failover = present({ failover: readFlag(options, "failover") });
      return { verb, label: labelOf(call), ...message, ...readOnlyOption(options), ...failover };
    }
    case "send": {
      const to = options.text("to");
      const toOnly = options.has("toOnly") ? options.code("toOnly") : undefined;
      const more = { ...present({ toOnly }), ...readOnlyOption(options) };
      return { verb, label: labelOf(call), ...readEvent(call, options, context), to, ...more };
    }
    case "collect": {
      const atLeast = options.amount("atLeast");
      return { verb, label: labelOf(call), ...readEvent(call, options, context), atLeast };
    }
    case "distribute": {
      const to = options.text("to");
      const atLeast = options.amount("atLeast");
      return { verb, label: labelOf(call), ...readEvent(call, options, context), to, atLeast };
    }
  }
}

/**
 * Reads a message step with its event and payload. Without a `payload` function, the role passes
 * one at run time, unless the message has no event or schema and so is empty.
 */
function readEvent(call: CallExpression, options: Options, context: ReadContext) {
  const { language, defaults } = context;
  const event = options.has("event") ? options.code("event") : stepEvent(call, options, defaults);
  const place = placeOfNode(argument(call, 0));
  const isEmpty = !options.has("event") && !options.has("schema");
  const implied = isEmpty
    ? { text: "() => ({})", names: [], place, isEmpty }
    : passedActionCode(place, language);
  const payload = options.has("payload") ? options.code("payload") : implied;
  const once = readFlag(options, "once");
  return {
    ...readMessageOptions(options, context),
    event,
    payload,
    ...readSealing(verbOf(call), options, defaults),
    ...present({ once }),
    ...readUndo(options),
    ...readRetry(options),
  };
}

/**
 * Reads a step's `action` or `decide`. If it is omitted the role passes it at run time, which a
 * step of `everyone` does not allow.
 */
function readFunction(
  call: CallExpression,
  options: Options,
  name: "action" | "decide",
  owner: string,
  { language }: ReadContext,
): SourceCode {
  if (options.has(name)) return options.code(name);
  if (owner !== everyone) return passedActionCode(placeOfNode(argument(call, 0)), language);
  const { what, todo } = sharedWithout(name);
  throw refuse(argument(call, 1), what, todo, "AURA1020");
}

/**
 * Reads a pin: a broadcast with `pins`, which fixes the messages of an earlier `collect` that count
 * for everyone. It synthesizes the built-in event, and the payload that lists their hashes.
 */
function readPin(options: Options, context: ReadContext) {
  const invalidOption = ["undo", "retry"].find((option) => options.has(option));
  if (invalidOption !== undefined)
    throw refuse(
      options.key(invalidOption),
      `a pin has no action to ${invalidOption}`,
      `Leave ${invalidOption} out`,
      "AURA1020",
    );
  const { module } = context.language;
  const pins = options.text("pins");
  const place = placeOfNode(options.value("pins"));
  const name = { local: "Pinned", imported: "Pinned", module, attributes: "", typeOnly: false };
  const payload = `({ ${pins} }) => ${pins}.map(({ hash }) => hash)`;
  return {
    ...readMessageOptions(options, context),
    event: { text: "Pinned", names: [name], place },
    payload: { text: payload, names: [], place },
    pins,
  };
}

/**
 * Reads the options that all message steps share: the sender, the deadline, `onTimeout`, `accept`
 * and `commits`.
 */
function readMessageOptions(options: Options, context: ReadContext) {
  const accept = options.has("accept") ? options.code("accept") : undefined;
  const by = options.text("by");
  const within = readWithin(options, context);
  const onTimeout = options.absent("onTimeout");
  const commits = readFlag(options, "commits");
  return { by, ...within, ...present({ onTimeout, accept, commits }) };
}

/**
 * Reads a step's deadline. With a date (`until`) or `interrupts`, `within` is 0 and unused.
 * Otherwise it is the step's own, or else the header's default, which `isHeadWithin` marks.
 */
function readWithin(options: Options, { defaults: { within } }: ReadContext) {
  if (options.has("until")) return { within: 0, until: readUntil(options) };
  if (readFlag(options, "interrupts")) return { within: 0, interrupts: true as const };
  if (options.has("within") || within === undefined) return { within: options.amount("within") };
  return { within, isHeadWithin: true as const };
}

function readUntil(options: Options): SourceCode {
  const value = options.value("until");
  if (!Node.isLiteralExpression(value) && !Node.isNewExpression(value))
    return options.code("until");
  const todo = "Write a function, such as ({ params }) => params.checkIn";
  throw refuse(value, "the option 'until' is not a function", todo, "AURA1020");
}

/** Reads a loop's `checkpointEvery`. `checkGlobal` checks the number's range. */
function readCheckpoints(options: Options): { readonly checkpointEvery?: number } {
  if (!options.has("checkpointEvery")) return {};
  const value = options.value("checkpointEvery");
  if (Node.isNumericLiteral(value)) return { checkpointEvery: value.getLiteralValue() };
  throw refuse(value, invalidLength.what, invalidLength.todo, invalidLength.code);
}

/** Reads a loop's bound: `atMost`, or `until: "cancelled"`. */
function readBound(options: Options): AmountCode<SourceCode> {
  if (!options.has("until")) return options.amount("atMost");
  if (options.text("until") === "cancelled") return UNTIL_CANCELLED;
  const todo = 'Write "cancelled", or bound the recursion with atMost';
  throw refuse(options.value("until"), "the option 'until' has only one value", todo);
}

/**
 * Reads a loop's option `last: type<{ readonly Total: number }>()`, whose keys name the steps whose
 * values the next iteration can read.
 */
function readLast(options: Options): { readonly last?: readonly string[] } {
  if (!options.has("last")) return {};
  const value = options.value("last");
  // Compiled code, such as the built-in protocols, has no types left. It is read only as a callee,
  // and a caller does not need `last`.
  if (value.getSourceFile().getExtension() === ".js") return {};
  const [kept] = Node.isCallExpression(value) ? value.getTypeArguments() : [];
  if (Node.isTypeLiteral(kept)) return { last: kept.getProperties().map((each) => each.getName()) };
  const what = "the option 'last' does not list the steps that the next iteration reads";
  throw refuse(value, what, "Write them out, as in type<{ readonly Total: number }>()");
}

/** Reads `only`, the function that selects the one member of a family that takes the step. */
function readOnlyOption(options: Options): { readonly only?: SourceCode } {
  return options.has("only") ? { only: options.code("only") } : {};
}

function readUndo(options: Options): { readonly undo?: SourceCode } {
  return options.has("undo") ? { undo: options.code("undo") } : {};
}

/** Reads a flag option, which must be the literal `true` or be omitted. */
function readFlag(options: Options, name: string): true | undefined {
  if (!options.has(name)) return undefined;
  const value = options.value(name);
  if (value.getText() === "true") return true;
  throw refuse(
    value,
    `the option '${name}' is not the literal true`,
    "Write true, or leave it out",
  );
}

/** Reads the option `at` or `by`, which is a role's name or `everyone`. */
function readRoleOrEveryone(
  options: Options,
  name: "at" | "by",
  { language }: ReadContext,
): string {
  return language.nameOf(options.value(name)) === everyone ? everyone : options.text(name);
}

/** Reads the branches or blocks in `{ Label: (b) => … }`. */
function readBranches(expression: Expression, context: ReadContext): readonly Branch<SourceCode>[] {
  const parts = new Options(expression);
  return parts.names.map((label) => {
    const calls = attempt(context.refused, () => callsOfBody(parts.value(label))) ?? [];
    const part = { label, steps: readSteps(calls, context) };
    context.places.set(part, placeOfNode(parts.key(label)));
    return part;
  });
}

/** Reads the options of a `call` that runs once for each member of a role. */
function readEach(options: Options) {
  const [atLeast, within] = ["atLeast", "within"].map((name) =>
    options.has(name) ? options.amount(name) : undefined,
  );
  const each = options.has("each") ? options.text("each") : undefined;
  return present({ each, atLeast, within, onTimeout: options.absent("onTimeout") });
}

/** Reads the functions that compute the private inputs of a `call`, by role. */
function readInputs(options: Options, { language }: ReadContext) {
  if (!options.has("inputs")) return {};
  const byRole = new Options(options.value("inputs"));
  const codeOf = (role: string): SourceCode => {
    const value = byRole.value(role);
    if (!Node.isStringLiteral(value)) return byRole.code(role);
    if (value.getLiteralValue() === "passed") return passedActionCode(placeOfNode(value), language);
    const todo = 'Write a function, or "passed" if the role passes it in actions';
    throw refuse(value, `the inputs of '${role}' are a string`, todo, "AURA1020");
  };
  return { inputs: Object.fromEntries(byRole.names.map((role) => [role, codeOf(role)])) };
}

/** Reads the callee, role mapping and params of a `call`, `acquire` or `release`. */
function readCallOptions(options: Options, { openings, defaults }: ReadContext) {
  const choreography = options.value("choreography");
  const { callee, scripts } = readCallee(choreography, (opening, language) => {
    // Stop at a recursive call. The checker reports it.
    if (openings.has(opening)) return [];
    // Discard the callee's read errors. They are reported when that choreography is checked.
    const own = { refused: [], places: new Map(), openings: new Set([...openings, opening]) };
    return readSteps(callsAfter(opening).slice(0, -1), {
      language,
      defaults: defaultsOf(opening, language),
      ...own,
    });
  });
  const roles = new Options(options.value("roles"));
  const place = placeOfNode(choreography);
  return {
    // `names` is empty because a script imports only the callee's script, never its choreography.
    choreography: { text: choreography.getText(), names: [], place, scripts },
    callee,
    roles: Object.fromEntries(roles.names.map((name) => [name, roles.text(name)])),
    params: options.code("params"),
    ...readSealing("call", options, defaults),
  };
}

/** Reads `abort("abort", options)`, whose label may be omitted. */
function readAbort(call: CallExpression, context: ReadContext): Abort<SourceCode> {
  const [first, second] = call.getArguments();
  if (second === undefined && (first === undefined || Node.isStringLiteral(first))) {
    const todo = "Write .abort('abort', { by: ROLE, reason: '…' })";
    throw refuse(first ?? verbNode(call), "abort takes a label and options", todo);
  }
  const options = optionsOf(
    "abort",
    argument(call, call.getArguments().length > 1 ? 1 : 0),
    context.defaults.within !== undefined,
  );
  const by = options.text("by");
  const reason = options.text("reason");
  return { verb: "abort", label: "abort", by, reason, ...readWithin(options, context) };
}
