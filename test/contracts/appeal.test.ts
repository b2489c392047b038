/** A label in two branches reads the values of the branch that was taken, and none of an earlier iteration. */
import { expect, it, vi } from "vitest";
import { accepted } from "../../dsl/index.ts";
import { ask, serve } from "../../hosts/server/index.ts";
import { fleet } from "../../runtime/simulator/testing.ts";
import { appeal } from "./appeal/generated/appeal.protocol.ts";

const branches = ["Outcome", "Escalate", "Outcome", "Escalate"] as const;
const rulings = [undefined, 1, undefined, 3];
const participants = { desk: "ann", boss: "ben" };
const boss = { Ruling: ({ turn }: { turn: number }) => turn };
const desk = {
  "Outcome | Escalate | Close": ({ turn }: { turn: number }) => branches[turn] ?? "Close",
  Outcome: ask,
};

it("gives them to the action and to the receiver's check, and each answer to undo", async () => {
  const checked: unknown[] = [];
  const undone: number[] = [];
  const played = fleet("ann", "ben").play(appeal, {
    participants,
    actions: {
      desk: {
        "Outcome | Escalate | Close": ({ turn }) => branches[turn] ?? Promise.reject(new Error()),
        Outcome: { run: ({ Ruling }) => Ruling ?? 0, undo: (answer) => undone.push(answer) },
      },
      boss: { ...boss, Outcome: { accept: (_, { Ruling }) => (checked.push(Ruling), accepted) } },
    },
  });
  await expect(played).rejects.toMatchObject({ code: "ActionFailed" });
  expect(checked).toEqual(rulings);
  expect(undone).toEqual([3, 0, 1, 0]);
});

it("gives them to a prompt", async () => {
  const actions = { desk, boss };
  const { runs } = await fleet("ann", "ben").start(appeal, {
    participants: { desk: "ann", boss: "ben" },
    actions,
  });
  const seen: unknown[] = [];
  for await (const prompt of runs.ann.prompts()) {
    if (prompt.step !== "Outcome") continue;
    seen.push(prompt.context.Ruling);
    await prompt.answer(0);
  }
  expect(seen).toEqual(rulings);
});

it("gives them to a server's stored prompt", async ({ onTestFinished }) => {
  const service = serve(appeal, { role: ["desk", "boss"], actions: { desk, boss } });
  onTestFinished(() => service.close());
  await service.start({ id: "case" });
  for (const [turn, ruling] of rulings.entries()) {
    const context = await vi.waitUntil(async () => {
      const [prompt] = await service.prompts({ id: "case" });
      return prompt?.step === "Outcome" && prompt.context.turn === turn && prompt.context;
    }, 10_000);
    expect(context.Ruling).toBe(ruling);
    await service.answer("case", "Outcome", 0, { turn });
  }
  await service.result("case");
});
