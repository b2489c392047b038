/** What the explorer says of the steps of a choreography. */
import { join } from "node:path";
import { expect, it } from "vitest";
import { explored } from "../../../cli/explorer/choreography.ts";
import { leadingComment } from "../../../cli/explorer/comments.ts";
import type { ShownStep } from "../../../cli/explorer/model.ts";
import { compile, openProject } from "../../../codegen/compile.ts";
import { ownModules } from "../../../codegen/read/reach.ts";
import { found } from "../../runtime/stage.ts";
import { root } from "../../tidy/source.ts";

/** @param edit of the source, for one with mistakes */
function shown(path: string, edit: (text: string) => string = (text) => text) {
  const source = openProject().addSourceFileAtPath(join(root, path, "choreography.ts"));
  source.replaceWithText(edit(source.getFullText()));
  ownModules(source);
  const compiled = compile(source);
  return explored(found(compiled.choreographies[0]), compiled, leadingComment(source));
}

const detail = (step: ShownStep | undefined, name: string) =>
  step?.details.find((each) => each.name === name)?.text;

it("says what happens, what for, who knows it then, and when it is done at the latest", () => {
  const { about, steps, roles } = shown("protocols/dkd");
  expect(about).toMatch(
    /^Deterministic key derivation \(DKD\): any threshold devices derive the same key/,
  );
  expect(roles).toEqual([
    { name: "coordinator", isFamily: false },
    { name: "participant", isFamily: true },
  ]);
  const [initiate, describes, commit, , reveal] = steps;
  expect(initiate?.says).toBe("coordinator broadcasts");
  expect(describes?.says).toBe("coordinator sends to each participant, encrypted");
  expect(describes?.about).toMatch(
    /^Returns the request that is sent encrypted to each participant/,
  );
  expect(commit?.says).toBe("each participant broadcasts; receivers wait for all");
  expect(reveal?.says).toBe("each participant broadcasts; the quorum is threshold");
  expect(detail(initiate, "Agreement")).toMatch(/^Agreed/);
  expect(detail(reveal, "Agreement")).toMatch(/^View/);
  expect(detail(reveal, "Validated by")).toBe(
    "Verifies that the author evaluated with its key share.",
  );
  expect(detail(reveal, "Latest finish")).toBe("1m after the start");
});

it("has the steps of each branch, and what each role does there", () => {
  const choice = shown("test/fixtures/protocols/two-buyer").steps[3];
  expect(choice?.parts.map(({ label, steps }) => [label, steps.map((step) => step.label)])).toEqual(
    [
      ["Accept", ["Accept", "Address", "Date"]],
      ["Reject", ["Reject"]],
    ],
  );
  expect(choice?.does).toEqual({
    buyer2: "choose a branch",
    seller: "follow the choice of buyer2",
  });
});

it("has what is wrong where it belongs, at both branches that a role cannot tell apart", () => {
  const { steps, findings } = shown("test/fixtures/protocols/two-buyer", (text) =>
    text
      .replace("Reject{buyer2 → seller}(RejectShare)", "Reject{buyer2 → buyer1}(RejectShare)")
      .replace(/to: "seller",(\s+event: RejectShare)/, 'to: "buyer1",$1'),
  );
  const choice = found(steps[3]);
  expect(findings).toEqual([]);
  expect(choice.findings[0]?.what).toContain("'buyer1' cannot distinguish 'Accept' from 'Reject'");
  expect(choice.parts.map(({ wrong }) => wrong[0])).toEqual([
    "here, buyer1 does this: nothing",
    "here, buyer1 does this: buyer2?Reject",
  ]);
});
