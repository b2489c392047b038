/** The stories fail without any one of the rules that make sleep harmless. */
import { expect, it, vi } from "vitest";
import * as rules from "../../../runtime/session/journal/resume-rules.ts";
import { Lateness } from "../../../runtime/wait/lateness.ts";
import { verdicts } from "./run.ts";
import { randomStory } from "./story.ts";

async function failingForms(seed: number, forms: readonly string[]): Promise<readonly string[]> {
  const failing: string[] = [];
  for await (const { form, failure } of verdicts([randomStory(seed)], forms))
    if (failure !== undefined) failing.push(form);
  return failing;
}

it.each([
  {
    rule: "a replay comes before any abort, timer or answer",
    switchOff: () => vi.spyOn(rules, "replaysFirst").mockReturnValue(false),
    seed: 69,
    forms: ["evicted", "closed"],
  },
  {
    rule: "the server's lateness counts against no deadline between its roles",
    switchOff: () => vi.spyOn(Lateness.prototype, "outagesFor").mockReturnValue([]),
    seed: 3,
    forms: ["late", "fleet late"],
  },
  {
    rule: "overdue timers fire in the order of their times",
    switchOff: () => vi.spyOn(rules, "waitsForEarlier").mockReturnValue(false),
    seed: 219,
    forms: ["late", "fleet late"],
  },
])("story $seed fails without the rule that $rule", async ({ switchOff, seed, forms }) => {
  expect(await failingForms(seed, forms)).toEqual([]);
  const spy = switchOff();
  expect(await failingForms(seed, forms).finally(() => spy.mockRestore())).toEqual(forms);
});
