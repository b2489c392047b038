/** The commands run the scripts that version 0.1 generated, unless their choreography has changed since. */
import { expect, it, onTestFinished } from "vitest";
import { expectCurrent } from "../../cli/loading/stale-scripts.ts";
import { workbench } from "../codegen/workbench.ts";
import poll from "./fixtures/format-1-scripts.json" with { type: "json" };

function project(from = "", to = ""): () => void {
  const bench = workbench();
  onTestFinished(() => bench.close());
  bench.write("tsconfig.json", "{}");
  for (const [path, text] of Object.entries(poll))
    bench.write(path, path === "poll/poll.ts" ? text.replace(from, to) : text);
  return () => expectCurrent("poll", bench.folder);
}

it("accepts the scripts of an unchanged choreography", () => {
  expect(project()).not.toThrow();
});

it.each([
  ["a deadline", "within: 60", "within: 61"],
  ["an action of one role", "payload: vote", "payload: () => ({ yes: false })"],
  ["the params", "params: record({ question: text() })", "params: record({ topic: text() })"],
])("refuses them after a change of %s", (_, from, to) => {
  expect(project(from, to)).toThrow(/is out of date/);
});
