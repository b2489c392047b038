/** The `branches` of a run's prompts, in loops with a limit. */
import { expect, it } from "vitest";
import { ask } from "../../index.ts";
import { fleet } from "../../runtime/simulator/testing.ts";
import { exam } from "./haggle/generated/exam.protocol.ts";
import { haggle } from "./haggle/generated/haggle.protocol.ts";

const TRY = "Retry | Skip | Pass";

it("leaves out each branch that must exceed an inner or an outer loop's atMost", async () => {
  const { runs } = await fleet("ann", "desk").start(exam, {
    participants: { pupil: "ann", desk: "desk" },
    actions: {
      pupil: { [TRY]: ask },
      desk: { "Easy | Hard": () => "Easy", "Next | Stop": () => "Stop" },
    },
  });
  const answers = ["Retry", "Skip", "Retry", "Pass"] as const;
  const offered: string[] = [];
  for await (const prompt of runs.ann.prompts()) {
    if (prompt.step !== TRY) continue;
    offered.push(prompt.branches.join(" "));
    await prompt.answer(answers[offered.length - 1] ?? "Pass");
  }
  expect(offered).toEqual(["Retry Skip Pass", "Skip Pass", "Retry Pass", "Pass"]);
  await expect(runs.ann.result).resolves.toBeUndefined();
});

it("offers every branch if none can avoid the limit, so that the session fails with its cause", async () => {
  const { runs } = await fleet("ann", "desk").start(exam, {
    participants: { pupil: "ann", desk: "desk" },
    actions: { pupil: { [TRY]: () => "Skip" }, desk: { "Easy | Hard": ask, "Next | Stop": ask } },
  });
  const offered: unknown[] = [];
  for await (const prompt of runs.desk.prompts()) {
    if (prompt.step !== "Easy | Hard") continue;
    offered.push(prompt.branches.join(" "));
    await prompt.answer("Easy");
  }
  expect(offered).toEqual(["Easy Hard", "Easy Hard"]);
  await expect(runs.desk.result).rejects.toMatchObject({ code: "Infeasible" });
});

it("refuses a branch that is not open, and keeps the prompt", async () => {
  const { runs } = await fleet("ann", "desk").start(haggle, {
    participants: { host: "ann", desk: "desk" },
    params: { rounds: 1 },
    actions: {
      host: { "Accept | Counter": ask, Counter: ask },
      desk: { Offer: () => 100, Done: () => "done" },
    },
  });
  for await (const prompt of runs.ann.prompts()) {
    if (prompt.step !== "Accept | Counter") continue;
    await expect(prompt.answer("Counter")).rejects.toMatchObject({
      code: "InvalidInput",
      issues: [
        {
          message:
            "the branch 'Counter' is not open: it would exceed its loop's atMost, or its date has passed",
        },
      ],
    });
    await prompt.answer("Accept");
  }
  expect(await runs.ann.result).toBe("done");
});
