/** What breaks each rule, and what is said of it, word for word. */
import type { DiagnosticCode } from "../../dsl/check/diagnostics.ts";
import type { GlobalType } from "../../dsl/model/global.ts";
import { blockCases } from "./diagnostic-blocks.ts";
import { lockCases } from "./diagnostic-locks.ts";
import { raceCases } from "./diagnostic-races.ts";
import { timeCases } from "./diagnostic-time.ts";
import * as s from "./poll-steps.ts";

/** A choreography that breaks one rule. */
export interface DiagnosticCase {
  readonly code: DiagnosticCode;
  readonly name: string;
  readonly global: GlobalType<string>;
  /** The place, and the message. */
  readonly says: string;
}

const ask = s.broadcast("Ask");
const answer = s.collect("Answer");

export const diagnosticCases: readonly DiagnosticCase[] = [
  {
    code: "AURA1001",
    name: "steps out of order",
    global: s.poll("Ask . Answer*", [answer, ask]),
    says: "Answer: the session expects the step 'Ask' here, not 'Answer'. Put the steps in the session's order.",
  },
  {
    code: "AURA1002",
    name: "a missing step",
    global: s.poll("Ask . Answer*", [ask]),
    says: "end: the session still expects the step 'Answer'. Add the step before returns.",
  },
  {
    code: "AURA1002",
    name: "a missing again",
    global: s.poll("rec Round { { Yes . Round | No } }", [
      s.rec("Round", [s.choice("chair", { Yes: [s.broadcast("Yes")], No: [s.broadcast("No")] })]),
    ]),
    says: `Yes: the session still expects the step 'Round'. End its block with .again("Round").`,
  },
  {
    code: "AURA1002",
    name: "a missing step of a branch",
    global: s.poll("{ Yes . Ask | No }", [
      s.choice("chair", { Yes: [s.broadcast("Yes")], No: [s.broadcast("No")] }),
    ]),
    says: "Yes: the session still expects the step 'Ask'. Add the step before the end of its block.",
  },
  {
    code: "AURA1003",
    name: "a step too many",
    global: s.poll("Ask", [ask, answer]),
    says: "Answer: the step 'Answer' comes after the session's end. Remove the step, or name it in the session.",
  },
  {
    code: "AURA1004",
    name: "one role's step for a family's",
    global: s.poll("Ask*", [ask]),
    says: "Ask: 'Ask*' is a step of every member of a family. Write it with collect or distribute, or remove the '*' in the session.",
  },
  {
    code: "AURA1005",
    name: "a family's step for one role's",
    global: s.poll("Answer", [answer]),
    says: "Answer: 'Answer' is a step of one role. Write it with broadcast, send, local or wait, or write 'Answer*' in the session.",
  },
  {
    code: "AURA1006",
    name: "a step that may be missing, unmarked",
    global: s.poll("Answer*", [s.collect("Answer", { onTimeout: "absent" })]),
    says: "Answer: 'Answer' is required in the session type. Write 'Answer*?' in the session.",
  },
  {
    code: "AURA1007",
    name: "a step that is always there, marked",
    global: s.poll("Ask?", [ask]),
    says: `Ask: 'Ask?' is optional. Add onTimeout: "absent", or write 'Ask' in the session.`,
  },
  {
    code: "AURA1007",
    name: "a computation that is marked",
    global: s.poll("Ask . Count?", [ask, s.local("Count", "everyone")]),
    says: "Count: 'Count?' is optional, but local always completes. Write 'Count' in the session.",
  },
  {
    code: "AURA1008",
    name: "another role in the long form",
    global: s.poll("Answer{p ∈ member}(AnswerEvent)", [answer]),
    says: "Answer: the session names the role 'member' for 'Answer', but the step has 'voter'. Name the same role in both, or leave it out of the session.",
  },
  {
    code: "AURA1008",
    name: "another receiver in the long form",
    global: s.poll("Ask{chair → voter}", [ask]),
    says: "Ask: the session names the receiver 'voter' for 'Ask', but the step has none. Name the same receiver in both, or leave it out of the session.",
  },
  {
    code: "AURA1008",
    name: "another role that gives up in the long form",
    global: s.poll("abort{clerk}", [s.abort()]),
    says: "abort: the session names the role 'clerk' for 'abort', but the step has 'chair'. Name the same role in both, or leave it out of the session.",
  },
  {
    code: "AURA1008",
    name: "roles for what is no call",
    global: s.poll("Ask{host: chair}", [ask]),
    says: "Ask: the session names the role mapped to 'host' 'chair' for 'Ask', but the step has none. Name the same role mapped to 'host' in both, or leave it out of the session.",
  },
  {
    code: "AURA1019",
    name: "another quorum in the long form",
    global: s.poll("Answer{all p ∈ voter}", [s.collect("Answer", { atLeast: 2 })]),
    says: "Answer: the session waits for all in 'Answer', but the step has atLeast: 2. Write atLeast: \"all\", or leave 'all' out of the session.",
  },
  {
    code: "AURA1009",
    name: "another event in the long form",
    global: s.poll("Ask(Question)", [ask]),
    says: "Ask: the session names the event 'Question' for 'Ask', but the step has 'AskEvent'. Name the same event in both, or leave it out of the session.",
  },
  {
    code: "AURA1009",
    name: "an event for a computation",
    global: s.poll("Count(Counted)", [s.local("Count", "everyone")]),
    says: "Count: the session names the event 'Counted' for 'Count', but the step has none. Name the same event in both, or leave it out of the session.",
  },
  {
    code: "AURA1010",
    name: "a step in the place of a recursion",
    global: s.poll("rec Loop { Ask . { More . Loop | Done } }", [s.broadcast("Loop")]),
    says: "Loop: 'rec Loop' is a recursion. Write it with rec.",
  },
  {
    code: "AURA1010",
    name: "a recursion in the place of a step",
    global: s.poll("Ask", [s.rec("Ask", [ask])]),
    says: "Ask: 'Ask' is a single step in the session, but rec is control flow. Write it with a verb such as broadcast, send or local, or change the session.",
  },
  {
    code: "AURA1011",
    name: "an empty step",
    global: s.poll("Ask . . Answer*", []),
    says: "session: the session has an empty step: remove the extra dot, or write a label between the dots. Correct the session type in the header.",
  },
  {
    code: "AURA1012",
    name: "a label twice",
    global: s.poll("Ask . Ask", []),
    says: "session: the session names the step 'Ask' twice: rename one of them. Correct the session type in the header.",
  },
  {
    code: "AURA1013",
    name: "no dot",
    global: s.poll("Ask Answer", []),
    says: "session: the session expects '.' before 'Answer'. Correct the session type in the header.",
  },
  {
    code: "AURA1014",
    name: "a small label",
    global: s.poll("ask", []),
    says: "session: the session's step 'ask' must start with a capital letter. Correct the session type in the header.",
  },
  {
    code: "AURA1015",
    name: "a long session",
    global: s.poll("A".repeat(65_537), []),
    says: "session: the session is 65537 characters long, and the limit is 65536: move some steps into another choreography, and call it. Correct the session type in the header.",
  },
  {
    code: "AURA1016",
    name: "an open bracket",
    global: s.poll("{ Yes | No", []),
    says: "session: the session does not close '{': add the closing bracket. Correct the session type in the header.",
  },
  {
    code: "AURA1016",
    name: "a bracket too many",
    global: s.poll("Yes }", []),
    says: "session: the session closes '}', which is not open: remove it. Correct the session type in the header.",
  },
  {
    code: "AURA1016",
    name: "a bar alone",
    global: s.poll("Yes | No", []),
    says: "session: the session cannot use '|' here: write a choice as '{ A | B }'. Correct the session type in the header.",
  },
  {
    code: "AURA1017",
    name: "one branch",
    global: s.poll("{ Yes }", []),
    says: "session: the session's choice of 'Yes' has one branch: remove the braces, or write two or more as '{ A | B }'. Correct the session type in the header.",
  },
  {
    code: "AURA1017",
    name: "one block",
    global: s.poll("( Yes )", []),
    says: "session: the session's parallel of 'Yes' has one block: remove the brackets, or write two or more as '( A || B )'. Correct the session type in the header.",
  },
  {
    code: "AURA1018",
    name: "two branches that start alike",
    global: s.poll("{ Yes | Yes . No }", []),
    says: "session: the session has a choice with two branches that start with 'Yes': start each with a different label. Correct the session type in the header.",
  },
  {
    code: "AURA1018",
    name: "two branches that start alike and go on differently",
    global: s.poll("{ Yes(YesEvent) . Ask | No | Yes(YesEvent) . { A | B } }", []),
    says: "session: the session has a choice with two branches that start with 'Yes': start each with a different label. Write what they have in common once: '{ Yes(YesEvent) . { Ask | { A | B } } | No }'.",
  },
  {
    code: "AURA1101",
    name: "no roles",
    global: s.poll("Ask", [ask], { roles: {} }),
    says: "head: the choreography has no roles. Declare at least one.",
  },
  {
    code: "AURA1102",
    name: "a role named everyone",
    global: s.poll("Ask", [ask], { roles: { chair: "one", everyone: "one" } }),
    says: "head, role everyone: 'everyone' cannot be a role's name. Rename the role.",
  },
  {
    code: "AURA1103",
    name: "a role with a capital letter",
    global: s.poll("Ask", [ask], { roles: { chair: "one", Voter: "many" } }),
    says: "head, role Voter: the role 'Voter' is not a camelCase name. Rename the role.",
  },
  {
    code: "AURA1104",
    name: "a role that is not declared",
    global: s.poll("Ask", [s.broadcast("Ask", { by: "guest" })]),
    says: "Ask, role guest: 'guest' is not a role of poll. Name one of: chair, clerk, voter.",
  },
  {
    code: "AURA1105",
    name: "a family in the place of one",
    global: s.poll("Ask", [s.broadcast("Ask", { by: "voter" })]),
    says: "Ask, role voter: 'voter' is a family, but the step needs a single device. Add only to select one member of 'voter', who then acts for all, or name a single-device role.",
  },
  {
    code: "AURA1105",
    name: "one in the place of a family",
    global: s.poll("Deal*", [s.distribute("Deal", { by: "clerk" })]),
    says: "Deal, role clerk: 'clerk' is a single device, but the step needs a family. Name a role that is declared with many.",
  },
  {
    code: "AURA1105",
    name: "only where there is only one",
    global: s.poll("Ask", [s.broadcast("Ask", { only: "winner" })]),
    says: "Ask, role chair: only selects a member of a family, but 'chair' is a single device. Name a family in by, or leave only out.",
  },
  {
    code: "AURA1106",
    name: "a message to oneself",
    global: s.poll("Tell", [s.send("Tell", { to: "chair" })]),
    says: "Tell, role chair: 'chair' sends to itself. Name another role, or use a local step.",
  },
  {
    code: "AURA1201",
    name: "a result that two roles know",
    global: s.poll("Tell", [s.send("Tell")], { result: "Tell" }),
    says: `end: the result 'Tell' is not known to everyone. Let each role keep its own with returns({ chair: "Tell", clerk: "Tell" }). Without sealed: true, every participant can read the message.`,
  },
  {
    code: "AURA1202",
    name: "a View as the result",
    global: s.poll("Answer*", [s.collect("Answer", { atLeast: 2 })], { result: "Answer" }),
    says: "end: the result 'Answer' is a View, which can differ between devices. Return a step at everyone with combines, if every quorum gives the same value. Otherwise return a broadcast with pins, whose sender can leave contributions out.",
  },
  {
    code: "AURA1202",
    name: "what may be missing as the result",
    global: s.poll("Ask?", [s.broadcast("Ask", { onTimeout: "absent" })], { result: "Ask" }),
    says: `end: the result 'Ask' is a View, which can differ between devices. Let each role keep its own with returns({ chair: "Ask", clerk: "Ask", voter: "Ask" }). Devices do not compare such results.`,
  },
  {
    code: "AURA1208",
    name: "a private result that its role does not know",
    global: s.poll("Ask . Tell", [ask, s.send("Tell")], {
      results: { clerk: "Tell", voter: "Tell" },
    }),
    says: "end, role voter: 'voter' does not know its result 'Tell'. Name one of its values (Ask), or leave 'voter' out, so that it has no result.",
  },
  {
    code: "AURA1208",
    name: "private results without a role",
    global: s.poll("Ask", [ask], { results: {} }),
    says: `end: returns names no role. Write returns({ role: "Label" }), or returns("nothing").`,
  },
  {
    code: "AURA1104",
    name: "a private result of an undeclared role",
    global: s.poll("Ask", [ask], { results: { constructor: "Ask" } }),
    says: "end, role constructor: 'constructor' is not a role of poll. Name one of: chair, clerk, voter.",
  },
  {
    code: "AURA1203",
    name: "combining a broadcast",
    global: s.poll("Ask . Count", [ask, s.local("Count", "everyone", { combines: "Ask" })]),
    says: "Count: 'Ask' is not a collect that comes before this step. Name a collect whose every quorum gives the same value.",
  },
  {
    code: "AURA1203",
    name: "combining for oneself",
    global: s.poll("Answer* . Count", [
      s.collect("Answer", { atLeast: 2 }),
      s.local("Count", "chair", { combines: "Answer" }),
    ]),
    says: "Count: 'chair' uses combines on 'Answer', which is only for steps at everyone. Leave combines out, or write at: everyone if every role may learn the step's value.",
  },
  {
    code: "AURA1203",
    name: "combining what may be no quorum",
    global: s.poll("Answer*? . Count", [
      s.collect("Answer", { atLeast: 2, onTimeout: "absent" }),
      s.local("Count", "everyone", { combines: "Answer" }),
    ]),
    says: "Count: 'Answer' can end without its quorum, and then there is nothing to combine. Remove onTimeout from the collect. Also: Answer.",
  },
  {
    code: "AURA1203",
    name: "taking off a blinding of nothing",
    global: s.poll("Ask . Count", [ask, s.local("Count", "everyone", { unblinds: true })]),
    says: "Count: unblinds requires combines. Name the collect in combines, or remove unblinds.",
  },
  {
    code: "AURA1204",
    name: "a look for a computation",
    global: s.poll("Count . Seen", [s.local("Count", "chair"), s.check("Seen", "chair", "Count")]),
    says: "Seen: 'Count' is not a step with an event. Name a broadcast, send, collect or distribute that comes before.",
  },
  {
    code: "AURA1205",
    name: "a look for what is for another",
    global: s.poll("Tell . Seen", [s.send("Tell"), s.check("Seen", "voter", "Tell")]),
    says: "Seen, role voter: 'voter' checks 'Tell', which is not addressed to it. Put the check at a receiver of 'Tell', or broadcast it, which reveals it to every role. Also: Tell.",
  },
  {
    code: "AURA1206",
    name: "a result of one branch",
    global: s.poll(
      "{ Yes | No }",
      [s.choice("chair", { Yes: [s.broadcast("Yes")], No: [s.broadcast("No")] })],
      { result: "Yes" },
    ),
    says: "end: the result 'Yes' exists in only some branches. Return a step from before or after the choice.",
  },
  {
    code: "AURA1207",
    name: "a pin of what everyone agrees on",
    global: s.poll("Answer* . Pin", [s.collect("Answer"), s.broadcast("Pin", { pins: "Answer" })]),
    says: "Pin: 'Answer' is not an M-of-N collect that everyone knows here. Name one that comes before the pin.",
  },
  {
    code: "AURA1207",
    name: "a pin of what was collected in one branch",
    global: s.poll("{ Yes . Answer* | No } . Pin", [
      s.choice("chair", {
        Yes: [s.broadcast("Yes"), s.collect("Answer", { atLeast: 2 })],
        No: [s.broadcast("No")],
      }),
      s.broadcast("Pin", { pins: "Answer" }),
    ]),
    says: "Pin: 'Answer' is not an M-of-N collect that everyone knows here. Name one that comes before the pin.",
  },
  ...timeCases,
  {
    code: "AURA1605",
    name: "a count of vetoes that nobody has",
    global: s.poll("Rest . Ask", [{ ...s.wait("Rest", "everyone", "48"), atLeast: 2 }, ask]),
    says: "Rest: atLeast counts vetoes, but no role can veto. Name a family in vetoedBy.",
  },
  {
    code: "AURA1701",
    name: "a wait for nobody",
    global: s.poll("Answer*", [s.collect("Answer", { atLeast: 0 })]),
    says: 'Answer: atLeast is 0, and a wait needs at least one author. Give a positive integer, the name of a parameter, or "all".',
  },
  {
    code: "AURA1703",
    name: "a wait for whoever is first",
    global: s.poll("Answer*", [s.collect("Answer", { atLeast: 1 })]),
    says: "Answer: atLeast is 1, so 'Answer' continues with the first member of 'voter' to answer. Set atLeast to \"all\", 2 or more, or a parameter's name. If any one member may decide alone, write 'Answer{any p ∈ voter}' in the session.",
  },
  {
    code: "AURA1702",
    name: "a look for what comes later",
    global: s.poll("Seen . Ask", [s.check("Seen", "voter", "Ask"), ask]),
    says: "Seen: the event of 'Ask' can never be on the ledger here. Check a step that can happen earlier, or move the check after it. Also: Ask.",
  },
  {
    code: "AURA1410",
    name: "a quorum that commits",
    global: s.poll("Answer*", [s.collect("Answer", { commits: true })]),
    says: "Answer: a family cannot commit. Move commits to a later message of a single role.",
  },
  {
    code: "AURA1411",
    name: "an optional message that commits",
    global: s.poll("Ask?", [s.send("Ask", { onTimeout: "absent", commits: true })]),
    says: "Ask: an optional message cannot commit. Move commits to a later message without '?'.",
  },
  {
    code: "AURA1413",
    name: "a checkpoint after half an iteration",
    global: s.poll("rec Loop { Ask }", [{ ...s.rec("Loop", [ask]), checkpointEvery: 0.5 }]),
    says: "Loop: checkpointEvery is not a number literal from 1 to 1000. Write one, such as 8.",
  },
  {
    code: "AURA1414",
    name: "checkpoints in an inner loop",
    global: s.poll("rec Outer { rec Loop { Ask } }", [
      s.rec("Outer", [{ ...s.rec("Loop", [ask]), checkpointEvery: 8 }]),
    ]),
    says: "Loop: the loop cannot have checkpoints, because it is inside 'rec Outer'. Put the loop into a choreography of its own, and call that. Or remove checkpointEvery.",
  },
  {
    code: "AURA1412",
    name: "a commit point in an optional call",
    global: s.poll("Pay?", [
      s.call("Pay", {
        onAbort: "absent",
        callee: { ...s.sub, steps: [s.broadcast("Key", { by: "leader", commits: true })] },
      }),
    ]),
    says: "Pay: the session can continue without this call, so 'Key' cannot commit in it. Move commits to a message after the call.",
  },
  ...blockCases,
  ...lockCases,
  ...raceCases,
];
