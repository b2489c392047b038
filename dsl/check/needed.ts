/** The options that each verb needs, and the sentence that says so where one is missing. */

const ofEvent =
  "within here or in the head, a schema or event for a payload, and onTimeout to a step with '?'";

/** As the sentence names them. A step that the session marks with '?' says so itself, too. */
const needed = {
  broadcast: `by, ${ofEvent}`,
  send: `by, to, ${ofEvent}`,
  collect: `by, atLeast, ${ofEvent}`,
  distribute: `by, to, atLeast, ${ofEvent}`,
  local: "at, and action or result",
  wait: "at and epochs",
  check: "at and of",
  choice: "by and branches",
  rec: "atMost",
  call: "choreography, roles and params, and onAbort to a step with '?'",
  acquire: "lock, choreography, roles and params",
  release: "lock, choreography, roles and params",
  abort: "by, reason, and within here or in the head",
} as const;

type Needed = typeof needed;

/** The options that every step of a verb has. */
const required: Readonly<Record<keyof Needed, readonly string[]>> = {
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

const what = "an option is missing";

/** What is wrong where an option of `verb` is missing, and what to do. */
export function lacking(verb: string) {
  return { what, todo: `Give ${verb} ${entryOf(needed, verb) ?? ""}` };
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

const shared = "what everyone computes stays in the choreography, so that all run the same code";

/** What is wrong where a step of everyone leaves out `option`, its function. */
export function sharedWithout(option: "action" | "decide") {
  return { what: shared, todo: `Give this step its ${option}` };
}

/** The first option that `verb` needs and that is not among `given`. */
export function missingOption(verb: string, given: readonly string[]): string | undefined {
  const has = (name: string): boolean => given.includes(name);
  if (has("payload") && !has("event") && !has("schema")) return "schema";
  return entryOf(required, verb)?.find(
    (name) => !has(name) && !(name === "action" && has("result")),
  );
}

function entryOf<T>(table: Readonly<Record<string, T>>, verb: string): T | undefined {
  return Object.hasOwn(table, verb) ? table[verb] : undefined;
}

/** Type level: the same, as one sentence. */
export type Lacking<Verb extends keyof Needed> = `${typeof what}: give ${Verb} ${Needed[Verb]}`;

export type SharedWithout<Option extends string> = `${typeof shared}: give this step its ${Option}`;
