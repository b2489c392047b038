/**
 * The catalogue of the language's rules, by AURA code. The run-time checks, the generator and
 * `aura explain` share it.
 */
import { branchRules } from "./branches.ts";
import { bystanderRules } from "./bystanders.ts";
import { callRules } from "./calls.ts";
import { checkpointRules } from "./checkpoints.ts";
import { commitRules } from "./commits.ts";
import { keyRules } from "./keys.ts";
import { knowledgeRules } from "./knowledge.ts";
import { lockRules } from "./locks.ts";
import { longFormRules } from "./long-form.ts";
import { notationRules } from "./notation.ts";
import { orderRules } from "./order.ts";
import { raceRules } from "./races.ts";
import { recursionRules } from "./recursion.ts";
import { replayRules } from "./replay.ts";
import { riskRules } from "./risks.ts";
import { roleRules } from "./roles.ts";
import { timeRules } from "./time.ts";

export interface Diagnostic {
  /** The rule's number in the list of well-formedness conditions, C1 to C17, or its name. */
  readonly rule: string;
  /** The rule, stated in one sentence. */
  readonly title: string;
  /** The reason for the rule and how to fix a violation, as `aura explain` prints it. */
  readonly explanation: string;
}

/** The rules that the generator checks while it reads source files. */
const sourceRules = Object.freeze({
  AURA1801: {
    rule: "source",
    title: "The file is TypeScript without syntax errors.",
    explanation: "The generator cannot parse the file. Correct the syntax.",
  },
  AURA1802: {
    rule: "source",
    title: "A choreography can be read without running it.",
    explanation:
      "The generator reads source text. Write one exported constant holding one chain, with " +
      "object literals for options and string literals for roles and labels. Functions and " +
      "events that it refers to must be imported or exported.",
  },
  AURA1803: {
    rule: "source",
    title: "Choreographies in one folder have different names.",
    explanation: "Their generated files would collide. Rename one of them.",
  },
  AURA1804: {
    rule: "source",
    title: "The file can be read.",
    explanation:
      "The path is missing, unreadable, a folder, or not a text file. Name a file that " +
      "contains a choreography.",
  },
  AURA1805: {
    rule: "source",
    title: "The file contains a choreography.",
    explanation:
      "A TypeScript file needs export const name = choreography(…) … .returns(…). A Scribble " +
      "file needs a global protocol.",
  },
  AURA1806: {
    rule: "source",
    title: "The file is supported Scribble.",
    explanation:
      "The global protocol has a syntax error or uses an unsupported feature. Correct it at " +
      "the reported position.",
  },
  AURA1807: {
    rule: "source",
    title: "Shared computations are deterministic.",
    explanation:
      "Every device runs the steps at everyone, and the functions for call parameters, " +
      "durations and counts, and must get the same value. These functions and their helpers " +
      "cannot use clocks, timers, Math.random, crypto, process, globalThis, the network, the " +
      "locale, the time zone or mutable module state, and they read only Agreed values. To read " +
      "an M-of-N collect, use combines if every quorum gives the same value, or else pins, whose " +
      "sender chooses which contributions count. For randomness, use commit-reveal. One role can " +
      "also broadcast the value, but every role then learns it and must trust that role.",
  },
  AURA1808: {
    rule: "source",
    title: "Only roles that observe every iteration read turn and last.",
    explanation:
      "A role that takes part in only some iterations cannot count them. Send it an empty message " +
      "in each iteration, or let a role that it trusts send the value that it needs. last holds only " +
      "values that the role received, and only Agreed ones at everyone. For such a role a " +
      "branch's value may belong to another iteration, so steps at everyone cannot read it.",
  },
  AURA1809: {
    rule: "risk",
    title: "The imports that the digest depends on resolve.",
    explanation:
      "The digest covers your schemas and shared computations, also in workspace packages. If " +
      "one of them is missing or not built, the digest may differ from that of a complete " +
      "build, and the two would share no session. Install dependencies and build workspace " +
      "packages before aura generate. The rule also covers code that the application may " +
      "run in place of the digested code: a build that is older than its source, or a file that " +
      "another tsconfig, an export condition or the bundler selects. If both are the same code, " +
      "write // @allow AURA1809 above the import, or in the header for all imports.",
  },
  AURA1810: {
    rule: "risk",
    title: "Shared code does not use local time.",
    explanation:
      "Devices in different time zones would compute different dates, or reject each other's " +
      "messages. Use the UTC methods, and pass a Date or a text with a zone. If all devices " +
      "share one zone, write // @allow AURA1810 in the step's options, or in the header for params.",
  },
  AURA1811: {
    rule: "risk",
    title: "A schema gives the same result on every device.",
    explanation:
      "Each device checks a payload again, also in a replay. A schema that reads a clock, " +
      "randomness or the environment can then reject what an honest sender has sent. Make such " +
      "checks in accept, and return uncounted. To keep the check, write // @allow AURA1811 in " +
      "the step's options, or in the header for params.",
  },
  AURA1812: {
    rule: "risk",
    title: "The protocol of one role loads no action of another.",
    explanation:
      "A page imports its own role's protocol so that it gets none of the server's code. A " +
      "module that holds actions of both roles is delivered whole. Give each role's actions a " +
      "module of their own. The rule applies once the project imports that protocol. If the code " +
      "is no secret, write // @allow AURA1812 in the header.",
  },
  AURA1830: {
    rule: "source",
    title: "A secret travels only in sealed steps.",
    explanation:
      "Every member can read params and unsealed payloads, and a shared result is stored. A schema " +
      "with secret(…) therefore needs send or distribute with sealed: true, and cannot be " +
      "that of the params or of returns(label). A private result, returns({ role: label }), " +
      "may hold a secret.",
  },
} as const);

/** All rules, by code. */
export const diagnostics = Object.freeze({
  ...orderRules,
  ...longFormRules,
  ...notationRules,
  ...roleRules,
  ...knowledgeRules,
  ...branchRules,
  ...raceRules,
  ...recursionRules,
  ...commitRules,
  ...checkpointRules,
  ...replayRules,
  ...callRules,
  ...lockRules,
  ...timeRules,
  ...riskRules,
  ...sourceRules,
  ...bystanderRules,
  ...keyRules,
});

/** The code of a rule: `AURA1001`. */
export type DiagnosticCode = keyof typeof diagnostics;

export function isDiagnosticCode(code: string): code is DiagnosticCode {
  return Object.hasOwn(diagnostics, code);
}
