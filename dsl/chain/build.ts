/**
 * The run-time side of the builder that `choreography()` returns. Each verb appends one step to a
 * frozen global type, and `returns` validates the result. `chain.ts` has the static types.
 */
import { checkGlobal } from "../check/check.ts";
import { keysFault } from "../check/keys.ts";
import {
  atMostWithUntil,
  deadlineFault,
  eventWithSchema,
  lacking,
  pinWithEvent,
  sharedUndo,
  sharedWithout,
} from "../check/required-options.ts";
import { passedAction, standardAbort } from "../model/contract.ts";
import { ProtocolError } from "../errors/errors.ts";
import type { Branch, Callee, GlobalStep, GlobalType } from "../model/global.ts";
import { Pinned, hashesOf } from "../model/pinned.ts";
import { everyone } from "../model/role.ts";
import { sealingOf } from "../model/sealing.ts";
import { UNTIL_CANCELLED } from "../model/stream.ts";
import type { Roles } from "../model/role.ts";
import { present } from "../support/defined-fields.ts";

/** A global type that `returns` has not ended yet. */
type UnfinishedType = Omit<GlobalType<unknown>, "result" | "results">;

/** The options of any verb, untyped. */
type StepOptions = Readonly<Record<string, unknown>>;

/** A callback that builds a branch, a block or a loop body by adding steps to an empty chain. */
type UntypedPart = (chain: UntypedChain) => UntypedChain;

/** The methods of `Chain`, without its compile-time checks. */
interface UntypedChain {
  broadcast(label: string, options: StepOptions): UntypedChain;
  send(label: string, options: StepOptions): UntypedChain;
  collect(label: string, options: StepOptions): UntypedChain;
  distribute(label: string, options: StepOptions): UntypedChain;
  local(label: string, options: StepOptions): UntypedChain;
  wait(label: string, options: StepOptions): UntypedChain;
  check(label: string, options: StepOptions): UntypedChain;
  choice(label: string, options: UntypedChoice): UntypedChain;
  rec(label: string, options: StepOptions, body: UntypedPart): UntypedChain;
  again(label: string): UntypedChain;
  parallel(
    label: string,
    blocks: Readonly<Record<string, UntypedPart>>,
    options?: StepOptions,
  ): UntypedChain;
  call(label: string, options: UntypedCall): UntypedChain;
  acquire(label: string, options: UntypedCall): UntypedChain;
  release(label: string, options: UntypedCall): UntypedChain;
  abort(label: string, options: StepOptions): UntypedChain;
  returns(label: string | Readonly<Record<string, string>>): GlobalType<unknown>;
  /**
   * The steps added so far. The parent chain reads them from the chain that the callback of a
   * branch, block or loop body returns.
   */
  readonly steps: readonly GlobalStep<unknown>[];
}

interface UntypedChoice extends StepOptions {
  readonly branches: Readonly<Record<string, UntypedPart>>;
}

interface UntypedCall extends StepOptions {
  readonly choreography: GlobalType<unknown>;
}

/** The header's options that its steps fall back on. */
interface Defaults {
  readonly within?: unknown;
  readonly sealed?: unknown;
}

interface UntypedHeader extends Defaults {
  readonly roles: Roles;
  readonly session: string;
  readonly abort?: unknown;
  readonly keys?: unknown;
}

/** Returns an empty chain for the choreography `name`. */
export function buildChain(name: string, options: UntypedHeader): UntypedChain {
  const { roles, session, abort = { name: standardAbort }, keys } = options;
  const kinds = Object.entries(roles).map(([role, { kind }]) => [role, kind] as const);
  const byName = Object.freeze(Object.fromEntries(kinds));
  const header = { name, roles: byName, session, abort, ...keysField(name, keys) };
  return extend({ ...header, steps: Object.freeze([]) }, options);
}

/** Validates the header's option `keys`, and returns it as a field of the global type. */
function keysField(protocol: string, keys: unknown): Pick<Callee, "keys"> {
  if (keys === undefined) return {};
  const fault = keysFault(keys);
  if (fault === undefined) return { keys: Object.freeze([keys].flat().map(String).toSorted()) };
  const { what, todo } = fault;
  throw new ProtocolError({ code: "InvalidDeclaration", what, todo, where: { protocol } });
}

/**
 * Returns the chain whose steps so far are those of `unfinished`. Each verb validates its options
 * and returns a new chain, so chains are immutable.
 */
function extend(unfinished: UnfinishedType, defaults: Defaults): UntypedChain {
  const add = (step: StepOptions): UntypedChain => {
    const frozen: unknown = Object.freeze(step);
    // An unchecked cast: the verb's options are stored as the fields of the step's node.
    const steps = Object.freeze([...unfinished.steps, frozen as GlobalStep<unknown>]);
    return extend({ ...unfinished, steps }, defaults);
  };
  const checkedStep = (verb: string, label: string, options: StepOptions): StepOptions => {
    const fault = optionFault(verb, Object.keys(options)) ?? functionOptionFault(verb, options);
    if (fault === undefined)
      return { ...withDefaults(verb, label, options, defaults), verb, label };
    const { what, todo } = fault;
    const where = { protocol: unfinished.name, step: label };
    throw new ProtocolError({ code: "InvalidDeclaration", what, todo, where });
  };
  const plainVerb = (verb: string) => (label: string, options: StepOptions) =>
    add(checkedStep(verb, label, options));
  const callVerb = (verb: string) => (label: string, options: UntypedCall) =>
    add({ ...checkedStep(verb, label, options), callee: calleeOf(options.choreography) });
  const part = (label: string, body: UntypedPart): Branch<unknown> => {
    const { steps } = body(extend({ ...unfinished, steps: Object.freeze([]) }, defaults));
    return Object.freeze({ label, steps });
  };
  const parts = (bodies: Readonly<Record<string, UntypedPart>>) =>
    Object.freeze(Object.entries(bodies).map(([label, body]) => part(label, body)));
  return Object.freeze({
    broadcast: (label: string, options: StepOptions) =>
      add({ ...checkedStep("broadcast", label, options), ...pinFields(options) }),
    send: plainVerb("send"),
    collect: plainVerb("collect"),
    distribute: plainVerb("distribute"),
    local: plainVerb("local"),
    wait: plainVerb("wait"),
    check: plainVerb("check"),
    choice: (label: string, options: UntypedChoice) =>
      add({ ...checkedStep("choice", label, options), branches: parts(options.branches) }),
    rec: (label: string, options: StepOptions, body: UntypedPart) => {
      // `last` only declares a type, so the node does not keep it.
      const { last: _, until, ...step } = checkedStep("rec", label, options);
      const bound = until === "cancelled" ? { atMost: UNTIL_CANCELLED } : {};
      return add({ ...step, ...bound, steps: part(label, body).steps });
    },
    again: (label: string) => add({ verb: "again", label }),
    parallel: (
      label: string,
      blocks: Readonly<Record<string, UntypedPart>>,
      options: StepOptions = {},
    ) => add({ ...checkedStep("parallel", label, options), blocks: parts(blocks) }),
    call: callVerb("call"),
    acquire: callVerb("acquire"),
    release: callVerb("release"),
    // The generator accepts `abort({ … })` without a label, so a file that is written that way must
    // also load.
    abort: (label: string | StepOptions, options: StepOptions) =>
      typeof label === "string"
        ? plainVerb("abort")(label, options)
        : plainVerb("abort")("abort", label),
    returns: (label: string | Readonly<Record<string, string>>) =>
      finish({ ...unfinished, ...resultFields(label) }),
    steps: unfinished.steps,
  });
}

const eventVerbs: ReadonlySet<string> = new Set(["broadcast", "send", "collect", "distribute"]);

/**
 * Fills in defaults for the options that a step omits: its deadline, and a placeholder for each
 * function that a role passes in `actions`. A message without `event` gets a stub that has only a
 * name. That is enough, since only generated scripts run, and the generator declares the full event
 * in them.
 */
function withDefaults(
  verb: string,
  label: string,
  given: StepOptions,
  { within, sealed }: Defaults,
): StepOptions {
  // Drop the options that only the compiler and the generator read.
  const { schema, result: _, retry: _retry, sealed: own, ...written } = given;
  const carriesPayloads = eventVerbs.has(verb) || "choreography" in given;
  const options: StepOptions = {
    ...written,
    ...(carriesPayloads && sealingOf(verb, Object.keys(given), own, sealed)),
  };
  if (verb === "local") return { action: passedAction, ...options };
  if (verb === "choice") return { decide: passedAction, ...options };
  // In a race, the role `first` has the header's `within` to record which block won.
  if ("first" in options && within !== undefined) return { ...options, margin: within };
  if (verb === "wait") return "until" in options ? { ...options, epochs: 0 } : options;
  const timed = withDeadline(options, within);
  if (!eventVerbs.has(verb)) return verb === "abort" ? timed : options;
  const isEmpty = schema === undefined && options["event"] === undefined;
  return { event: { name: label }, payload: isEmpty ? () => ({}) : passedAction, ...timed };
}

/**
 * Sets a step's `within`. It is 0 (unused) if the step has `until` or `interrupts`, and otherwise
 * the step's own or the header's default. `isHeadWithin` marks the default, which counts from when
 * the sender can act.
 */
function withDeadline(options: StepOptions, headerWithin: unknown): StepOptions {
  if ("until" in options || "interrupts" in options) return { ...options, within: 0 };
  if (headerWithin === undefined || options["within"] !== undefined) return options;
  return { ...options, within: headerWithin, isHeadWithin: true };
}

/**
 * Returns the error for a step whose functions do not fit its other options, or `undefined`. The
 * cases are:
 * - `payload` without `schema` or `event`
 * - `undo` at `everyone`
 * - a `local` at `everyone` without `action`, or a `choice` by `everyone` without `decide`
 * - a `local` at one role with neither `action` nor `result`
 */
function functionOptionFault(verb: string, options: StepOptions) {
  const has = (name: string): boolean => name in options;
  if (has("payload") && !has("event") && !has("schema")) return lacking(verb, "payload");
  if (has("undo") && options["at"] === everyone) return sharedUndo;
  if (verb === "local" && !has("action")) {
    if (options["at"] === everyone) return sharedWithout("action");
    return has("result") ? undefined : lacking(verb);
  }
  const isByEveryone = verb === "choice" && options["by"] === everyone;
  return isByEveryone && !has("decide") ? sharedWithout("decide") : undefined;
}

/**
 * Returns the built-in event and payload function of a broadcast with `pins`, which lists the
 * contributions to a `collect` that count.
 */
function pinFields({ pins }: StepOptions): StepOptions {
  return typeof pins === "string" ? { event: Pinned, payload: hashesOf(pins) } : {};
}

/**
 * The argument of `returns` for a choreography without a result. It cannot collide with a label,
 * since labels are capitalized.
 */
const nothing = "nothing";

function resultFields(
  label: string | Readonly<Record<string, string>>,
): Pick<Callee, "result" | "results"> {
  if (typeof label === "object") return { results: Object.freeze({ ...label }) };
  return label === nothing ? {} : { result: label };
}

function calleeOf({ name, roles, keys, result, results, steps }: GlobalType<unknown>): Callee {
  return Object.freeze({ name, roles, steps, ...present({ keys, result, results }) });
}

/**
 * Rules that only the generator enforces. Scripts generated before these rules existed import their
 * choreography, so it must still load.
 */
const generatorOnly: ReadonlySet<string> = new Set(["AURA1514", "AURA1515"]);

/**
 * Checks the finished choreography against the language's rules, and throws for the first
 * violation.
 */
function finish(global: GlobalType<unknown>): GlobalType<unknown> {
  const problem = checkGlobal(global).find(({ code }) => !generatorOnly.has(code));
  if (problem === undefined) return Object.freeze(global);
  const { what, todo, step } = problem;
  throw new ProtocolError({
    code: "InvalidDeclaration",
    what,
    todo,
    where: { protocol: global.name, ...(step === undefined ? {} : { step }) },
  });
}

type Verb = GlobalStep<unknown>["verb"];

const messageOptions = [
  "by",
  "event",
  "schema",
  "payload",
  "within",
  "until",
  "interrupts",
  "onTimeout",
  "accept",
  "once",
  "undo",
  "retry",
  "commits",
];

const singleSenderOptions = [...messageOptions, "only"];

/** The options that a step with `pins` must omit, because the runtime supplies them. */
const suppliedByPin = ["event", "payload"];

const calleeOptions = ["choreography", "roles", "params", "sealed"];

const optionNames: Readonly<Record<Verb, readonly string[]>> = Object.freeze({
  broadcast: [...singleSenderOptions, "pins", "failover"],
  send: [...singleSenderOptions, "to", "toOnly", "sealed"],
  collect: [...messageOptions, "atLeast"],
  distribute: [...messageOptions, "to", "atLeast", "sealed"],
  local: ["at", "action", "result", "combines", "unblinds", "once", "undo", "retry"],
  wait: ["at", "epochs", "until", "vetoedBy", "atLeast"],
  check: ["at", "of"],
  choice: ["by", "only", "decide", "branches", "retry"],
  rec: ["atMost", "until", "last", "checkpointEvery"],
  again: [],
  parallel: ["first"],
  call: [...calleeOptions, "inputs", "each", "atLeast", "within", "onTimeout", "onAbort"],
  acquire: [...calleeOptions, "lock"],
  release: [...calleeOptions, "lock"],
  abort: ["by", "reason", "within"],
});

/**
 * Returns the error for an unknown option of `verb` or for options that conflict, or `undefined` if
 * `given` is valid.
 */
export function optionFault(
  verb: string,
  given: readonly string[],
): { readonly what: string; readonly todo: string; readonly option: string } | undefined {
  if (given.includes("pins") && suppliedByPin.some((name) => given.includes(name))) {
    return { ...pinWithEvent, option: "pins" };
  }
  if (given.includes("schema") && (given.includes("event") || given.includes("pins"))) {
    return { ...eventWithSchema, option: "schema" };
  }
  if (verb === "rec" && given.includes("until") && given.includes("atMost"))
    return { ...atMostWithUntil, option: "until" };
  const names = Object.entries(optionNames).find(([name]) => name === verb)?.[1] ?? [];
  const option = given.find((name) => !names.includes(name));
  if (option === undefined) return deadlineFault(given);
  const what = `'${option}' is not an option of ${verb}`;
  // Removing such an option would publish a payload that was meant for one receiver.
  const isPublic = verb === "broadcast" || verb === "collect";
  if (isPublic && ["to", "sealed", "encrypted"].includes(option)) {
    const todo = `Use ${verb === "collect" ? "distribute" : "send"}, with sealed: true if it is private`;
    return { what: `${what}, which every role reads`, todo, option };
  }
  return { what, todo: `Use one of: ${names.join(", ")}`, option };
}
