/** Payments that two of three approvers must allow. */
import { expect, it } from "vitest";
import { approver } from "../../examples/08-approvals/generated/approvals.approver.ts";
import { clerk } from "../../examples/08-approvals/generated/approvals.clerk.ts";
import { perform } from "./theatre.ts";

const says = (yes: boolean) => ({ approves: () => yes });

/** Does not answer, and is told when that is not wanted any more. */
function silent(stopped: string[], name: string) {
  const approves = (_: unknown, signal: AbortSignal): Promise<boolean> =>
    new Promise((_resolve, reject) => {
      signal.addEventListener("abort", () => {
        stopped.push(name);
        reject(new Error("the question was taken off the screen"));
      });
    });
  return { approves };
}

const play = {
  scripts: { clerk, approver },
  participants: { clerk: "alice", approver: ["bob", "carol", "dave"] },
  params: { to: "the baker", cents: 1250 },
};
const everyone = ["alice", "bob", "carol", "dave"];

it("pays what two approve of, and blames nobody for a no", async () => {
  const inputs = { bob: says(true), carol: says(false), dave: says(true) };
  const { outcome } = await perform({ ...play, inputs });
  for (const device of everyone) {
    expect(outcome(device)).toMatchObject({ result: { approvedBy: ["bob", "dave"] }, blamed: [] });
  }
});

it("does not wait for whoever has not answered by then", async () => {
  const stopped: string[] = [];
  const inputs = { bob: says(true), carol: silent(stopped, "carol"), dave: says(true) };
  const { outcome, stage } = await perform({ ...play, inputs });
  for (const device of everyone) {
    expect(outcome(device).result).toEqual({ approvedBy: ["bob", "dave"] });
  }
  expect(stopped).toEqual(["carol"]);
  expect(stage.clock.epoch()).toBe(0);
});

it("ends as soon as two say no, and blames nobody", async () => {
  const inputs = { bob: says(false), carol: says(false), dave: silent([], "dave") };
  const { error, stage } = await perform({ ...play, inputs });
  expect(error("alice")).toMatchObject({ code: "Aborted", blamed: [] });
  expect(error("alice").what).toContain("what bob, carol wrote does not count");
  expect(stage.clock.epoch()).toBe(0);
});
