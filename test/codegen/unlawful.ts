/** Choreographies that break a rule of the language. */
import type { Wrong } from "./workbench.ts";

export const unlawful: readonly Wrong[] = [
  {
    name: "steps out of order",
    edits: [['session: "Ask . Answer* . Count"', 'session: "Ask . Count . Answer*"']],
    says: [
      "poll.ts:11:12, protocol poll, step Answer: the session expects the step 'Count' here, not 'Answer'. Put the steps in the session's order.",
    ],
  },
  {
    name: "a head's deadline in words",
    edits: [['session: "Ask', 'within: "5 minutes", session: "Ask']],
    says: [
      'poll.ts:6:11: "5 minutes" is not a duration. Write a whole number and s, m, h or d, as in "90s".',
    ],
  },
  {
    name: "a missing step",
    edits: [['\n  .local("Count", { at: everyone, action: count, combines: "Answer" })', ""]],
    says: [
      "poll.ts:12:12, protocol poll: the session still expects the step 'Count'. Add the step before returns.",
    ],
  },
  {
    name: "a step too many",
    edits: [
      [
        '.returns("Count")',
        '.local("Cheer", { at: everyone, action: count })\n  .returns("Count")',
      ],
    ],
    says: [
      "poll.ts:13:10, protocol poll, step Cheer: the step 'Cheer' comes after the session's end. Remove the step, or name it in the session.",
    ],
  },
  {
    name: "a step that is repeated",
    edits: [
      [
        '.returns("Count")',
        '.local("Count", { at: everyone, action: count })\n  .returns("Count")',
      ],
    ],
    says: [
      "poll.ts:13:10, protocol poll, step Count: the step 'Count' comes after the session's end. Remove the step, or name it in the session.",
    ],
  },
  {
    name: "broadcast for a family's step",
    edits: [["Ask . Answer*", "Ask* . Answer*"]],
    says: [
      "poll.ts:10:14, protocol poll, step Ask: 'Ask*' is a step of every member of a family. Write it with collect or distribute, or remove the '*' in the session.",
    ],
  },
  {
    name: "collect for a step of one role",
    edits: [["Answer*", "Answer"]],
    says: [
      "poll.ts:11:12, protocol poll, step Answer: 'Answer' is a step of one role. Write it with broadcast, send, local or wait, or write 'Answer*' in the session.",
    ],
  },
  {
    name: "a role that is not declared",
    edits: [['by: "voter"', 'by: "guest"']],
    says: [
      "poll.ts:11:12, protocol poll, step Answer: 'guest' is not a role of poll. Name one of: chair, voter.",
    ],
  },
  {
    name: "a place that is not declared",
    edits: [["at: everyone", 'at: "nowhere"']],
    says: [
      "poll.ts:12:10, protocol poll, step Count: 'nowhere' is not a role of poll. Name one of: chair, voter.",
      "poll.ts:13:12, protocol poll: the result 'Count' is not known to everyone. Return a step whose value everyone knows.",
    ],
  },
  {
    name: "a family in the place of one",
    edits: [['by: "chair"', 'by: "voter"']],
    says: [
      "poll.ts:10:14, protocol poll, step Ask: 'voter' is a family, but the step needs a single device. Add only to select one member of 'voter', who then acts for all, or name a single-device role.",
    ],
  },
  {
    name: "one in the place of a family",
    edits: [['by: "voter"', 'by: "chair"']],
    says: [
      "poll.ts:11:12, protocol poll, step Answer: 'chair' is a single device, but the step needs a family. Name a role that is declared with many.",
    ],
  },
  {
    name: "a View that is returned",
    edits: [['.returns("Count")', '.returns("Answer")']],
    says: [
      "poll.ts:13:12, protocol poll: the result 'Answer' is a View, which can differ between devices. Return a step at everyone with combines, if every quorum gives the same value. Otherwise return a broadcast with pins, whose sender can leave contributions out.",
    ],
  },
  {
    name: "a View that everyone computes from",
    edits: [['count, combines: "Answer"', "({ Answer }) => Answer.length"]],
    says: [
      "poll.ts:12:46, protocol poll, step Count: this function must give the same result on every device, but 'Answer' is not an Agreed value here. Add combines: \"Answer\" if every quorum gives the same value, or read a step right after 'Answer' instead: a broadcast with pins: \"Answer\", whose sender chooses which contributions count.",
    ],
  },
  {
    name: "a result that not everyone knows",
    edits: [['at: everyone, action: count, combines: "Answer"', 'at: "chair", action: count']],
    says: [
      `poll.ts:13:12, protocol poll: the result 'Count' is not known to everyone. Let each role keep its own with returns({ chair: "Count" }).`,
    ],
  },
  {
    name: "a result that no step gives",
    edits: [['.returns("Count")', '.returns("Nothing")']],
    says: [
      "poll.ts:13:12, protocol poll: the result 'Nothing' is not known to everyone. Return a step whose value everyone knows.",
    ],
  },
  {
    name: "combining what is no collect",
    edits: [['combines: "Answer"', 'combines: "Ask"']],
    says: [
      "poll.ts:12:10, protocol poll, step Count: 'Ask' is not a collect that comes before this step. Name a collect whose every quorum gives the same value.",
    ],
  },
  {
    name: "combining what does not come before",
    edits: [['combines: "Answer"', 'combines: "Later"']],
    says: [
      "poll.ts:12:10, protocol poll, step Count: 'Later' is not a collect that comes before this step. Name a collect whose every quorum gives the same value.",
    ],
  },
  {
    name: "a wait for nobody",
    edits: [["atLeast: 2", "atLeast: 0"]],
    says: [
      'poll.ts:11:12, protocol poll, step Answer: atLeast is 0, and a wait needs at least one author. Give a positive integer, the name of a parameter, or "all".',
    ],
  },
  {
    name: "a wait for half a device",
    edits: [["atLeast: 2", "atLeast: 1.5"]],
    says: [
      'poll.ts:11:12, protocol poll, step Answer: atLeast is 1.5, and a wait needs at least one author. Give a positive integer, the name of a parameter, or "all".',
    ],
  },
  {
    name: "a role that is not in camelCase",
    edits: [
      ["chair: one", "Chair: one"],
      ['by: "chair"', 'by: "Chair"'],
    ],
    says: [
      "poll.ts:4:21, protocol poll: the role 'Chair' is not a camelCase name. Rename the role.",
    ],
  },
  {
    name: "a role named everyone",
    edits: [
      ["chair: one", "everyone: one"],
      ['by: "chair"', 'by: "everyone"'],
    ],
    says: ["poll.ts:4:21, protocol poll: 'everyone' cannot be a role's name. Rename the role."],
  },
  {
    name: "a session with an empty step",
    edits: [["Ask . Answer*", "Ask . . Answer*"]],
    says: [
      "poll.ts:6:12, protocol poll: the session has an empty step: remove the extra dot, or write a label between the dots. Correct the session type in the header.",
    ],
  },
  {
    name: "a session with a step twice",
    edits: [["Ask . Answer* . Count", "Ask . Answer* . Ask"]],
    says: [
      "poll.ts:6:12, protocol poll: the session names the step 'Ask' twice: rename one of them. Correct the session type in the header.",
    ],
  },
  {
    name: "a session with a lower-case step",
    edits: [["Ask . Answer*", "ask . Answer*"]],
    says: [
      "poll.ts:6:12, protocol poll: the session's step 'ask' must start with a capital letter. Correct the session type in the header.",
    ],
  },
  {
    name: "a session without dots",
    edits: [["Ask . Answer*", "Ask Answer*"]],
    says: [
      "poll.ts:6:12, protocol poll: the session expects '.' before 'Answer*'. Correct the session type in the header.",
    ],
  },
];
