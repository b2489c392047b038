/**
 * The required and mutually exclusive options of each verb, with the error messages that the
 * compile-time and run-time checks share.
 */

/**
 * The advice for each required option of a message step. These steps have many options, so the
 * error names only the missing one.
 */
const adviceByOption = {
  by: "by, the role that sends",
  to: "to, the role that receives",
  atLeast: "atLeast, the number of members to wait for",
  within: "within, its deadline, or give the header a within for all steps",
  payload:
    "a schema or an event, as the type of its payload (payload takes a function, not a schema)",
  onTimeout: "onTimeout: 'absent', since the session marks the step with '?'",
  sealed:
    "sealed: true, since other participants can read this message. If they may, write sealed: false, here or in the header",
} as const;

/** The required options of the other verbs, as their error messages list them. */
const adviceByVerb = {
  local: "at, and action or result",
  wait: "at, and epochs or until",
  check: "at and of",
  choice: "by and branches",
  rec: "either atMost or until: 'cancelled'",
  call: "choreography, roles and params, and onAbort to a step with '?'",
  acquire: "lock, choreography, roles and params",
  release: "lock, choreography, roles and params",
  abort: "by, reason, and within here or in the header",
} as const;

type Needed = typeof adviceByVerb;

/** The options that each verb always requires. */
const required: Readonly<Record<string, readonly string[]>> = {
  broadcast: ["by", "within"],
  send: ["by", "to", "within"],
  collect: ["by", "atLeast", "within"],
  distribute: ["by", "to", "atLeast", "within"],
  local: ["at", "action"],
  wait: ["at", "epochs"],
  check: ["at", "of"],
  choice: ["by", "branches"],
  rec: ["atMost"],
  call: ["choreography", "roles", "params"],
  acquire: ["lock", "choreography", "roles", "params"],
  release: ["lock", "choreography", "roles", "params"],
  abort: ["by", "reason", "within"],
};

/** The options that can take the place of a required one. */
const substitutes: Readonly<Record<string, readonly string[]>> = {
  action: ["result"],
  atMost: ["until"],
  epochs: ["until"],
  within: ["until", "interrupts"],
};

const what = "an option is missing";

/** Returns the error for a step of `verb` that lacks the required `option`. */
export function lacking(verb: string, option = "") {
  return {
    what,
    todo: `Give ${verb} ${entryOf(adviceByVerb, verb) ?? entryOf(adviceByOption, option) ?? option}`,
  };
}

/** The error for a broadcast with `pins` that also has `event` or `payload`. */
export const pinWithEvent = Object.freeze({
  what: "the runtime supplies a pin's event and payload",
  todo: "Remove those options",
});

/** The error for a step that has `schema` as well as `event` or `pins`. */
export const eventWithSchema = Object.freeze({
  what: "a step with event or pins already has a schema",
  todo: "Leave schema out",
});

/** The error for a loop that has both `atMost` and `until`. */
export const atMostWithUntil = Object.freeze({
  what: "a recursion that runs until it is cancelled has no bound",
  todo: "Remove atMost or until",
});

/** The options that `until` and `interrupts` exclude, and why. */
const exclusive = {
  until: {
    within: "until takes the place of within",
    epochs: "until takes the place of epochs",
    failover: "a failover vote needs the length of within, not a date",
  },
  interrupts: {
    within: "an interrupt has no deadline of its own",
    until: "an interrupt has no deadline of its own",
    onTimeout: "an interrupt never times out, so it cannot be optional",
  },
} as const;

type Exclusive = typeof exclusive;

/**
 * Returns the error for a step that combines `until` or `interrupts` with an option that it
 * excludes, or `undefined`.
 */
export function deadlineFault(
  given: readonly string[],
): { readonly what: string; readonly todo: string; readonly option: string } | undefined {
  return Object.entries(exclusive)
    .filter(([option]) => given.includes(option))
    .flatMap(([option, others]) =>
      Object.entries(others)
        .filter(([other]) => given.includes(other))
        .map(([other, why]) => ({ what: why, todo: `Leave out ${other} or ${option}`, option })),
    )[0];
}

/**
 * The compile-time form of `deadlineFault`: its message as a string literal type, or `Else` if the
 * options `Given` do not conflict.
 */
export type DeadlineFaultOr<Option extends keyof Exclusive, Given, Else> = [
  Given & keyof Exclusive[Option],
] extends [never]
  ? Else
  : ConflictMessage<Exclusive[Option], Given, Option>;

type ConflictMessage<Reasons, Other, Option extends string> = Other extends keyof Reasons & string
  ? `${Reasons[Other] & string}: leave out ${Other} or ${Option}`
  : never;

/** The error for a step at `everyone` that has an `undo`. */
export const sharedUndo = Object.freeze({
  what: "a step at everyone has no side effect to undo",
  todo: "Move the action to the role that owns the side effect",
});

const sharedNeedsFunction =
  "a step at everyone needs its function in the choreography, so that all devices run the same code";

/** Returns the error for a step at `everyone` that omits its function, `option`. */
export function sharedWithout(option: "action" | "decide") {
  return { what: sharedNeedsFunction, todo: `Give this step its ${option}` };
}

/**
 * Returns the first required option of `verb` that is not in `given`, or `"payload"` if the step
 * has a payload without a `schema` or an `event`.
 */
export function missingOption(verb: string, given: readonly string[]): string | undefined {
  const has = (name: string): boolean => given.includes(name);
  if (has("payload") && !has("event") && !has("schema")) return "payload";
  return entryOf(required, verb)?.find(
    (name) => !has(name) && entryOf(substitutes, name)?.some(has) !== true,
  );
}

function entryOf<T>(table: Readonly<Record<string, T>>, verb: string): T | undefined {
  return Object.hasOwn(table, verb) ? table[verb] : undefined;
}

/** The compile-time error message for a step of `Verb` that lacks a required option. */
export type Lacking<Verb extends keyof Needed> = `${typeof what}: give ${Verb} ${Needed[Verb]}`;

/**
 * The compile-time error message for a message step whose options satisfy only `Met` of the
 * requirements `Needs`. If all are satisfied, the remaining cause is a payload without a type.
 */
export type LackingOf<Needs, Met> =
  `${typeof what}: add ${(typeof adviceByOption)[FirstUnmet<Needs, Met>]}`;

type FirstUnmet<Needs, Met> = [Needs] extends [Met]
  ? "payload"
  : Exclude<Needs, Met> & keyof typeof adviceByOption;

/** The compile-time error message for a step at `everyone` that omits its function, `Option`. */
export type SharedWithout<Option extends string> =
  `${typeof sharedNeedsFunction}: give this step its ${Option}`;
