/** The stories fail without any one of the rules that make sleep harmless. */
import { expect, it, onTestFinished, vi } from "vitest";
import * as rules from "../../../runtime/session/journal/resume-rules.ts";
import * as interrupts from "../../../runtime/session/run/race-interrupts.ts";
import { Lateness } from "../../../runtime/wait/lateness.ts";
import { CALL_RULES } from "../hosts/call-rules.ts";
import { verdicts } from "./run.ts";
import { datedStory, randomStory, withDefaults, withDeputies } from "./story.ts";
import type { Story } from "./story.ts";

async function failingForms(story: Story, forms: readonly string[]): Promise<readonly string[]> {
  const failing: string[] = [];
  for await (const { form, failure } of verdicts([story], forms))
    if (failure !== undefined) failing.push(form);
  return failing;
}

it.each([
  {
    rule: "a replay comes before any abort, timer or answer",
    switchOff: () => vi.spyOn(rules, "replaysFirst").mockReturnValue(false),
    seed: 594,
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
  {
    rule: "the server's own action gets the time that an outage over its date has taken",
    switchOff: () => vi.spyOn(Lateness.prototype, "outagesFor").mockReturnValue([]),
    seed: 416,
    hasDates: true,
    forms: ["overdue"],
  },
  {
    rule: "an interrupt does not keep its race open",
    switchOff: () => vi.spyOn(interrupts, "keepingOpen").mockImplementation((open) => open),
    seed: 35,
    hasDates: true,
    forms: ["killed"],
    failing: ["resident"],
  },
  {
    rule: "an interrupt closes with its rival, also beside a client",
    switchOff: () => vi.spyOn(interrupts, "keepingOpen").mockImplementation((open) => open),
    seed: 1004,
    hasDates: true,
    forms: ["overdue"],
  },
  {
    rule: "an overdue retry comes before a later date",
    switchOff: () => vi.spyOn(rules, "waitsForEarlier").mockReturnValue(false),
    seed: 244,
    hasDates: true,
    forms: ["overdue"],
  },
])(
  "story $seed fails without the rule that $rule",
  async ({ switchOff, seed, hasDates, forms, failing = forms }) => {
    const story = hasDates === true ? withDeputies(datedStory(seed)) : randomStory(seed);
    expect(await failingForms(story, forms)).toEqual([]);
    const spy = switchOff();
    expect(await failingForms(story, forms).finally(() => spy.mockRestore())).toEqual(failing);
  },
);

it.each(CALL_RULES)(
  "a story fails without the rule that $rule",
  async ({ switchOff, violation }) => {
    const spy = switchOff();
    onTestFinished(() => spy.mockRestore());
    const stories = [8, 5, 1].map(randomStory).map(withDefaults);
    let found: string | undefined;
    for await (const { failure } of verdicts(stories, ["interrupted"]))
      if ((found = failure)?.includes(violation) === true) break;
    expect(found).toContain(violation);
  },
);
