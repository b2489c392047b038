/** The generator warns of a race that needs an interrupt, of a deadline that ends before a date, and of timeouts and dates that skip or repeat a payment. */
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { generate } from "../../codegen/index.ts";
import { workbench } from "./workbench.ts";
import type { Workbench } from "./workbench.ts";

let bench: Workbench;
beforeEach(() => void (bench = workbench()));
afterEach(() => bench.close());

/** The step and code of each warning, and each error. */
function found(session: string, steps: string, within = '"1m"'): readonly string[] {
  bench.write(
    "p.ts",
    `import { choreography, one } from "aura-choreography/dsl";
import * as z from "zod";
export const night = choreography("night", { roles: { a: one }, session: "Sleep", params: z.object({ end: z.date() }) })
  .wait("Sleep", { at: "a", until: ({ params }) => params.end }).returns("nothing");
export const note = choreography("note", { roles: { a: one, z: one }, session: "Note", within: "1m" })
  .broadcast("Note", { by: "a", schema: z.int() }).returns("nothing");
export const p = choreography("p", { roles: { a: one, b: one, c: one }, sealed: false, session: "${session}", params: z.object({ long: z.int(), short: z.int(), end: z.date() }), within: ${within} })
${steps}.returns("nothing");`,
  );
  const { warnings = [], refused } = generate({ files: ["p.ts"], cwd: bench.folder });
  const brief = (text: string): string =>
    /step ([^:]+):.*\((AURA\d+)\)$/.exec(text)?.slice(1).join(" ") ?? text;
  return [
    ...refused.map(({ message, what, todo }) => (todo.includes("@allow") ? brief(message) : what)),
    ...warnings.map(brief),
  ];
}

const END = "until: ({ params }) => params.end";
const tell = (label: string, by: string, more = "") =>
  `.broadcast("${label}", { by: "${by}", schema: z.int(), ${more} })`;
const sleep = (label: string, length: string) => `.wait("${label}", { at: "a", ${length} })`;
const loop = (before: string, by: string, again = "") =>
  `.rec("Loop", { atMost: 50 }, (l) => l${before}.choice("More | Done", { by: "${by}", branches: {
    More: (b) => b${tell("More", by)}${again}.again("Loop"), Done: (b) => b${tell("Done", by)} } }))`;

/** A race of `Stop` with a block, whose first label is `Go`. */
function race([session, steps]: readonly [string, string], stop: string, within?: string) {
  const blocks = `{ Go: (b) => b${steps}, Stop: (b) => b${stop} }`;
  return found(
    `first ( ${session} || Stop )`,
    `.parallel("Go || Stop", ${blocks}, { first: "a" })`,
    within,
  );
}

const blocks = {
  "a loop": ["rec Loop { Go . { More . Loop | Done } }", loop(tell("Go", "b"), "a")],
  "two messages": ["Go . Pay", tell("Go", "b") + tell("Pay", "c")],
  "a sleep": ["Go . Stay", tell("Go", "b") + sleep("Stay", 'epochs: "3d"')],
  "a sleep from a parameter": ["Go . Stay", tell("Go", "b") + sleep("Stay", 'epochs: "long"')],
  "a sleep from a function": [
    "Go . Stay",
    tell("Go", "b") + sleep("Stay", "epochs: ({ params }) => params.long"),
  ],
  "a sleep until a date": ["Go . Stay", tell("Go", "b") + sleep("Stay", END)],
} as const;

describe.each(Object.entries(blocks))("beside %s, a message", (name, block) => {
  it.each(['"1m"', '"short"'])("with the header's within of %s closes too early", (within) =>
    expect(race(block, tell("Stop", "c"), within)).toEqual(["Stop AURA1324"]),
  );

  it.each(['within: "30d"', 'within: "long"', END])("with %s keeps the race open", (deadline) =>
    expect(race(block, tell("Stop", "c", deadline))).toEqual(["Stop AURA1328"]),
  );

  it("that interrupts is right, unless an earlier step can outlast a date", () =>
    expect(race(block, tell("Stop", "c", "interrupts: true"))).toEqual(
      name === "a sleep until a date" ? ["Stop AURA1329"] : [],
    ));
});

describe("there is no warning for", () => {
  const polling = [
    "rec Loop { Go . { More . Pause . Loop | Done } }",
    loop(tell("Go", "a"), "b", sleep("Pause", 'epochs: "10s"')),
  ] as const;

  it.each(['epochs: "1h"', 'epochs: "long"', END])("a polling loop with a timer of %s", (length) =>
    expect(race(polling, sleep("Stop", length))).toEqual([]),
  );

  it("a polling loop beside a webhook with a long deadline", () =>
    expect(race(polling, tell("Stop", "c", 'within: "1d"'))).toEqual([]));

  it("a race with a short timer, as in each iteration of a loop", () =>
    expect(race(["Go", sleep("Go", 'epochs: "10s"')], tell("Stop", "c"))).toEqual([]));

  it.each(['"1m"', '"short"'])("two messages with the header's within of %s", (within) =>
    expect(race(["Go", tell("Go", "b")], tell("Stop", "c"), within)).toEqual([]),
  );

  it("an optional first message whose absence a choice handles", () => {
    const choice = `.choice("Yes | No", { by: "a", branches: { Yes: (b) => b${tell("Yes", "a")}, No: (b) => b${tell("No", "a")} } })`;
    const block = [
      "Go? . { Yes | No }",
      tell("Go", "b", `${END}, onTimeout: "absent"`) + choice,
    ] as const;
    expect(race(block, tell("Stop", "c", "interrupts: true"))).toEqual([]);
  });

  it("a message that is meant to close early", () =>
    expect(race(blocks["a sleep"], tell("Stop", "c", 'within: "10s"'))).toEqual([]));
});

describe("a step after a date that its receiver does not see", () => {
  it.each([
    ['within: "1d"', ["Pay AURA1632"]],
    [END, []],
    ["", []],
  ])("with '%s' gets %j", (deadline, warnings) =>
    expect(found("Stay . Pay", sleep("Stay", END) + tell("Pay", "a", deadline))).toEqual(warnings),
  );

  it("needs a date of its own if the earlier one is a callee's", () => {
    const call =
      '.call("Night", { choreography: night, roles: { a: "a" }, params: ({ params }) => params })';
    expect(found("Night . Pay", call + tell("Pay", "a"))).toEqual([
      expect.stringContaining("cannot compute when"),
    ]);
    expect(found("Night . Pay", call + tell("Pay", "a", END))).toEqual([]);
  });
});

describe("between a commit point and a later side effect", () => {
  const begin = tell("Begin", "a", "commits: true");
  const refund = (more = "") => tell("Refund", "a", `once: true, ${more}`);
  const around = (session: string, steps: string) =>
    found(`Begin . ${session} . Refund`, begin + steps + refund());
  const raced = (rival: string, more: string) =>
    around(
      "first ( Go || Stop )",
      `.parallel("Go || Stop", { Go: (b) => b${rival}, Stop: (b) => b${tell("Stop", "c", more)} }, { first: "a" })`,
    );

  it.each([
    ["Go", "b", "", ["Go AURA1432"]],
    ["Go?", "b", 'onTimeout: "absent"', []],
    ["Go", "b", "/* @allow AURA1432 */", []],
    ["Go", "a", "", []],
    ["Go", "a", END, ["Go AURA1432"]],
  ])("%s by %s with '%s' gets %j", (session, by, more, warnings) =>
    expect(around(session, tell("Go", by, more))).toEqual(warnings),
  );

  it("a date can skip the side effect itself", () =>
    expect(found("Begin . Refund", begin + refund(END))).toEqual(["Refund AURA1432"]));

  it("a race can time out unless one of its blocks is sure to end", () => {
    expect(raced(sleep("Go", END), "interrupts: true")).toEqual([]);
    expect(raced(tell("Go", "b"), "interrupts: true")).toEqual(["Go AURA1432"]);
  });

  it.each([
    ["Ask", "", '{ a: "b", z: "a" }', ["Ask AURA1432"]],
    ["Ask?", 'onAbort: "absent"', '{ a: "b", z: "a" }', []],
    ["Ask", "", '{ a: "a", z: "b" }', []],
  ])("the call %s with '%s' and the roles %s gets %j", (session, more, roles, warnings) =>
    expect(
      around(
        session,
        `.call("Ask", { choreography: note, roles: ${roles}, params: () => ({}), ${more} })`,
      ),
    ).toEqual(warnings),
  );

  it("an earlier iteration's commit point counts only for a side effect after the loop", () => {
    const parts = loop(tell("Go", "b") + tell("Pay", "a", "once: true, commits: true"), "a");
    const session = "rec Loop { Go . Pay . { More . Loop | Done } }";
    expect(found(session, parts)).toEqual([]);
    expect(found(`${session} . Refund`, parts + refund())).toEqual(["Go AURA1432"]);
  });

  it("no step is before the commit point or after the last side effect", () =>
    expect(
      found("Go . Begin . Refund . Rate", tell("Go", "b") + begin + refund() + tell("Rate", "b")),
    ).toEqual([]));
});

it.each([
  [END, "once: true, commits: true", ["Due AURA1633"]],
  [END, "", []],
  [
    "until: ({ params, turn }) => new Date(+params.end + turn * 1e9)",
    "once: true, commits: true",
    [],
  ],
  ["until: ({ Rent }) => new Date(Rent)", "once: true, commits: true", []],
  ["until: ({ Rent }) => new Date(Rent)", "once: true", ["Loop AURA1431"]],
])("a loop that sleeps with %s after a step with '%s' gets %j", (date, effect, warnings) =>
  expect(
    found(
      "rec Loop { Rent . Due . { More . Loop | Done } }",
      loop(tell("Rent", "a", effect) + sleep("Due", date), "a"),
    ),
  ).toEqual(warnings),
);

describe("after a date that another role waits for", () => {
  it("a role acts early unless it has been told", () => {
    expect(found("Stay . Go", sleep("Stay", END) + tell("Go", "b"))).toEqual(["Go AURA1634"]);
    const told = sleep("Stay", END) + tell("Over", "a") + tell("Go", "b");
    expect(found("Stay . Over . Go", told)).toEqual([]);
  });

  it("the arbiter's record tells the roles of its race", () => {
    const raced = `.parallel("Stay || Stop", { Stay: (b) => b${sleep("Stay", END)}, Stop: (b) => b${tell("Stop", "c", "interrupts: true")} }, { first: "a" })`;
    expect(found("first ( Stay || Stop ) . Go", raced + tell("Go", "c"))).toEqual([]);
  });
});

describe("instalments that can be stopped", () => {
  const share = tell("Share", "a", "once: true, commits: true");
  const stop = `Stop: (b) => b${tell("Stop", "c", "interrupts: true")} }, { first: "a" })`;
  const lesson = sleep("Go", "until: ({ params, turn }) => new Date(+params.end + turn * 1e9)");

  it("are refused inside the race, with advice for a loop", () => {
    const raced = `.parallel("Go || Stop", { Go: (b) => b${loop(lesson + share, "a")}, ${stop}`;
    found("first ( rec Loop { Go . Share . { More . Loop | Done } } || Stop )", raced);
    expect(generate({ files: ["p.ts"], cwd: bench.folder }).refused).toMatchObject([
      { todo: expect.stringContaining("Put the race inside the loop") },
    ]);
  });

  it("are right with a race in each iteration", () => {
    const steps = `.rec("Loop", { atMost: 3 }, (l) => l.parallel("Go || Stop", { Go: (b) => b${lesson}, ${stop}
      .choice("Share | Stopped", { by: "a", branches: { Stopped: (b) => b${tell("Stopped", "a")},
        Share: (b) => b${share}.choice("More | Done", { by: "a", branches: {
          More: (c) => c${tell("More", "a")}.again("Loop"), Done: (c) => c${tell("Done", "a")} } }) } }))`;
    expect(
      found(
        "rec Loop { first ( Go || Stop ) . { Share . { More . Loop | Done } | Stopped } } . Refund",
        steps + tell("Refund", "a", "once: true"),
      ),
    ).toEqual([]);
  });
});

describe("an interrupt that races a date", () => {
  const STOP = tell("Stop", "c", "interrupts: true");
  const stay = sleep("Stay", END);
  const dated = (until: string) => tell("Go", "b", `until: ${until}`);
  const own = (more: string) => `.local("Go", { at: "a", ${more} })`;
  const both = `.parallel("Go || Stay", { Go: (b) => b${tell("Go", "b")}, Stay: (b) => b${stay} })`;
  const call = (name: string, rest: string) => `.call("${name}", { ${rest} })`;

  it.each<[string, string, string]>([
    ["a message", "Go . Stay", tell("Go", "b") + stay],
    ["a message with a within", "Go . Stay", tell("Go", "b", 'within: "5m"') + stay],
    [
      "a message with another date",
      "Go . Stay",
      dated("({ params }) => new Date(params.long)") + stay,
    ],
    [
      "a message with a later date",
      "Go . Stay",
      dated("({ params }) => new Date(+params.end + 9)") + stay,
    ],
    ["the arbiter's own action", "Go . Stay", tell("Go", "a") + stay],
    ["a side effect", "Go . Stay", own("once: true, action: () => 1") + stay],
    ["a sleep", "Go . Stay", sleep("Go", 'epochs: "1d"') + stay],
    [
      "the second of two messages",
      "Go . Pay . Stay",
      tell("Go", "b", END) + tell("Pay", "b") + stay,
    ],
    [
      "a loop",
      "rec Loop { Go . { More . Loop | Done } } . Stay",
      loop(tell("Go", "b"), "a") + stay,
    ],
    ["a parallel block", "( Go || Stay )", both],
    [
      "a call",
      "Go . Stay",
      call("Go", 'choreography: note, roles: { a: "b", z: "a" }, params: () => ({})') + stay,
    ],
    ["a message before a dated one", "Go . Pay", tell("Go", "b") + tell("Pay", "b", END)],
    [
      "a message, although the arbiter speaks last",
      "Go . Stay . Over",
      tell("Go", "b") + stay + tell("Over", "a"),
    ],
    [
      "a message before a call with the date",
      "Go . Stay",
      tell("Go", "b") +
        call("Stay", 'choreography: night, roles: { a: "a" }, params: ({ params }) => params'),
    ],
  ])("can win late because of %s", (_, session, steps) =>
    expect(race([session, steps], STOP)).toEqual(["Stop AURA1329"]),
  );

  it.each<[string, string, string]>([
    ["no earlier step", "Go", sleep("Go", END)],
    ["the same date", "Go . Stay", tell("Go", "b", `once: true, ${END}`) + stay],
    ["the same date in other words", "Go . Stay", dated("(c) => c.params.end") + stay],
    [
      "an earlier date",
      "Go . Stay",
      dated("({ params }) => new Date(params.end.getTime() - 1000)") + stay,
    ],
    [
      "an earlier sleep until a date",
      "Go . Stay",
      sleep("Go", "until: ({ params }) => new Date(params.long)") + stay,
    ],
    ["a computation", "Go . Stay", own("action: () => 1") + stay],
    [
      "a message that the arbiter does not wait for",
      "Go . Stay",
      '.send("Go", { by: "b", to: "c", schema: z.int() })' + stay,
    ],
    [
      "a date from the earlier message",
      "Go . Stay",
      tell("Go", "b") + sleep("Stay", "until: ({ Go }) => new Date(Go)"),
    ],
    [
      "a sleep after the date",
      "Go . Stay . Rest",
      tell("Go", "b") + stay + sleep("Rest", 'epochs: "1d"'),
    ],
  ])("cannot with %s", (_, session, steps) => expect(race([session, steps], STOP)).toEqual([]));

  it("cannot if the step is before the race, or a third block ends at the date", () => {
    const stop = `Stop: (b) => b${STOP} }, { first: "a" })`;
    const moved = `${tell("Go", "b")}.parallel("Stay || Stop", { Stay: (b) => b${stay}, ${stop}`;
    expect(found("Go . first ( Stay || Stop )", moved)).toEqual([]);
    const third = `.parallel("Go || End || Stop", { Go: (b) => b${tell("Go", "b", 'within: "1d"')}${stay}, End: (b) => b${sleep("End", END)}, ${stop}`;
    expect(found("first ( Go . Stay || End || Stop )", third)).toEqual([]);
  });
});

it("advises UTC for a date that follows the time zone", () => {
  found("Stay", sleep("Stay", "until: ({ params }) => new Date(params.end.getDate())"));
  expect(generate({ files: ["p.ts"], cwd: bench.folder }).refused).toMatchObject([
    { todo: "Use the getUTC and setUTC methods" },
  ]);
});

it.each([
  ["until: () => new Date(Date.now() + 1000)", "the device's clock"],
  ["until: ({ epoch }) => new Date(epoch)", "'epoch' differs between devices"],
  ['until: "2027-03-01"', "is not a function"],
  [`${END}, epochs: 5`, "until takes the place of epochs"],
])("a wait with %s is refused", (length, cause) =>
  expect(found("Stay", sleep("Stay", length))).toEqual([expect.stringContaining(cause)]),
);
