/** A poll with inline actions, right and in two wrong versions. */
import type { Mutant } from "./mutants.ts";

export const pollSource = `import { choreography, event, everyone, many, one, type } from "../../../dsl/index.ts";
import { abortPayload, boolean, record, text } from "../../../runtime/schema.ts";

export const Asked = event("Asked", record({ question: text() }), "device");
export const Voted = event("Voted", record({ yes: boolean() }), "device");
export const Abandoned = event("Abandoned", abortPayload, "device");
export const ask = ({ params }: { params: { question: string } }) => params;
export const vote = ({ device }: { device: { yes: boolean } }) => device;

export const poll = choreography("poll", {
  roles: { host: one, voter: many },
  session: "Ask . Vote* . Tally",
  params: record({ question: text() }),
  device: type<{ yes: boolean }>(),
  rerun: true,
  abort: Abandoned,
})
  .broadcast("Ask", { by: "host", event: Asked, payload: ask, within: 5 })
  .collect("Vote", { by: "voter", event: Voted, payload: vote, atLeast: "all", within: 60 })
  .local("Tally", { at: everyone, action: ({ Vote }) => Vote.filter((v) => v.payload.yes).length })
  .returns("Tally");
`;

export function pollMutants(): readonly Mutant[] {
  const without = pollSource.replace(/^ {2}\.collect\("Vote".*\n/m, "");
  const fewer = pollSource.replace('atLeast: "all"', "atLeast: 3");
  return [
    { name: "poll-without-vote", text: without, line: lineOf(without, '.local("Tally"') },
    { name: "poll-of-a-view", text: fewer, line: lineOf(fewer, '.local("Tally"') },
  ];
}

function lineOf(text: string, part: string): number {
  return text.slice(0, text.indexOf(part)).split("\n").length;
}
