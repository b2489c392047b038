/** The options that each verb needs, and the sentence that says so where one is missing. */

/** For a step with an event, which has many options, the sentence names the one that is missing. */
const ofEvent = {
  by: "by, the role that sends",
  to: "to, the role that receives",
  atLeast: "atLeast, the number of members to wait for",
  within: "within, its deadline, or give the head a within for all steps",
  payload:
    "a schema or an event, as the type of its payload (payload takes a function, not a schema)",
  onTimeout: "onTimeout: 'absent', since the session marks the step with '?'",
} as const;

/** As the sentence names them. A step that the session marks with '?' says so itself, too. */
const needed = {
  local: "at, and action or result",
  wait: "at, and epochs or until",
  check: "at and of",
  choice: "by and branches",
  rec: "either atMost or until: 'cancelled'",
  call: "choreography, roles and params, and onAbort to a step with '?'",
  acquire: "lock, choreography, roles and params",
  release: "lock, choreography, roles and params",
  abort: "by, reason, and within here or in the head",
} as const;

type Needed = typeof needed;

/** The options that every step of a verb has. */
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

/** What is wrong where `option` of `verb` is missing, and what to do. */
export function lacking(verb: string, option = "") {
  return {
    what,
    todo: `Give ${verb} ${entryOf(needed, verb) ?? entryOf(ofEvent, option) ?? option}`,
  };
}

/** What is wrong where an author writes the event of a pin, and what to do. */
export const pinWithEvent = Object.freeze({
  what: "the event of a pin is the runtime's",
  todo: "Leave event and payload out",
});

/** What is wrong where a step declares its message twice, and what to do. */
export const eventWithSchema = Object.freeze({
  what: "a step with an event or with pins has its schema already",
  todo: "Leave schema out",
});

/** What is wrong where a recursion has a bound and is declared to have none, and what to do. */
export const boundedStream = Object.freeze({
  what: "a recursion that runs until it is cancelled has no bound",
  todo: "Leave atMost out, or until",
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

/** What is wrong if a step has `until` or `interrupts` beside an option that it excludes. */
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

/** Type level: the same as one sentence, or `Else`. */
export type DeadlineFaultOr<Option extends keyof Exclusive, Given, Else> = [
  Given & keyof Exclusive[Option],
] extends [never]
  ? Else
  : Exclusion<Exclusive[Option], Given, Option>;

type Exclusion<Reasons, Other, Option extends string> = Other extends keyof Reasons & string
  ? `${Reasons[Other] & string}: leave out ${Other} or ${Option}`
  : never;

/** What is wrong where a step at `everyone` has an `undo`, and what to do. */
export const sharedUndo = Object.freeze({
  what: "what everyone computes has no side effect to undo",
  todo: "Move the action to the role that owns the side effect",
});

const shared = "what everyone computes stays in the choreography, so that all run the same code";

/** What is wrong where a step of everyone leaves out `option`, its function. */
export function sharedWithout(option: "action" | "decide") {
  return { what: shared, todo: `Give this step its ${option}` };
}

/** The first option that `verb` needs and that is not among `given`; `"payload"` if that lacks its type. */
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

/** Type level: the same, as one sentence. */
export type Lacking<Verb extends keyof Needed> = `${typeof what}: give ${Verb} ${Needed[Verb]}`;

/** The same for a step with an event, whose options meet the needs `Met`. If that is all of `Needs`, its payload has no type. */
export type LackingOf<Needs, Met> =
  `${typeof what}: add ${(typeof ofEvent)[FirstUnmet<Needs, Met>]}`;

type FirstUnmet<Needs, Met> = [Needs] extends [Met]
  ? "payload"
  : Exclude<Needs, Met> & keyof typeof ofEvent;

export type SharedWithout<Option extends string> = `${typeof shared}: give this step its ${Option}`;
