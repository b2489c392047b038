/** Scribble protocols that the importer has to rewrite or declare before they are choreographies. */
import { expect, it } from "vitest";
import { checkChoreography } from "../../../codegen/problem.ts";
import { readScribble } from "../../../codegen/scribble/read-scribble.ts";
import { allSteps } from "../../../dsl/model/global.ts";
import { UNTIL_CANCELLED } from "../../../dsl/model/stream.ts";

function imported(body: string) {
  const [found] = readScribble(`global protocol P(role A, role B, role C) { ${body} }`, "p.scr");
  if (found === undefined) throw new Error("no protocol");
  const { global } = found;
  const streams = allSteps(global.steps).flatMap((step) =>
    step.verb === "rec" && step.atMost === UNTIL_CANCELLED ? step.label : [],
  );
  const codes = checkChoreography(found).problems.map(({ code }) => code);
  return { session: global.session, streams, codes, choices: found.choices.length };
}

const START = "Hi() from C to A;";

it("declares only the recursions that nothing leaves", () => {
  const inner = "choice at A { B() from A to B; continue Y; } or { C() from A to B; continue X; }";
  expect(imported(`${START} rec X { A() from A to B; rec Y { ${inner} } }`)).toMatchObject({
    streams: ["X"],
    codes: [],
  });
});

it.each([
  ["at the end of the loop", "choice at A { continue X; } or { End() from A to B; }"],
  [
    "before further steps",
    "choice at A { continue X; } or { End() from A to B; } Bye() from B to A;",
  ],
  [
    "inside another choice",
    "choice at A { Try() from A to B; choice at A { continue X; } or { End() from A to B; } } or { Quit() from A to B; }",
  ],
])("accepts a branch that begins with continue, %s", (_, rest) => {
  expect(
    imported(`${START} rec X { Ask() from A to B; Tell() from B to A; ${rest} }`).codes,
  ).toEqual([]);
});

it("repeats the loop's first steps in that branch", () => {
  const loop = "rec X { Ask() from A to B; choice at A { continue X; } or { End() from A to B; } }";
  expect(imported(`${START} ${loop}`).session).toBe("Hi . Ask . rec X { { Ask2 . X | End } }");
});

it("still refuses it if another role takes the loop's first step", () => {
  const loop = "rec X { Ask() from B to A; choice at A { continue X; } or { End() from A to B; } }";
  expect(imported(`${START} ${loop}`).codes).toContain("AURA1303");
});

it.each([
  ["the same order", "choice at C { Yes() from C to B; } or { No() from C to B; }"],
  ["another order", "choice at C { No() from C to B; } or { Yes() from C to B; }"],
])("merges equal decisions of a role that is not told, in %s", (_, second) => {
  const first = "choice at C { Yes() from C to B; } or { No() from C to B; }";
  const go = "Go() from B to C;";
  expect(
    imported(
      `choice at A { L() from A to B; ${go} ${first} } or { R() from A to B; ${go} ${second} }`,
    ),
  ).toMatchObject({ codes: [], choices: 2 });
});
