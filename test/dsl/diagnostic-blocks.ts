/** What breaks the rules of choices, recursions, blocks and nested choreographies. */
import type { GlobalStep } from "../../dsl/model/global.ts";
import type { DiagnosticCase } from "./diagnostic-cases.ts";
import * as s from "./poll-steps.ts";

const ask = s.broadcast("Ask");
const yes = s.broadcast("Yes");
const no = s.broadcast("No");
const loop = "rec Loop { Ask . { More . Loop | Done } }";
const more = [s.broadcast("More"), s.again("Loop")];
const inwards = [s.broadcast("More"), s.again("In")];
const asking = [ask, s.choice("chair", { More: more, Done: [s.broadcast("Done")] })];

/** A protocol in which the chair says yes or no, and more follows. */
function decided(session: string, branches: Parameters<typeof s.choice>[1], by = "chair") {
  return s.poll(session, [s.choice(by, branches)]);
}

const quorum = { atLeast: 2, within: 9 };
const eachCases = [
  [
    "each without a quorum",
    {},
    "a call with each needs a quorum and a deadline of its own. Add atLeast, the number of sessions that must complete, and within",
  ],
  [
    "each of one device",
    { ...quorum, each: "chair" },
    "each names 'chair', which is not a family in roles. Name the family whose members each get a session",
  ],
  [
    "each with onAbort",
    { ...quorum, onAbort: "absent" },
    'a call with each already continues without a session that fails. Leave onAbort out, and write onTimeout: "absent" to continue without a quorum',
  ],
  [
    "each without a collector",
    {
      ...quorum,
      roles: { helper: "voter" },
      callee: { ...s.sub, roles: { helper: "many" }, steps: [] },
    },
    "no other role collects the sessions of 'voter'. Give sub such a role, or leave each out",
  ],
  [
    "each of a callee with a lock",
    {
      ...quorum,
      callee: { ...s.sub, steps: [{ ...s.call("Take"), verb: "acquire", lock: "account" }] },
    },
    "sub takes a lock, and its sessions would run concurrently. Take the lock before this call, and release it after",
  ],
] as const;

export const blockCases: readonly DiagnosticCase[] = [
  {
    code: "AURA1301",
    name: "a branch that is not there",
    global: s.poll("{ Yes | No }", [{ ...s.choice("chair", { Yes: [yes] }), label: "Yes | No" }]),
    says: "Yes | No: there is no branch 'No'. Add it to the choice, or remove it from the session.",
  },
  {
    code: "AURA1302",
    name: "a branch that is misspelt",
    global: s.poll("{ Yes | Never }", [
      { ...s.choice("chair", { Yes: [yes], Nevr: [] }), label: "Yes | Never" },
    ]),
    says: "Nevr: the session has no branch 'Nevr' here. Name it by its first label in the session: 'Never'.",
  },
  {
    code: "AURA1302",
    name: "a block that the session has not",
    global: s.poll("( Yes || No )", [
      { ...s.parallel({ Yes: [yes], No: [no], Ask: [ask] }), label: "Yes || No" },
    ]),
    says: "Ask: the session has no block 'Ask' here. Remove the block, or add it to the session.",
  },
  {
    code: "AURA1303",
    name: "a branch that another begins",
    global: decided("{ Yes | No }", { Yes: [s.broadcast("Yes", { by: "clerk" })], No: [no] }),
    says: "Yes, role chair: the branch 'Yes' begins with broadcast by 'clerk', but 'chair' decides. Begin the branch with a broadcast or send by 'chair'. Also: Yes | No.",
  },
  {
    code: "AURA1304",
    name: "a role that is not told",
    global: decided("{ Yes . Ship | No }", {
      Yes: [s.send("Yes"), s.send("Ship", { by: "clerk", to: "voter" })],
      No: [s.send("No")],
    }),
    says: "Yes | No, role voter: 'voter' cannot distinguish 'Yes' from 'No': in the first it waits for Ship from clerk, in the second it is done. Let 'chair' send 'voter' a message first in each branch, which tells it the decision and can be empty. Also: Yes, No.",
  },
  {
    code: "AURA1305",
    name: "a role that sends or waits",
    global: decided("{ Yes . Ship | No . Bill }", {
      Yes: [s.send("Yes", { to: "voter" }), s.send("Ship", { by: "clerk", to: "chair" })],
      No: [s.send("No", { to: "voter" }), s.send("Bill")],
    }),
    says: "Yes | No, role clerk: 'clerk' cannot distinguish 'Yes' from 'No': in the first it sends Ship, in the second it waits for Bill from chair. Let 'chair' send 'clerk' a message first in each branch, which tells it the decision and can be empty. Also: Yes, No.",
  },
  {
    code: "AURA1306",
    name: "a role that is told by two",
    global: decided("{ Yes . Ship | No . Bill }", {
      Yes: [s.send("Yes"), s.send("Ship", { by: "clerk", to: "voter" })],
      No: [s.send("No"), s.send("Bill", { by: "chair", to: "voter" })],
    }),
    says: "Yes | No, role voter: 'voter' cannot distinguish 'Yes' from 'No': in the first it waits for Ship from clerk, in the second it waits for Bill from chair. Let 'chair' send 'voter' a message first in each branch, which tells it the decision and can be empty. Also: Yes, No.",
  },
  {
    code: "AURA1307",
    name: "a label of two roles",
    global: decided("{ Yes . Done | No . Done }", {
      Yes: [yes, s.broadcast("Done")],
      No: [no, s.broadcast("Done", { by: "clerk" })],
    }),
    says: "Done: 'Done' is in two branches with different roles, 'chair' and 'clerk'. Rename one of the steps, or make them identical. Also: Done.",
  },
  {
    code: "AURA1307",
    name: "a label of two events",
    global: decided("{ Yes . Done | No . Done }", {
      Yes: [yes, s.broadcast("Done")],
      No: [no, s.broadcast("Done", { event: "OtherEvent" })],
    }),
    says: "Done: 'Done' is in two branches with different events. Rename one of the steps, or make them identical. Also: Done.",
  },
  {
    code: "AURA1308",
    name: "a label with two deadlines",
    global: decided("{ Yes . Done | No . Done }", {
      Yes: [s.send("Yes"), s.send("Done", { by: "clerk", to: "voter" })],
      No: [s.send("No"), s.send("Done", { by: "clerk", to: "voter", within: "6" })],
    }),
    says: "Yes | No, role voter: 'voter' cannot distinguish 'Yes' from 'No': in the first it waits for Done from clerk, in the second it waits for Done from clerk. The two steps differ in their event or options, so give them different labels. Also: Yes, No.",
  },
  {
    code: "AURA1309",
    name: "a role that goes on in two ways",
    global: decided("{ Yes . Count | No . Note }", {
      Yes: [s.send("Yes"), s.local("Count", "voter")],
      No: [s.send("No"), s.local("Note", "voter")],
    }),
    says: "Yes | No, role voter: 'voter' cannot distinguish 'Yes' from 'No': in the first it computes Count, in the second it computes Note. Let 'chair' send 'voter' a message first in each branch, which tells it the decision and can be empty. Also: Yes, No.",
  },
  {
    code: "AURA1310",
    name: "a role that acts though the session is given up",
    global: decided("{ Yes . Ship | No . abort }", {
      Yes: [s.send("Yes", { to: "voter" }), s.send("Ship", { by: "clerk", to: "voter" })],
      No: [s.send("No", { to: "voter" }), s.abort()],
    }),
    says: "Yes | No, role clerk: 'clerk' cannot distinguish 'Yes' from 'No': in the first it sends Ship, in the second it waits for chair to abort. Let 'chair' send 'clerk' a message first in each branch, which tells it the decision and can be empty. Also: Yes, No.",
  },
  {
    code: "AURA1401",
    name: "an again outside of its recursion",
    global: s.poll("Ask", [ask, s.again("Loop")]),
    says: `Loop: again names 'Loop', which is not an enclosing recursion. Name an enclosing loop.`,
  },
  {
    code: "AURA1402",
    name: "a turn without a step",
    global: s.poll("rec Loop { Loop }", []),
    says: "session: the loop 'Loop' repeats before any step: put one between 'rec Loop {' and 'Loop'. Correct the session type in the header.",
  },
  {
    code: "AURA1403",
    name: "a session that goes on after again",
    global: s.poll("rec Loop { Ask . Loop . Answer }", []),
    says: "session: no step can follow 'Loop': remove the later steps, or move them before it. Correct the session type in the header.",
  },
  {
    code: "AURA1403",
    name: "a step after again",
    global: s.poll(loop, [
      s.rec("Loop", [
        ask,
        s.choice("chair", { More: [...more, yes], Done: [s.broadcast("Done")] }),
      ]),
    ]),
    says: "Yes: the step 'Yes' comes after its block repeats 'Loop'. Remove the step, or move it earlier. Also: Loop.",
  },
  {
    code: "AURA1403",
    name: "a step after abort",
    global: s.poll("Ask . abort", [ask, s.abort(), yes]),
    says: "Yes: the step 'Yes' comes after its block aborts. Remove the step, or move it earlier. Also: abort.",
  },
  {
    code: "AURA1404",
    name: "a recursion without turns",
    global: s.poll(loop, [s.rec("Loop", asking, 0)]),
    says: "Loop: atMost is 0, which is not a valid number of iterations. Give a positive integer, or the name of a parameter.",
  },
  {
    code: "AURA1405",
    name: "a recursion in one of its name",
    global: s.poll("rec Loop { Ask . rec Loop { Yes . Loop } }", []),
    says: "session: the session names a recursion 'Loop' inside the recursion 'Loop': rename one. Correct the session type in the header.",
  },
  {
    code: "AURA1405",
    name: "a recursion and a step of one name",
    global: s.poll(`${loop} . Loop`, []),
    says: "session: the session names a step and a recursion 'Loop': rename one. Correct the session type in the header.",
  },
  {
    code: "AURA1406",
    name: "an again out of a block",
    global: s.poll("rec Loop { Ask . ( Yes . Loop || No ) }", []),
    says: "session: a parallel block repeats the enclosing loop 'Loop': repeat it after the parallel instead. Correct the session type in the header.",
  },
  {
    code: "AURA1407",
    name: "a step that is never reached",
    global: s.poll("rec Loop { Ask . { More . Loop | No . abort } } . Yes", [
      s.rec("Loop", [ask, s.choice("chair", { More: more, No: [no, s.abort()] })]),
      yes,
    ]),
    says: "session: no step can follow 'Loop', which always repeats or aborts: let one path through it continue. Correct the session type in the header. Also: Yes.",
  },
  {
    code: "AURA1409",
    name: "a recursion that nothing leaves",
    global: s.poll("rec Loop { Ask . Loop }", [s.rec("Loop", [ask, s.again("Loop")])]),
    says: "Loop: the session never leaves the recursion 'Loop'. Write until: 'cancelled' in place of atMost, or add a branch that does not repeat.",
  },
  {
    code: "AURA1408",
    name: "a turn that reads what the one before does not make known",
    global: s.poll(loop, [{ ...s.rec("Loop", asking), last: ["Ask", "Count"] }]),
    says: "Loop: last names 'Count', which is not a step with a value in 'rec Loop'. Name a step in the loop that produces a value.",
  },
  {
    code: "AURA1408",
    name: "a turn that reads what a turn of an inner recursion made known, and took with it",
    global: s.poll("rec Out { Ask . rec In { { More . In | Yes . Out | No } } }", [
      {
        ...s.rec("Out", [
          ask,
          s.rec("In", [s.choice("chair", { More: inwards, Yes: [yes, s.again("Out")], No: [no] })]),
        ]),
        last: ["Yes", "More"],
      },
    ]),
    says: "Out: last names 'More', which is not available where 'rec Out' repeats. Name a step on the path that leads to again.",
  },
  {
    code: "AURA1501",
    name: "a role of the callee that nobody plays",
    global: s.poll("Sub", [s.call("Sub", { roles: { leader: "chair" } })]),
    says: `Sub: the role 'helper' of sub is not mapped. Add helper: "…" to roles, with the role here that plays it.`,
  },
  {
    code: "AURA1502",
    name: "a role that the callee has not",
    global: s.poll("Sub", [
      s.call("Sub", { roles: { leader: "chair", helper: "voter", guest: "clerk" } }),
    ]),
    says: "Sub: sub has no role 'guest'. Remove it from roles, or name one of: leader, helper.",
  },
  {
    code: "AURA1104",
    name: "a role of nobody's for the callee",
    global: s.poll("Sub", [s.call("Sub", { roles: { leader: "chair", helper: "guest" } })]),
    says: "Sub, role guest: 'guest' is not a role of poll. Name one of: chair, clerk, voter.",
  },
  {
    code: "AURA1503",
    name: "a family in the place of one device",
    global: s.poll("Sub", [s.call("Sub", { roles: { leader: "voter", helper: "chair" } })]),
    says: "Sub, role voter: 'leader' of sub is a single-device role, but 'voter' is a family. Pass a single-device role, or add each: \"voter\", atLeast and within for a session with each member.",
  },
  {
    code: "AURA1504",
    name: "a role that plays two",
    global: s.poll("Sub", [s.call("Sub", { roles: { leader: "chair", helper: "chair" } })]),
    says: "Sub, role chair: 'chair' plays both 'leader' and 'helper' of sub. Map a different role to each.",
  },
  ...eachCases.map(([name, options, says]) => ({
    code: "AURA1520" as const,
    name,
    global: s.poll("Sub*", [{ ...s.call("Sub"), each: "voter", ...options }]),
    says: `Sub: ${says}.`,
  })),
  {
    code: "AURA1520",
    name: "a quorum of one call",
    global: s.poll("Sub", [{ ...s.call("Sub"), atLeast: 2 }]),
    says: "Sub: atLeast is for a call with each. Add each, or leave it out.",
  },
  {
    code: "AURA1522",
    name: "keys of the callee that the caller does not declare",
    global: s.poll("Sub", [s.call("Sub", { callee: { ...s.sub, keys: ["a", "b", "c"] } })], {
      keys: ["b", "d"],
    }),
    says: `Sub: sub uses the keys 'a', 'c', which this header does not declare. Write keys: ["b", "d", "a", "c"] in the header.`,
  },
  {
    code: "AURA1521",
    name: "inputs by the callee's role",
    global: s.poll("Sub", [
      { ...s.call("Sub"), inputs: { leader: () => 1 } } as GlobalStep<unknown>,
    ]),
    says: "Sub: inputs lists 'leader', which takes no part in this call. Name one of: chair, voter.",
  },
  {
    code: "AURA1505",
    name: "a choreography that calls itself",
    global: s.poll("Sub", [s.call("Sub", { callee: { ...s.sub, name: "poll" } })]),
    says: "Sub: poll calls itself. Use a rec loop with atMost instead.",
  },
  {
    code: "AURA1505",
    name: "a choreography that is called by its callee",
    global: s.poll("Sub", [
      s.call("Sub", {
        callee: { ...s.sub, steps: [s.call("Back", { callee: { ...s.sub, name: "poll" } })] },
      }),
    ]),
    says: "Sub: poll calls sub, which calls poll. Use a rec loop with atMost instead.",
  },
];
