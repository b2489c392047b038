/** Negative controls: the payment stories fail without each rule that they are meant to check. */
import { expect, it, onTestFinished, vi } from "vitest";
import * as options from "../../../../hosts/server/options/check-options.ts";
import { SessionBookkeeper } from "../../../../hosts/server/roles/bookkeeper.ts";
import * as leftovers from "../../../../hosts/server/roles/leftovers.ts";
import { ServerSession } from "../../../../hosts/server/session/server-session.ts";
import * as answers from "../../../../hosts/server/state/answers.ts";
import * as inbox from "../../../../hosts/server/state/inbox.ts";
import * as routing from "../../../../hosts/server/state/routing.ts";
import * as reach from "../../../../runtime/interpreter/reach.ts";
import * as unused from "../../../../runtime/session/undo/unused-answer.ts";
import { CALL_RULES } from "../call-rules.ts";
import { verdicts } from "./play.ts";
import { plainStory, storyOf } from "./story.ts";
import type { Story } from "./story.ts";

const { applyAnswer } = answers;
const { routeReply } = routing;
const { contextOf } = options;
const { mayBeAsked } = reach;
const { withoutAnswer } = inbox;
const STORIES = Array.from({ length: 2000 }, (_, at) => plainStory(at + 1));

/** Searches the first stories of this kind that have one instalment and no client, which are the quickest. */
async function firstFailure(fits: (story: Story) => boolean): Promise<string | undefined> {
  const stories = STORIES.filter(
    (story) => story.booking.instalments.length === 1 && !story.hasClient && fits(story),
  );
  for (const { seed } of stories.slice(0, 40))
    for await (const { failure } of verdicts([plainStory(seed)]))
      if (failure !== undefined) return failure;
  return undefined;
}

/** A loop whose branch skips a payment has early, late and further ones. */
function skipsTurn({ booking, processes }: Story): boolean {
  return (
    processes === 1 &&
    booking.instalments.some(
      ({ shape, repeat, hasUndo }) => shape === "branch" && repeat !== "none" && hasUndo,
    )
  );
}

it.each<[string, () => { mockRestore(): void }, RegExp]>([
  [
    "an unused answer waits for the session's end",
    () => vi.spyOn(reach, "mayBeAsked").mockReturnValue(true),
    /is kept, and must|a refund is due/,
  ],
  [
    "an early answer counts as late",
    () => vi.spyOn(reach, "mayBeAsked").mockReturnValue(false),
    /\(early\) is re/,
  ],
  [
    "an answer outlasts its turn",
    () =>
      vi
        .spyOn(reach, "mayBeAsked")
        .mockImplementation((own, peers, { path }) => mayBeAsked(own, peers, { path })),
    /is kept, and must|a refund is due/,
  ],
  [
    "a refused answer is dropped",
    () => vi.spyOn(ServerSession.prototype, "mayBeOnce").mockResolvedValue(false),
    /is kept, and must|a refund is due/,
  ],
  [
    "a refused key is forgotten",
    () =>
      vi.spyOn(inbox, "withoutAnswer").mockImplementation((given, ticket) => {
        const isOther = (each: string): boolean =>
          each !== ticket || given.refused?.includes(each) !== true;
        return {
          ...withoutAnswer(given, ticket),
          tickets: given.tickets.filter(isOther),
          refused: given.refused?.filter(isOther),
        };
      }),
    /is (re\w+) and \1/,
  ],
  [
    "a late answer is not undone",
    () => vi.spyOn(unused, "fateOfUnused").mockReturnValue("report"),
    /\(late\) is reported|a refund is due/,
  ],
  [
    "a further answer is undone",
    () => vi.spyOn(unused, "fateOfUnused").mockReturnValue("undo"),
    /\(further\) is refunded/,
  ],
  [
    "a failing undo is hidden",
    () => vi.spyOn(inbox, "failedReport").mockReturnValue(undefined),
    /not listed as blocked/,
  ],
])("a story fails if %s", { timeout: 300_000 }, async (_, switchOff, expected) => {
  const spy = switchOff();
  onTestFinished(() => spy.mockRestore());
  expect(await firstFailure(skipsTurn)).toMatch(expected);
});

/** Leaves no record of the answers that get this objection while a prompt is open. */
function forgetting(forgotten: string) {
  return vi.spyOn(answers, "applyAnswer").mockImplementation((manifest, reply, terms) => {
    const answered = applyAnswer(manifest, reply, terms);
    const isForgotten = answered.objection === forgotten && manifest.inbox?.prompts.length !== 0;
    return isForgotten ? { ...answered, manifest } : answered;
  });
}

function allowingReuse() {
  return vi
    .spyOn(routing, "routeReply")
    .mockImplementation((manifest, reply, ...rest) =>
      routeReply(manifest, { ...reply, otherUses: [] }, ...rest),
    );
}

// Few stories have these faults, so each row names one. The pinned stories play them with every rule on.
it.each<[number, string, () => { mockRestore(): void }, RegExp]>([
  [
    1166,
    "a payment for an expired branch has no record",
    () => forgetting("late"),
    /\(late\) is kept/,
  ],
  [
    164,
    "a payment with a wrong promptId has no record",
    () => forgetting("closed"),
    /is kept, and must/,
  ],
  [678, "one key pays two steps", allowingReuse, /taken for two steps/],
  [
    118,
    "an ending after a commit point is silent",
    () => vi.spyOn(leftovers, "reportLeftovers").mockReturnValue(undefined),
    /stay, and no report/,
  ],
  [
    109,
    "an outage is silent",
    () => vi.spyOn(SessionBookkeeper.prototype, "onUnanswered").mockReturnValue(undefined),
    /ran out in an outage/,
  ],
])("story %i fails if %s", async (seed, _, switchOff, expected) => {
  const spy = switchOff();
  onTestFinished(() => spy.mockRestore());
  for await (const { failure } of verdicts([plainStory(seed)])) expect(failure).toMatch(expected);
});

it.each(["action", "retries", "save"])(
  "a story fails if a failure of its %s does not stall it",
  { timeout: 300_000 },
  async (failure) => {
    const spy = vi
      .spyOn(options, "contextOf")
      .mockImplementation((served, given) => contextOf(served, { ...given, onFailure: "abort" }));
    onTestFinished(() => spy.mockRestore());
    expect(await firstFailure((story) => skipsTurn(story) && story.failure === failure)).toContain(
      "the server gave up by itself",
    );
  },
);

it.each(CALL_RULES)(
  "a story fails without the rule that $rule",
  async ({ switchOff, violation }) => {
    const spy = switchOff();
    onTestFinished(() => spy.mockRestore());
    const stories = Array.from({ length: 15 }, (_, at) => storyOf(at + 1));
    let found: string | undefined;
    for await (const { failure } of verdicts(stories))
      if ((found = failure)?.includes(violation) === true) break;
    expect(found).toContain(violation);
  },
);
