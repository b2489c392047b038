/** A label that every branch makes known can be returned, pinned and combined after the choice. */
import { expect, it } from "vitest";
import { checkGlobal } from "../../../dsl/check/check.ts";
import { choreography } from "../../../dsl/index.ts";
import { av, play, said } from "../../runtime/guards/play.ts";
import * as s from "../poll-steps.ts";

it.each(["Yes", "No"] as const)("returns the value of the branch %s", async (branch) => {
  const told = { by: "a", ...said } as const;
  const program = choreography("either", { ...av, session: "{ Yes . Why | No . Why }" })
    .choice("Yes | No", {
      by: "a",
      decide: () => branch,
      branches: {
        Yes: (b) =>
          b.broadcast("Yes", told).broadcast("Why", { ...told, payload: () => ({ text: "Yes" }) }),
        No: (b) =>
          b.broadcast("No", told).broadcast("Why", { ...told, payload: () => ({ text: "No" }) }),
      },
    })
    .returns("Why");
  for (const { result } of (await play(program)).ends) expect(result).toEqual({ text: branch });
});

it.each([
  [s.broadcast("Use", { pins: "Vote" }), 2, []],
  [s.local("Use", "everyone", { combines: "Vote" }), 2, []],
  [s.broadcast("Use", { pins: "Vote" }), 3, ["AURA1207"]],
])("checks the use of a collect of both branches (%#)", (use, atLeast, codes) => {
  const choice = s.choice("chair", {
    Yes: [s.broadcast("Yes"), s.collect("Vote", { atLeast: 2 })],
    No: [s.broadcast("No"), s.collect("Vote", { atLeast })],
  });
  const problems = checkGlobal(s.poll("{ Yes . Vote* | No . Vote* } . Use", [choice, use]));
  expect(problems.map(({ code }) => code)).toEqual(codes);
});

it("refuses a label that a nested branch lacks", () => {
  const inner = s.choice("chair", { Why: [s.broadcast("Why")], Skip: [s.broadcast("Skip")] });
  const choice = s.choice("chair", {
    Yes: [s.broadcast("Yes"), s.broadcast("Why")],
    No: [s.broadcast("No"), inner],
  });
  const global = s.poll("{ Yes . Why | No . { Why | Skip } }", [choice], { result: "Why" });
  expect(checkGlobal(global).map(({ code }) => code)).toEqual(["AURA1206"]);
});
