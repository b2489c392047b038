/** What an editor completes in a choreography that is being written: names, and never a sentence. */
import { describe, expect, it } from "vitest";
import { openEditor } from "./editor.ts";

const head = `import { choreography, event, many, one, type } from "../../dsl/index.ts";
import { abortPayload, record, text } from "../../runtime/schema.ts";
const Said = event("Said", record({ text: text() }), "device");
const say = () => ({ text: "" });
const open = choreography("poll", {
  roles: { chair: one, clerk: one, voter: many },
  session: "Ask . Tell . { Yes . Count | No }",
  params: type<{ readonly rounds: number }>(),
  abort: event("Abandoned", abortPayload, "device"), sealed: false,
});
`;
const sent = "event: Said, payload: say, within: 5";
const told = `open.broadcast("Ask", { by: "chair", ${sent} }).send("Tell", { by: "chair", to: "clerk", ${sent} })`;
const yes = `Yes: (b) => b.broadcast("Yes", { by: "chair", ${sent} })`;
const no = `No: (b) => b.broadcast("No", { by: "chair", ${sent} })`;
const choice = (branches: string) =>
  `${told}.choice("Yes or No", { by: "chair", decide: () => "Yes", branches: { ${branches} } })`;

const known =
  "account device entropy epoch idempotencyKey params participants self session signal".split(" ");

const places: readonly (readonly [string, string, readonly string[]])[] = [
  ["the next label", 'open.broadcast("|")', ["Ask"]],
  ["roles", `open.broadcast("Ask", { by: "|", ${sent} })`, ["chair", "clerk"]],
  ["receivers", `open.send("Ask", { by: "chair", to: "|", ${sent} })`, ["clerk", "voter"]],
  ["the first label of a branch", choice('Yes: (b) => b.broadcast("|")'), ["Yes"]],
  ["the decider in a branch", choice('Yes: (b) => b.broadcast("Yes", { by: "|" })'), ["chair"]],
  ["the names of branches", choice("|"), ["No", "Yes"]],
  [
    "a later label in a branch",
    choice(`${yes}.local("|", { at: "clerk", action: () => 1 }), ${no}`),
    ["Count"],
  ],
  [
    "facts in a branch",
    choice(`${yes}.local("Count", { at: "clerk", action: ({ | }) => 1 }), ${no}`),
    ["Ask", "Tell", "Yes", ...known],
  ],
  ["results that all know", `${told}.returns("|")`, ["Ask", "nothing"]],
  [
    "private results",
    `${choice(`${yes}.local("Count", { at: "clerk", action: () => 1 }), ${no}`)}.returns({ voter: "|" })`,
    ["Ask", "No", "Yes"],
  ],
];

describe("an editor completes", () => {
  const editor = openEditor("test/messages/being-written.ts");

  it.each(places)("%s", { timeout: 60_000 }, (_, text, names) => {
    const written = `${head}export const poll = ${text.replaceAll("Yes or No", "Yes | No")};\n`;
    expect(editor.offers(written).toSorted()).toEqual([...names].toSorted());
  });

  // An editor infers from all of the label's type, which must not lead it through the verb's checks.
  it.each([
    ["choice", "{ Yes | No }", "Yes | No", "{ by: 'a', branches: {} }"],
    [
      "rec",
      "rec Loop { Ask . Loop }",
      "Loop",
      "{ until: 'cancelled' }, (b) => b.broadcast('Ask', { by: 'a' }).again('Loop')",
    ],
    ["parallel", "( Ask || Tell )", "Ask || Tell", "{}"],
    ["call", "Ask", "Ask", "{ choreography: job, roles: { a: 'a' }, params: () => ({}) }"],
  ])("the label of %s for about the cost of a message's", (verb, session, label, rest) => {
    const opened = (steps: string): string => `${head}
const job = choreography("job", { roles: { a: one }, session: "Do" }).wait("Do", { at: "a", epochs: 1 }).returns("nothing");
choreography("p", { roles: { a: one, b: one }, session: "${steps}", within: 1 })`;
    expect(editor.offers(`${opened("Ask")}.broadcast("^", { by: "a" })`, "^")).toEqual(["Ask"]);
    const usual = editor.instantiations();
    expect(editor.offers(`${opened(session)}.${verb}("^", ${rest})`, "^")).toEqual([label]);
    expect(editor.instantiations()).toBeLessThan(4 * usual);
  });
});
