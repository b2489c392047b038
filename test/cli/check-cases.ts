/** Files that `aura check` refuses before any rule of the language, and what it says of each. */
import { lockSource } from "../codegen/lock-source.ts";
import { protectionCases } from "../codegen/protection-cases.ts";
import { edited, rightSource } from "../codegen/workbench.ts";
import type { DiagnosticCode } from "../../dsl/check/diagnostics.ts";

/** A file that is refused; without a text it is not there. */
export interface FileCase {
  readonly code: DiagnosticCode;
  readonly name: string;
  readonly path: string;
  readonly text?: string | Uint8Array;
  readonly exit: 1 | 2;
  readonly says: string;
}

const twice =
  rightSource + rightSource.slice(rightSource.indexOf("export")).replace("poll =", "b =");

const openHeader = `${rightSource.slice(0, rightSource.indexOf("})"))}sealed: false })\n`;

/** The voters hear of the end alone. */
const untold = `${openHeader}
  .rec("Loop", { atMost: 3 }, (turn) =>
    turn.choice("More | Done", {
      by: "chair",
      decide: count,
      branches: {
        More: (b) => b.send("More", { by: "chair", to: "clerk", event: Ask, payload: ask, within: 5 }).again("Loop"),
        Done: (b) => b.broadcast("Done", { by: "chair", event: Ask, payload: ask, within: 5 })
          .local("Count", { at: "voter", action: ({ turn }) => turn }),
      },
    }),
  )
  .returns("nothing");
`
  .replace("Ask . Answer* . Count", "rec Loop { { More . Loop | Done . Count } }")
  .replace("chair: one", "chair: one, clerk: one");

/** What the next turn reads was said to the clerk alone, or differs between devices. */
const reading = (from: string, by: string) =>
  `import { type } from "aura-choreography/dsl";
${openHeader}
  .rec("Loop", { atMost: 3, last: type<{ ${from}: object }>() }, (turn) => turn
    .send("Tell", { by: "chair", to: "clerk", event: Ask, payload: ask, within: 5 })
    .collect("Answer", { by: "voter", event: Answer, payload: reply, atLeast: 2, within: 5 })
    .local("Count", { at: ${by}, action: ({ last }) => last.${from} })
    .choice("More | Done", {
      by: "chair",
      decide: count,
      branches: {
        More: (b) => b.broadcast("More", { by: "chair", event: Ask, payload: ask, within: 5 }).again("Loop"),
        Done: (b) => b.broadcast("Done", { by: "chair", event: Ask, payload: ask, within: 5 }),
      },
    }),
  )
  .returns("nothing");
`
    .replace(
      "Ask . Answer* . Count",
      "rec Loop { Tell . Answer* . Count . { More . Loop | Done } }",
    )
    .replace("chair: one", "chair: one, clerk: one");

/** The voters may have heard "Tell" in an earlier turn than the last. */
const blurred = `${openHeader}
  .rec("Loop", { atMost: 3 }, (turn) => turn
    .choice("Tell | Done", { by: "chair", decide: count, branches: {
      Tell: (b) => b.broadcast("Tell", { by: "chair", event: Ask, payload: ask, within: 5 })
        .choice("More | Enough", { by: "chair", decide: count, branches: {
          More: (c) => c.send("More", { by: "chair", to: "clerk", event: Ask, payload: ask, within: 5 }).again("Loop"),
          Enough: (c) => c.send("Enough", { by: "chair", to: "clerk", event: Ask, payload: ask, within: 5 }),
        } }),
      Done: (b) => b.send("Done", { by: "chair", to: "clerk", event: Ask, payload: ask, within: 5 }),
    } }),
  )
  .broadcast("Close", { by: "chair", event: Ask, payload: ask, within: 5 })
  .local("Count", { at: everyone, action: ({ Tell }) => Tell })
  .returns("nothing");
`
  .replace(
    "Ask . Answer* . Count",
    "rec Loop { { Tell . { More . Loop | Enough } | Done } } . Close . Count",
  )
  .replace("chair: one", "chair: one, clerk: one");

export const fileCases: readonly FileCase[] = [
  {
    code: "AURA1415",
    name: "checkpoints in a choreography whose replay rebuilds state on device",
    path: "poll.ts",
    text: `import { choreography, one, type } from "aura-choreography/dsl";
export const poll = choreography("poll", { roles: { chair: one, clerk: one }, session: "rec Loop { Ask }", device: type<object>(), rerun: true, within: 5 })
  .rec("Loop", { atMost: 500, checkpointEvery: 8 }, (b) => b.broadcast("Ask", { by: "chair" }))
  .returns("nothing");`,
    exit: 1,
    says: "poll.ts:3:8: step Loop: a role that resumes skips the iterations before its checkpoint, so their actions cannot rebuild state on device. Carry such state in last, and write rerun: false in the header. Or remove checkpointEvery. (AURA1415)",
  },
  {
    code: "AURA1416",
    name: "a header with device that does not state rerun",
    path: "poll.ts",
    text: `import { choreography, one, type } from "aura-choreography/dsl";
export const poll = choreography("poll", { roles: { chair: one, clerk: one }, session: "Ask", device: type<object>(), within: 5 })
  .broadcast("Ask", { by: "chair" })
  .returns("nothing");`,
    exit: 1,
    says: "poll.ts:2:95: the header has device, but does not say whether a restart must rebuild state on it. Write rerun: false. If an action or accept keeps state on device, write rerun: true, and mark each side effect once: true. (AURA1416)",
  },
  {
    code: "AURA1801",
    name: "a syntax error",
    path: "poll.ts",
    text: edited(["abort: AbortPoll", "abort: "]),
    exit: 1,
    says: "poll.ts:8:10: Expression expected. Correct the syntax error. (AURA1801)",
  },
  {
    code: "AURA1802",
    name: "what needs running",
    path: "poll.ts",
    text: edited(['by: "chair"', "by: n"]),
    exit: 1,
    says: "poll.ts:10:27: the option 'by' is not a literal, and the generator does not run your code. Write it as a string or a number. (AURA1802)",
  },
  {
    code: "AURA1020",
    name: "an option that its verb does not know",
    path: "poll.ts",
    text: edited(["action: count", "acton: count"]),
    exit: 1,
    says: "poll.ts:12:35: 'acton' is not an option of local. Use one of: at, action, result, combines, unblinds, once, undo, retry. (AURA1020)",
  },
  {
    code: "AURA1807",
    name: "what differs between devices",
    path: "poll.ts",
    text: edited(["action: count", "action: () => Math.random()"]),
    exit: 1,
    says: "poll.ts:12:49: step Count: this function must give the same result on every device, but it uses Math.random. Compute it from params and Agreed values, with commit-reveal for randomness, or let one role broadcast it, which the others must then trust. (AURA1807)",
  },
  {
    code: "AURA1840",
    name: "a key of the built-in protocols",
    path: "poll.ts",
    text: edited(["abort: AbortPoll,", 'abort: AbortPoll, keys: ["vault", "sig"],']),
    exit: 1,
    says: "poll.ts:8:37: the key 'sig' is reserved for the built-in protocols. Name a key of your own. (AURA1840)",
  },
  {
    code: "AURA1841",
    name: "a share at everyone",
    path: "poll.ts",
    text: edited(
      ["abort: AbortPoll,", 'abort: AbortPoll, keys: ["vault"],'],
      ["action: count", "action: ({ keys }) => keys.vault.share"],
    ),
    exit: 1,
    says: "poll.ts:12:68: step Count: the share of 'vault' is one device's secret, and this function is not a role's own action. Read it in a payload or a local step of one role, and use the key's publicPackage here. (AURA1841)",
  },
  {
    code: "AURA1842",
    name: "a key that the header does not declare",
    path: "poll.ts",
    text: edited(["action: count", "action: ({ keys }) => keys.vault"]),
    exit: 1,
    says: `poll.ts:12:62: step Count: the header does not declare the key 'vault'. Write keys: ["vault"] in the header. (AURA1842)`,
  },
  {
    code: "AURA1830",
    name: "a secret in a broadcast",
    path: "poll.ts",
    text: `${edited(["event: Ask", "schema: secret(Ask)"])}import { secret } from "aura-choreography/runtime/schema";\n`,
    exit: 1,
    says: "poll.ts:10:14: step Ask: its payload holds a secret, and the step is not sealed. Use send or distribute with sealed: true. (AURA1830)",
  },
  {
    code: "AURA1831",
    name: "a send with bystanders",
    path: "poll.ts",
    text: `import { choreography, many, one } from "aura-choreography/dsl"; import { text } from "aura-choreography/runtime/schema";
export const poll = choreography("poll", { roles: { chair: one, clerk: one, voter: many }, session: "Ask", within: 5 })
  .send("Ask", { by: "chair", to: "voter", schema: text() })
  .returns("nothing");`,
    exit: 1,
    says: "poll.ts:3:9: step Ask: 'clerk' and the other members of 'voter' can read this message to 'voter'. Add sealed: true. If they may read it, write sealed: false, here or in the header. (AURA1831)",
  },
  {
    code: "AURA1832",
    name: "a call with a bystander",
    path: "poll.ts",
    text: `import { choreography, one } from "aura-choreography/dsl"; import { text } from "aura-choreography/runtime/schema";
export const rating = choreography("rating", { roles: { asker: one, rater: one }, session: "Score", within: 5 })
  .broadcast("Score", { by: "rater", schema: text() }).returns("Score");
export const poll = choreography("poll", { roles: { chair: one, clerk: one, guest: one }, session: "Rate", within: 5 })
  .call("Rate", { choreography: rating, roles: { asker: "chair", rater: "clerk" }, params: () => ({}) })
  .returns("nothing");`,
    exit: 1,
    says: "poll.ts:5:9: step Rate: 'guest' can read the message 'Score' of rating, from outside this call. Make that a send or distribute with sealed: true. If they may read it, add sealed: false here or to a header. (AURA1832)",
  },
  {
    code: "AURA1808",
    name: "turns that are counted by whoever hears of the last",
    path: "poll.ts",
    text: untold,
    exit: 1,
    says: "poll.ts:18:53: step Count: 'voter' does not observe every iteration of 'rec Loop', but this reads 'turn'. Send 'voter' an empty message in each iteration, or do not read 'turn'. (AURA1808)",
  },
  {
    code: "AURA1808",
    name: "what a role was not told in the turn before",
    path: "poll.ts",
    text: reading("Tell", '"voter"'),
    exit: 1,
    says: "poll.ts:15:47: step Count: 'voter' reads 'last', which lists 'Tell', but does not receive that step. Do not read 'last', or send 'Tell' to 'voter' too, which reveals it to that role. (AURA1808)",
  },
  {
    code: "AURA1808",
    name: "a view of the turn before, by which everyone computes",
    path: "poll.ts",
    text: reading("Answer", "everyone"),
    exit: 1,
    says: "poll.ts:15:48: step Count: this shared computation reads 'last', which lists 'Answer', a View that can differ between devices. Read a step right after 'Answer' instead: a local step at everyone with combines: \"Answer\" if every quorum gives the same value, or a broadcast with pins: \"Answer\", whose sender chooses which contributions count. In last, list that step in place of 'Answer'. (AURA1808)",
  },
  {
    code: "AURA1808",
    name: "what some may have of an earlier turn, and everyone computes by",
    path: "poll.ts",
    text: blurred,
    exit: 1,
    says: "poll.ts:22:46: step Count: 'voter' does not observe every iteration of 'rec Loop', so its 'Tell' may be stale, but this shared computation reads it. Send 'voter' an empty message in each iteration, or let one role broadcast a value computed from 'Tell', which the others must then trust. (AURA1808)",
  },
  {
    code: "AURA1516",
    name: "a release of another operation",
    path: "poll.ts",
    text: lockSource('() => ({ operation: "dor" })'),
    exit: 1,
    says: "poll.ts:12:92: step Give: the lock 'keys' is acquired for the operation 'door' and released for 'dor'. Name the same operation in both. (AURA1516)",
  },
  {
    code: "AURA1803",
    name: "two choreographies of one name",
    path: "poll.ts",
    text: twice,
    exit: 1,
    says: "poll.ts:14:18: two choreographies of this folder are named 'poll'. Rename one: the scripts' file names come from it, and some file systems ignore case. (AURA1803)",
  },
  {
    code: "AURA1804",
    name: "no file",
    path: "nowhere.ts",
    exit: 2,
    says: "nowhere.ts:1:1: there is no such file. Name a text file that can be read. (AURA1804)",
  },
  {
    code: "AURA1804",
    name: "no text",
    path: "noise.scr",
    text: new Uint8Array([0x89, 0x50, 0, 1]),
    exit: 2,
    says: "noise.scr:1:1: the file is not text, or is UTF-16 without a byte order mark. Name a text file, saved as UTF-8. (AURA1804)",
  },
  {
    code: "AURA1805",
    name: "no choreography",
    path: "plain.ts",
    text: "export const five = 5;\n",
    exit: 1,
    says: "plain.ts:1:1: the file holds no choreography. Name a file with export const name = choreography(…) … .returns(…). (AURA1805)",
  },
  {
    code: "AURA1806",
    name: "no Scribble",
    path: "ask.scr",
    text: "module ask;\n\nglobal protocol Ask(role A, role B) {\n  ask() from A to ;\n}\n",
    exit: 1,
    says: "ask.scr:4:19: found ';' where the role that receives is expected. Correct the Scribble source. (AURA1806)",
  },
  {
    code: "AURA1104",
    name: "a role that Scribble does not declare",
    path: "ask.scr",
    text: "module ask;\n\nglobal protocol Ask(role A, role B) {\n  ask() from A to C;\n}\n",
    exit: 1,
    says: "ask.scr:4:3: step Ask: 'c' is not a role of ask. Name one of: a, b. (AURA1104)",
  },
];

const MILLISECONDS =
  'within is 30000 epochs, which is about 8 hours at one second each. If you meant milliseconds, write within: "30s". If this is intended, write // @allow AURA1606';
const withZod = (edit: readonly [from: string, to: string]): string =>
  `import * as z from "zod";\n${edited(edit)}`;

/** Choreographies that get a warning, or an error that an allow comment lifts. */
export const riskCases: readonly (Pick<FileCase, "code" | "says"> & {
  readonly text: string;
  readonly others?: Readonly<Record<string, string>>;
})[] = [
  {
    code: "AURA1606",
    text: edited(["ask, within: 5", "ask, within: 30_000"]),
    says: `poll.ts:10:70: step Ask: ${MILLISECONDS} in the options of 'Ask'. (AURA1606)`,
  },
  {
    code: "AURA1606",
    text: edited(["abort: AbortPoll", "within: 30_000, abort: AbortPoll"]),
    says: `poll.ts:8:11: ${MILLISECONDS} in the header. (AURA1606)`,
  },
  ...protectionCases,
  {
    code: "AURA1809",
    text: edited(['"./parts.ts"', '"@shop/rules"']),
    says: 'poll.ts:8:10: the import "@shop/rules" does not resolve, so the digest may differ from that of a complete build. Install or build it, or correct the import; then run aura generate. If this is intended, write // @allow AURA1809 in the header. (AURA1809)',
  },
  {
    code: "AURA1810",
    text: edited(["action: count", "action: () => new Date(2030, 0)"]),
    says: "poll.ts:12:49: step Count: a Date made from a year and a month follows the device's time zone, so devices can disagree. Use Date.UTC, the getUTC and setUTC methods, or a text that ends in Z. If this is intended, write // @allow AURA1810 in the options of 'Count'. (AURA1810)",
  },
  {
    code: "AURA1810",
    text: withZod(["type<object>()", "z.object({ at: z.date().min(new Date(2030, 0)) })"]),
    says: "poll.ts:8:39: a Date made from a year and a month follows the device's time zone, so devices can disagree. Use Date.UTC, the getUTC and setUTC methods, or a text that ends in Z. If this is intended, write // @allow AURA1810 in the header. (AURA1810)",
  },
  {
    code: "AURA1811",
    text: withZod(["event: Ask", "schema: z.int().refine((at) => at > Date.now())"]),
    says: "poll.ts:11:72: step Ask: a schema uses the device's clock, so devices can disagree or blame an honest sender. Compute values in the action, and make such checks in accept, returning uncounted. If it cannot affect the result, mark its declaration /** @deterministic */. If this is intended, write // @allow AURA1811 in the options of 'Ask'. (AURA1811)",
  },
  {
    code: "AURA1812",
    text: edited(),
    others: { "page.ts": 'export * from "./generated/poll.voter.protocol.js";' },
    says: `poll.ts:4:21: generated/poll.voter.protocol.ts is not free of other roles' code: it needs AbortPoll, Answer, Ask from "../parts.ts", and so loads parts.ts, which holds code of chair. Move AbortPoll, Answer, Ask to a module that neither holds nor imports that code, or pass those actions at run time. If this is intended, write // @allow AURA1812 in the header. (AURA1812)`,
  },
];
