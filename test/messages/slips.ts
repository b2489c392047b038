/**
 * Every slip that an author can make in the options of a step: for each verb, each option left out,
 * misspelt, and given what it does not take.
 */

/** One slip, in a program of its own. */
export interface Slip {
  /** The verb, what was done, and to which option. */
  readonly name: string;
  readonly text: string;
  /** The lines of the step's label and of the option. */
  readonly lines: readonly number[];
}

/** Each option with its right value, and with wrong ones. */
type Row = Readonly<Record<string, readonly [right: string, ...wrong: string[]]>>;

interface Sample {
  readonly session: string;
  readonly verb: string;
  readonly label: string;
  readonly options: Row;
  /** Options that can be left out. */
  readonly optional?: readonly string[];
  readonly before?: string;
  /** What follows the options, as the body of a recursion. */
  readonly after?: string;
  /** The steps up to the end. */
  readonly end?: string;
}

const retry = ["{ attempts: 2 }", "3", '{ delay: "1s" }', '{ attempts: 2, delay: "soon" }'];
const sent: Row = {
  by: ['"chair"', '"voter"', '"guest"'],
  event: ["Asked", "5"],
  payload: ["ask", "() => 5", "({ Later }) => Later"],
  within: ["5", '"soon"'],
  accept: ["isFair", "() => true"],
  once: ["true", '"yes"'],
  undo: ["() => 0", "5"],
  retry,
};
const family: Row = { ...sent, by: ['"voter"', '"chair"', '"guest"'] };
const late: Row = { onTimeout: ['"absent"', '"later"'] };
const nested: Row = {
  choreography: ["audit", "5"],
  roles: [
    '{ leader: "chair", helper: "voter" }',
    '{ leader: "chair" }',
    '{ leader: "voter", helper: "voter" }',
    '{ leader: "guest", helper: "voter" }',
  ],
  params: ["() => ({ year: 1 })", '() => ({ year: "one" })'],
};
const jobs = 'choreography: job, roles: { leader: "chair", helper: "voter" }, params: () => ({})';
const keys =
  '{ lock: "keys", choreography: audit, roles: { leader: "chair", helper: "voter" }, params: () => ({ year: 1 }) }';
const branches = `{
      Yes: (b) => b.broadcast("Yes", { by: "chair", event: Asked, payload: ask, within: 5 }),
      No: (b) => b.broadcast("No", { by: "chair", event: Asked, payload: ask, within: 5 }),
    }`;

/** One member of a family. */
const chosen = ["({ session }) => session", "5"] as const;

/** Each sending verb, with what it needs beside a schema and a deadline. */
const senders = Object.entries({
  broadcast: 'by: "chair"',
  send: 'by: "chair", to: "clerk"',
  collect: 'by: "voter", atLeast: 2',
  distribute: 'by: "voter", to: "chair", atLeast: 2',
}).map(([verb, rest]) => ({ verb, rest, session: rest.includes("atLeast") ? "Ask*" : "Ask" }));

/** A step of a contract for each sending verb. */
const open = senders.map(({ verb, rest, session }): Sample => ({
  session,
  verb,
  label: "Ask",
  options: { within: [`5, ${rest}`], schema: ["Asked.schema", "5"] },
  optional: ["within", "schema"],
}));

const until = ["() => new Date(0)", '"soon"', "() => 5", "({ Later }) => Later"] as const;

const dated = senders.map(({ verb, rest, session }): Sample => ({
  session,
  verb,
  label: "Ask",
  options: { schema: [`Asked.schema, ${rest}`], until },
  optional: ["schema", "until"],
}));

const interrupts = senders.map(({ verb, rest, session }): Sample => ({
  session: `first ( Rest || ${session} )`,
  verb,
  label: "Ask",
  before: `.parallel("Rest || Ask", { Rest: (b) => b.wait("Rest", { at: "chair", epochs: 5 }), Ask: (b) => b`,
  options: { schema: [`Asked.schema, ${rest}`], interrupts: ["true", '"yes"', "true, within: 5"] },
  optional: ["schema", "interrupts"],
  end: ' }, { first: "chair" })',
}));

const samples: readonly Sample[] = [
  ...open,
  ...dated,
  ...interrupts,
  {
    session: "Rest",
    verb: "wait",
    label: "Rest",
    options: { at: ["everyone"], until },
    optional: ["until"],
  },
  ...open
    .filter(({ session }) => session === "Ask")
    .map((sample): Sample => ({
      ...sample,
      options: { ...sample.options, commits: ["true", '"yes"'] },
      optional: ["within", "schema", "commits"],
    })),
  {
    session: "Plan",
    verb: "local",
    label: "Plan",
    options: { at: ['"chair"'], result: ["type<number>()", "5"] },
  },
  {
    session: "Plan",
    verb: "local",
    label: "Plan",
    options: {
      action: ['() => 1, at: "chair"'],
      once: ["true", '"yes"'],
      undo: ["() => 0", "5"],
      retry,
    },
    optional: ["once", "undo", "retry"],
  },
  {
    session: "Ask",
    verb: "broadcast",
    label: "Ask",
    options: { event: ['Asked, by: "voter", payload: ask, within: 5'], only: chosen },
    optional: ["only"],
  },
  {
    session: "Ask",
    verb: "send",
    label: "Ask",
    options: { event: ['Asked, by: "voter", to: "chair", payload: ask, within: 5'], only: chosen },
    optional: ["only"],
  },
  {
    session: "Ask",
    verb: "broadcast",
    label: "Ask",
    options: sent,
    optional: ["once", "undo", "retry", "accept", "payload"],
  },
  {
    session: "Vote* . Pin",
    verb: "broadcast",
    label: "Pin",
    before: '.collect("Vote", { by: "voter", event: Asked, payload: ask, within: 5, atLeast: 2 })',
    options: {
      by: ['"chair"', '"voter"', '"guest"'],
      pins: ['"Vote"', '"Later"', "5", '"Vote", event: Asked'],
      within: ["5", '"soon"'],
    },
    optional: ["pins"],
  },
  {
    session: "Ask?",
    verb: "broadcast",
    label: "Ask",
    options: { ...sent, ...late },
    optional: ["once", "undo", "retry", "accept", "payload"],
  },
  {
    session: "Ask?",
    verb: "send",
    label: "Ask",
    options: { ...sent, ...late, to: ['"clerk"', '"chair"', '"guest"'], sealed: ["true", "5"] },
    optional: ["once", "undo", "retry", "accept", "payload", "sealed"],
  },
  {
    session: "Ask*?",
    verb: "collect",
    label: "Ask",
    options: { ...family, ...late, atLeast: ['"all"', '"most"', "true"] },
    optional: ["once", "undo", "retry", "accept", "payload"],
  },
  {
    session: "Ask*?",
    verb: "distribute",
    label: "Ask",
    options: {
      ...family,
      ...late,
      to: ['"voter"', '"guest"'],
      atLeast: ['"all"', '"most"'],
      sealed: ["true", "5"],
    },
    optional: ["once", "undo", "retry", "accept", "payload", "sealed"],
  },
  {
    session: "Vote* . Count",
    verb: "local",
    label: "Count",
    before: '.collect("Vote", { by: "voter", event: Asked, payload: ask, within: 5, atLeast: 2 })',
    options: {
      at: ["everyone", '"guest"'],
      action: ["() => 1", "() => {}", "({ Later }) => Later", "5"],
      combines: ['"Vote"', '"Later"'],
    },
    optional: ["combines"],
  },
  {
    session: "Vote* . Count",
    verb: "local",
    label: "Count",
    before: '.collect("Vote", { by: "voter", event: Asked, payload: ask, within: 5, atLeast: 2 })',
    options: { action: ['() => 1, at: everyone, combines: "Vote"'], unblinds: ["true", '"yes"'] },
    optional: ["unblinds"],
  },
  {
    session: "Rest",
    verb: "wait",
    label: "Rest",
    options: {
      at: ["everyone", '"guest"'],
      epochs: ["5", '"long"'],
      vetoedBy: ['"voter"', '"chair"'],
    },
    optional: ["vetoedBy"],
  },
  {
    session: "Rest",
    verb: "wait",
    label: "Rest",
    options: { epochs: ['5, at: everyone, vetoedBy: "voter"'], atLeast: ["2", '"some"'] },
    optional: ["atLeast"],
  },
  {
    session: "Ask . Seen",
    verb: "check",
    label: "Seen",
    before: '.broadcast("Ask", { by: "chair", event: Asked, payload: ask, within: 5 })',
    options: { at: ['"clerk"', '"guest"'], of: ['"Ask"', '"Later"'] },
  },
  {
    session: "{ Yes | No }",
    verb: "choice",
    label: "Yes | No",
    options: {
      by: ['"chair"', '"voter"', '"guest"'],
      decide: ['() => "Yes"', '() => "Maybe"'],
      branches: [branches],
      retry,
    },
    optional: ["decide", "retry"],
  },
  {
    session: "rec Loop { Ask . { Yes . Loop | No } }",
    verb: "rec",
    label: "Loop",
    options: {
      atMost: ["3", '"often"'],
      checkpointEvery: ["8", "0"],
      last: ["type<{ Ask: { text: string } }>()", "5"],
    },
    optional: ["checkpointEvery", "last"],
    after: `, (turn) => turn
    .broadcast("Ask", { by: "chair", event: Asked, payload: ask, within: 5 })
    .choice("Yes | No", { by: "chair", decide: () => "No", branches: {
      Yes: (b) => b.broadcast("Yes", { by: "chair", event: Asked, payload: ask, within: 5 }).again("Loop"),
      No: (b) => b.broadcast("No", { by: "chair", event: Asked, payload: ask, within: 5 }),
    } })`,
  },
  {
    session: "rec Loop { Ask . Loop }",
    verb: "rec",
    label: "Loop",
    options: { until: ['"cancelled"', '"done"'] },
    after: `, (turn) => turn
    .broadcast("Ask", { by: "chair", event: Asked, payload: ask, within: 5 }).again("Loop")`,
  },
  {
    session: "Ask?",
    verb: "broadcast",
    label: "Ask",
    options: {
      within: [`5, by: "voter", only: ${chosen[0]}, onTimeout: "absent"`],
      failover: ["true", '"yes"'],
    },
    optional: ["within", "failover"],
  },
  {
    session: "Ask",
    verb: "send",
    label: "Ask",
    options: { within: ['5, by: "chair", to: "voter"'], toOnly: chosen },
    optional: ["within", "toOnly"],
  },
  {
    session: "{ Yes | No }",
    verb: "choice",
    label: "Yes | No",
    options: {
      only: chosen,
      branches: [`${branches.replaceAll('"chair"', `"voter", only: ${chosen[0]}`)}, by: "voter"`],
    },
    optional: ["branches"],
  },
  {
    session: "Job*?",
    verb: "call",
    label: "Job",
    options: {
      each: [`"voter", ${jobs}`, `"guest", ${jobs}`],
      atLeast: ["2", '"most"'],
      within: ["5", '"soon"'],
      ...late,
    },
    // Leaving one out breaks AURA1520, which has its own tests.
    optional: ["each", "atLeast", "within"],
  },
  {
    session: "Job",
    verb: "call",
    label: "Job",
    options: {
      params: ['() => ({}), choreography: job, roles: { leader: "chair", helper: "clerk" }'],
      inputs: ["{ clerk: () => ({}) }", "5"],
    },
    optional: ["params", "inputs"],
  },
  {
    session: "Audit",
    verb: "call",
    label: "Audit",
    options: { ...nested, sealed: ["false", "true"] },
    optional: ["sealed"],
  },
  {
    session: "Audit?",
    verb: "call",
    label: "Audit",
    options: { ...nested, onAbort: ['"absent"', '"later"'] },
  },
  {
    session: "Take . Give",
    verb: "acquire",
    label: "Take",
    end: `.release("Give", ${keys})`,
    options: { lock: ['"keys"', "5"], ...nested, sealed: ["false", "true"] },
    optional: ["sealed"],
  },
  {
    session: "Take . Give",
    verb: "release",
    label: "Give",
    before: `.acquire("Take", ${keys})`,
    options: { lock: ['"keys"', '"doors"'], ...nested, sealed: ["false", "true"] },
    optional: ["sealed"],
  },
  {
    session: "abort",
    verb: "abort",
    label: "abort",
    options: {
      by: ['"chair"', '"voter"', '"guest"'],
      reason: ['"why"', "5"],
      within: ["5", '"soon"'],
    },
  },
];

/** What the programs import. */
export const parts = `
import { accepted, choreography, event, many, one, type } from "aura-choreography/dsl";
import { abortPayload, record, text } from "aura-choreography/runtime/schema";

export const Asked = event("Asked", record({ text: text() }), "device");
export const ask = () => ({ text: "" });
export const isFair = () => accepted;
export const head = {
  roles: { chair: one, clerk: one, voter: many },
  sealed: false,
  params: type<{ readonly rounds: number; readonly topic: string }>(),
  abort: event("Abandoned", abortPayload, "device"),
} as const;
export const audit = choreography("audit", {
  roles: { leader: one, helper: many },
  session: "Found",
  params: type<{ readonly year: number }>(),
  abort: head.abort,
})
  .broadcast("Found", { by: "leader", event: Asked, payload: ask, within: 5 })
  .returns("Found");
export const job = choreography("job", { roles: { leader: one, helper: one }, session: "Found" })
  .broadcast("Found", { by: "helper", event: Asked, payload: ask, within: 5 })
  .returns("Found");
`;

function program(sample: Sample, options: readonly string[]): string {
  const { session, verb, label, before = "", after = "" } = sample;
  return `import { choreography, everyone, type } from "aura-choreography/dsl";
import { Asked, ask, audit, head, isFair, job } from "./example-0.ts";
export const used = [Asked, ask, audit, everyone, isFair, job, type];
export const poll = choreography("poll", { session: "${session}", ...head })
  ${before}
  .${verb}("${label}", {
${options.map((each) => `    ${each},\n`).join("")}  }${after})${sample.end ?? ""}
  .returns("nothing");
`;
}

/** Right programs, one a sample. */
export const rightSteps: readonly string[] = samples.map((sample) =>
  program(
    sample,
    Object.entries(sample.options).map(([name, [value]]) => `${name}: ${value}`),
  ),
);

export const slips: readonly Slip[] = samples.flatMap((sample) => {
  const { verb, optional = [] } = sample;
  const rows = Object.entries(sample.options);
  const right = rows.map(([name, [value]]) => `${name}: ${value}`);
  return rows.flatMap(([name, [value, ...wrong]], at) => {
    const slip = (how: string, ...instead: readonly string[]): Slip => {
      const text = program(sample, right.toSpliced(at, 1, ...instead));
      const first = text.slice(0, text.indexOf(`\n  .${verb}(`)).split("\n").length + 1;
      const inside = right.slice(0, at).join("\n").split("\n").length + (at === 0 ? 0 : 1);
      const extent = value.split("\n").map((_, line) => first + inside + line);
      // The branches of a choice that is refused are not looked at, nor is what follows.
      const rest = verb === "choice" ? text.split("\n").map((_, line) => first + line) : [];
      return { name: `${verb} ${how} ${name}`, text, lines: [first, ...extent, ...rest] };
    };
    const left = optional.includes(name) ? [] : [slip("without")];
    const misspelt = slip("with a misspelt", `${name.slice(0, -1)}: ${value}`);
    return [...left, misspelt, ...wrong.map((each) => slip("with a wrong", `${name}: ${each}`))];
  });
});
