/** Advice depends on its context: a program that follows it is accepted, and it names what a remedy assumes or costs. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { generate } from "../../codegen/index.ts";
import type { Protocol } from "../../dsl/application/protocol.ts";
import type { Participants } from "../../dsl/model/role.ts";
import { fleet } from "../../runtime/simulator/testing.ts";
import { acquire, call, polling, release } from "./protection-cases.ts";
import { workbench } from "./workbench.ts";
import type { Workbench } from "./workbench.ts";

type Program = readonly [session: string, steps: string, more?: string, result?: string];

let bench: Workbench;
beforeAll(() => void (bench = workbench()));
afterAll(() => bench.close());

/** Returns the generator's errors and warnings. */
function said([session, steps, more, result]: Program): string {
  const source = polling(session, [steps], more, result);
  bench.write("poll.ts", `import { z } from "zod";\n${source}`);
  const { refused, warnings = [] } = generate({ files: ["poll.ts"], cwd: bench.folder });
  return [...refused.map(({ message }) => message), ...warnings].join("\n");
}

const tell = (label: string, options = "", by = "chair") =>
  `.broadcast("${label}", { by: "${by}", ${options} })`;
const send = (label: string, by: string, to: string, options = "") =>
  `.send("${label}", { by: "${by}", to: "${to}", schema: z.int(), ${options} })`;
const shared = (label: string, read: string, options = "") =>
  `.local("${label}", { at: everyone, action: ({ ${read} }) => [${read}].length, ${options} })`;
const part = (options = "") =>
  `.collect("Part", { by: "voter", schema: z.int(), payload: () => 1, atLeast: 2, ${options} })`;
const pin = tell("Fixed", 'pins: "Part"');
const sleep = (label: string, epochs = 5) =>
  `.wait("${label}", { at: "chair", epochs: ${epochs} })`;
const charge = (label = "Charge") =>
  `.local("${label}", { at: "chair", action: () => 1, once: true })`;
const stream = (steps: string) =>
  `.rec("Next", { until: "cancelled" }, (l) => l${steps}.again("Next"))`;
const race = (blocks: Record<string, string>) =>
  `.parallel("${Object.keys(blocks).join(" || ")}", { ${Object.entries(blocks)
    .map(([label, steps]) => `${label}: (b) => b${steps}`)
    .join(", ")} }, { first: "chair" })`;
const callee = (session: string, steps: string) =>
  `export const sub = choreography("sub", { roles: { chair: one }, session: "${session}", within: 10 })${steps}.returns("nothing");`;
const callSub = (options = "", params = "() => ({})") =>
  `.call("Sub", { choreography: sub, roles: { chair: "chair" }, params: ${params}, ${options} })`;
const plainSub = callee("Hi", tell("Hi"));
const commit = tell("Paid", "commits: true");
const firstVoter = 'only: ({ participants }) => participants.voter[0] ?? ""';

describe("a shared function that reads an M-of-N collect", () => {
  const readers: Record<string, (read: string) => Program> = {
    "a local step": (read) => ["Use", shared("Use", read)],
    "a choice": (read) => [
      "{ Yes | No }",
      `.choice("Yes | No", { by: everyone, decide: ({ ${read} }) => (${read} ? "Yes" : "No"), branches: { Yes: (b) => b${tell("Yes")}, No: (b) => b${tell("No")} } })`,
    ],
    only: (read) => [
      "Use",
      tell("Use", `only: ({ ${read}, participants }) => ${read} && participants.voter[0]`, "voter"),
    ],
    until: (read) => ["Use", tell("Use", `until: ({ ${read} }) => ${read} && new Date(9e4)`)],
    params: (read) => ["Sub", callSub("", `({ ${read} }) => ({ n: [${read}].length })`), plainSub],
  };
  const after = (head: string, steps: string, [session, rest, more = ""]: Program): Program => [
    `${head} . ${session}`,
    steps + rest,
    more,
  ];

  it.each(Object.entries(readers))("in %s is told of combines and pins", async (name, reader) => {
    expect(said(after("Part*", part(), reader("Part")))).toMatch(
      /combines: "Part" if every quorum gives the same value, or .*pins: "Part", whose sender chooses which contributions count/,
    );
    const combined = shared("Fixed", "Part", 'combines: "Part"');
    for (const [index, fixed] of [pin, combined].entries()) {
      expect(said(after("Part* . Fixed", part() + fixed, reader("Fixed")))).toBe("");
      const folder = `${name.replaceAll(" ", "-")}-${index}`;
      bench.write(`${folder}/poll.ts`, bench.read("poll.ts"));
      generate({ files: [`${folder}/poll.ts`], cwd: bench.folder });
      const path = `${bench.folder}/${folder}/generated/poll.protocol.ts`;
      const { poll } = (await import(path)) as {
        poll: Protocol<object, Participants, unknown, unknown>;
      };
      const participants = { chair: "a", clerk: "b", voter: ["x", "y", "z"] };
      await fleet("a", "b", "x", "y", "z").play(poll, { participants });
    }
  });

  it("can have it pinned by a member of the family", () => {
    const byMember = tell("Fixed", `pins: "Part", ${firstVoter}`, "voter");
    expect(said(["Part* . Fixed . Use", part() + byMember + shared("Use", "Fixed")])).toBe("");
  });
});

const optional = 'onTimeout: "absent"';
const endless = stream(charge() + tell("Paid") + sleep("Rest"));
const quit = send("Quit", "clerk", "chair", "interrupts: true");
const commitAtOnce = "Commit right after an iteration's side effects, before any wait";
const monthly = (paid: string): Program => [
  "rec Next { Charge . Paid . first ( Rest || Quit ) . { Go . Next | Stop } }",
  `.rec("Next", { until: "cancelled" }, (l) => l${charge() + paid + race({ Rest: sleep("Rest"), Quit: quit })}.choice("Go | Stop", { by: "chair", branches: { Go: (b) => b${tell("Go")}.again("Next"), Stop: (b) => b${tell("Stop")} } }))`,
];
const dues = (roles: string, session: string, steps: string) =>
  `export const dues = choreography("dues", { roles: { ${roles} }, session: "rec Next { ${session} . Next }", within: 10 })${stream(part("once: true").replace("atLeast: 2", 'atLeast: "all"') + steps)}.returns("nothing");`;
const dealt = part('sealed: true, to: "chair"').replace("collect", "distribute");
const useAtChair = (options = "") => shared("Use", "Part", options).replace("everyone", '"chair"');
const beside = (session: string, steps: string): Program => [
  `first ( Ask . Done || ${session} )`,
  race({ Ask: send("Ask", "clerk", "chair") + tell("Done"), [session.split(" ")[0] ?? ""]: steps }),
];
const hint = (options = "") => send("Hint", "clerk", "voter", options);
const visit = (roles: string, steps: string) =>
  `export const sub = choreography("sub", { roles: { ${roles} }, session: "Hi", within: 10 })${steps}.returns("nothing");`;
const callAs = (roles: string, options = "") => callSub(options).replace('chair: "chair"', roles);
const pair = "chair: one, clerk: one";
const locking = `export const sub = choreography("sub", { roles: { chair: one, voter: many }, session: "Take . Give", within: 10 })${acquire() + release()}.returns("nothing");`;
const rounds = (last: string, steps: string) =>
  `.rec("Next", { until: "cancelled", last: type<{ ${last}: unknown }>() }, (l) => l${steps}${shared("Use", "last")}.again("Next"))`;
const payout = (step: string) => charge() + commit + step + charge("Refund");
const mayAbort = callee("Paid . abort", `${commit}.abort("abort", { by: "chair", reason: "no" })`);

it.each<[string, Program, string | RegExp, ...Program[]]>([
  [
    "a collect that can end without its quorum",
    ["Part*? . Use", part(optional) + shared("Use", "Part")],
    /here\. Read a step right after 'Part' instead: a broadcast with pins/,
    ["Part*? . Fixed . Use", part(optional) + pin + shared("Use", "Fixed")],
  ],
  [
    "a result from a collect that can end without its quorum",
    ["Part*?", part(optional), "", "Part"],
    /Return a broadcast with pins: "Part", whose sender can leave contributions out\. Or let each role keep .*Devices do not compare such results/,
    ["Part*? . Fixed", part(optional) + pin, "", "Fixed"],
  ],
  [
    "a collect in a race",
    [
      "first ( Part* || Due ) . Use",
      race({ Part: part(), Due: sleep("Due") }) + shared("Use", "Part"),
    ],
    "Read a step right after 'Part' instead: a local step at everyone with combines",
    [
      "first ( Part* . Fixed || Due ) . Use",
      race({ Part: part() + shared("Fixed", "Part", 'combines: "Part"'), Due: sleep("Due") }) +
        shared("Use", "Fixed"),
    ],
  ],
  [
    "a collect in last",
    ["rec Next { Part* . Use . Next }", rounds("Part", part())],
    /combines: "Part".*pins: "Part".*In last, list that step in place of 'Part'/,
    ["rec Next { Part* . Fixed . Use . Next }", rounds("Fixed", part() + pin)],
  ],
  [
    "a sealed value at everyone",
    ["Key . Use", send("Key", "chair", "clerk", "sealed: true") + shared("Use", "Key")],
    /Put this step at a role that knows 'Key', or .* every role then learns and must trust/,
    [
      "Key . Use",
      send("Key", "chair", "clerk", "sealed: true") +
        shared("Use", "Key").replace("everyone", '"clerk"'),
    ],
  ],
  [
    "private inputs in a call's params",
    ["Sub", callSub("", "({ device }) => device"), plainSub],
    "Pass it in the call's inputs, which stay on one device",
    ["Sub", callSub("inputs: { chair: ({ device }) => device }"), plainSub],
  ],
  [
    "a sealed collect",
    ["Part*", part("sealed: true")],
    "which every role reads. Use distribute, with sealed: true if it is private",
    ["Part*", dealt],
  ],
  [
    "a collect that one role combines",
    ["Part* . Use", part() + useAtChair('combines: "Part"')],
    "Leave combines out, or write at: everyone if every role may learn the step's value",
    ["Part* . Use", part() + useAtChair()],
    ["Part* . Use", part() + shared("Use", "Part", 'combines: "Part"')],
  ],
  [
    "a sealed distribute that its receiver combines",
    ["Part* . Use", dealt + useAtChair('combines: "Part", unblinds: true')],
    "Leave combines and unblinds out. (AURA1203)",
    ["Part* . Use", dealt + useAtChair()],
  ],
  ...(
    [
      ["combines", "Use", shared("Use", "Part", 'combines: "Part"')],
      ["pins", "Fixed", pin],
    ] as const
  ).map(([option, label, step]): [string, Program, string, Program] => [
    `a sealed distribute in ${option}`,
    [`Part* . ${label}`, dealt + step],
    `Leave ${option} out, and read 'Part' in a step at 'chair'. A collect in its place would reveal the contributions, and any value computed from them, to every role`,
    ["Part* . Use", dealt + useAtChair()],
  ]),
  [
    "a stream with side effects in a race",
    [
      "first ( rec Next { Charge . Paid . Rest . Next } || Quit )",
      race({ Charge: endless, Quit: quit }),
    ],
    /Put the race inside the loop, around its wait\. Outside that race, commit right after an iteration's side effects, before any wait/,
    monthly(commit),
    [
      "rec Next { first ( Rest || Quit ) . { Go . Charge . Paid . Next | Stop } }",
      `.rec("Next", { until: "cancelled" }, (l) => l${race({ Rest: sleep("Rest"), Quit: quit })}.choice("Go | Stop", { by: "chair", branches: { Go: (b) => b${tell("Go") + charge() + commit}.again("Next"), Stop: (b) => b${tell("Stop")} } }))`,
    ],
  ],
  [
    "a stream without a wait in a race",
    [
      "first ( rec Next { Charge . Paid . Next } || Quit )",
      race({ Charge: stream(charge() + tell("Paid")), Quit: quit }),
    ],
    /around a new wait\. Outside that race.*\(AURA1431\)/,
    monthly(commit),
  ],
  [
    "a stream that commits in a race",
    [
      "first ( rec Next { Charge . Paid . Rest . Next } || Quit )",
      race({ Charge: stream(charge() + commit + sleep("Rest")), Quit: quit }),
    ],
    "around its wait, and keep this step and the side effects before it together, outside that race",
    monthly(commit),
  ],
  [
    "a stream whose last message follows a race",
    monthly(tell("Paid")),
    commitAtOnce,
    monthly(commit),
  ],
  [
    "a stream whose last message follows a wait",
    ["rec Next { Charge . Rest . Go . Next }", stream(charge() + sleep("Rest") + tell("Go"))],
    commitAtOnce,
    [
      "rec Next { Charge . Paid . Rest . Go . Next }",
      stream(charge() + commit + sleep("Rest") + tell("Go")),
    ],
  ],
  [
    "a stream that waits before its side effect",
    ["rec Next { Rest . Charge . Paid . Next }", stream(sleep("Rest") + charge() + tell("Paid"))],
    "Give the message that completes an iteration commits: true",
    ["rec Next { Rest . Charge . Paid . Next }", stream(sleep("Rest") + charge() + commit)],
  ],
  [
    "a stream of a family alone",
    ["Hi", tell("Hi"), dues("voter: many", "Part*", "")],
    "declare a single-device role, and let it broadcast with commits: true right after",
    ["Hi", tell("Hi"), dues("voter: many, chair: one", "Part* . Paid", commit)],
  ],
  [
    "a stream in an optional call",
    [
      "Sub?",
      callSub('onAbort: "absent"'),
      callee("rec Next { Charge . Paid . Rest . Next }", endless),
    ],
    "Move the loop and any wait to poll, call one iteration at a time outside any race, and commit right after that call",
    [
      "rec Next { Sub? . Paid . Rest . Next }",
      stream(callSub('onAbort: "absent"') + commit + sleep("Rest")),
      callee("Charge", charge()),
    ],
  ],
  ...(
    [
      ["is a family's", "Part*", part()],
      ["is optional", "Note?", send("Note", "chair", "clerk", optional)],
      ["is in a race", "first ( Rest || Quit )", race({ Rest: sleep("Rest"), Quit: quit })],
    ] as const
  ).map(([name, session, step]): [string, Program, string, Program] => [
    `a stream whose last message ${name}`,
    [`rec Next { Charge . ${session} . Next }`, stream(charge() + step)],
    commitAtOnce,
    [`rec Next { Charge . Paid . ${session} . Next }`, stream(charge() + commit + step)],
  ]),
  [
    "a commit point in nested races",
    [
      "first ( first ( Paid || Rest ) || Due )",
      race({ Paid: race({ Paid: commit, Rest: sleep("Rest") }), Due: sleep("Due") }),
    ],
    "Move commits to a message before or after the outer race",
    [
      "first ( first ( Ask || Rest ) || Due ) . Paid",
      race({
        Ask: race({ Ask: send("Ask", "clerk", "chair"), Rest: sleep("Rest") }),
        Due: sleep("Due"),
      }) + commit,
    ],
  ],
  [
    "a commit point that can time out before a refund",
    ["Charge . Paid . Ack . Refund", payout(tell("Ack", "commits: true", "clerk"))],
    "It cannot be optional, so commit only after it, or move 'Refund' before it",
    ["Charge . Paid . Refund . Ack", payout("") + tell("Ack", "commits: true", "clerk")],
  ],
  [
    "a result that can time out before a refund",
    ["Charge . Paid . Ack . Refund", payout(tell("Ack", "", "clerk")), "", "Ack"],
    "It cannot be optional, so commit only after it",
    [
      "Charge . Ack . Paid . Refund",
      charge() + tell("Ack", "", "clerk") + commit + charge("Refund"),
      "",
      "Ack",
    ],
  ],
  [
    "a block whose first message the arbiter cannot see",
    [
      "first ( Due || Hint . Quit )",
      race({
        Due: sleep("Due", 99),
        Hint: send("Hint", "clerk", "voter") + send("Quit", "clerk", "chair"),
      }),
    ],
    "Give it a within of its own",
    [
      "first ( Due || Hint . Quit )",
      race({
        Due: sleep("Due", 99),
        Hint: send("Hint", "clerk", "voter", "within: 99") + send("Quit", "clerk", "chair"),
      }),
    ],
  ],
  [
    "a long deadline of a message to the arbiter",
    beside("Quit", send("Quit", "clerk", "chair", "within: 99")),
    "Write interrupts: true in place of within",
    beside("Quit", quit),
  ],
  [
    "a long deadline of a message that the arbiter cannot see",
    beside("Hint . Bye", hint("within: 99") + send("Bye", "clerk", "chair")),
    "Shorten its deadline, or begin the block with an interrupt to 'chair'. (AURA1328)",
    beside("Hint . Bye", hint("within: 10") + send("Bye", "clerk", "chair")),
    beside("Quit . Hint . Bye", quit + hint("within: 99") + send("Bye", "clerk", "chair")),
  ],
  [
    "a family in a callee's single-device role",
    ["Sub", callAs('chair: "chair", clerk: "voter"'), visit(pair, tell("Hi"))],
    'Pass a single-device role, or add each: "voter", atLeast and within',
    ["Sub", callAs('chair: "chair", clerk: "clerk"'), visit(pair, tell("Hi"))],
    [
      "Sub*",
      callAs('chair: "chair", clerk: "voter"', 'each: "voter", atLeast: 2, within: 30'),
      visit(pair, tell("Hi")),
    ],
  ],
  ...(
    [
      ["has no other role", "", plainSub],
      ["commits", ', clerk: "clerk"', visit(pair, tell("Hi", "commits: true"))],
      ["takes a lock", ', voter: "clerk"', locking],
    ] as const
  ).map(([name, others, sub]): [string, Program, string, Program] => [
    `a family in a single-device role of a callee that ${name}`,
    ["Sub", callAs(`chair: "voter"${others}`), sub],
    "Pass a single-device role. (AURA1503)",
    ["Sub", callAs(`chair: "chair"${others}`), sub],
  ]),
  [
    "a call that takes a lock in a race",
    ["first ( Take || Due )", race({ Take: call("Take", "takeLock"), Due: sleep("Due") })],
    "Use acquire before the race, and release after it",
    [
      "Take . first ( Rest || Due ) . Give",
      acquire() + race({ Rest: sleep("Rest"), Due: sleep("Due") }) + release(),
    ],
  ],
  [
    "a commit point that is marked optional",
    ["Paid?", commit],
    "is optional. Write 'Paid' in the session",
    ["Paid", commit],
  ],
  [
    "a callee that commits and aborts under a lock",
    ["Take . Sub . Give", acquire() + callSub() + release(), mayAbort],
    "Call it before the lock is taken, if it does not need the lock. ",
    ["Sub . Take . Give", callSub() + acquire() + release(), mayAbort],
  ],
])("gives advice that works for %s", (_, wrong, advice, ...mended) => {
  expect(said(wrong)).toMatch(advice);
  for (const program of mended) expect(said(program)).toBe("");
});
