/**
 * A third role waits through the messages between two others, and allows each only its own `within`. A prompt can show more,
 * if its receiver allows for earlier steps that it cannot see. A person who takes that time takes it from the following steps.
 */
import type { OpenPrompt } from "./application.ts";
import { SECONDS } from "./contract.ts";
import type { Play } from "./play.ts";
import { begunIn } from "./round.ts";
import type { Begun, Round } from "./round.ts";
import type { Action } from "./story.ts";

/** The seconds that people have taken beyond their steps' own time, between the last message that every role has heard and this prompt. */
export function overrunBefore(play: Play, { key }: OpenPrompt): number {
  const begun = play.rounds.flatMap(begunIn);
  const earlier = begun.slice(
    0,
    begun.findIndex((each) => each.key === key),
  );
  return earlier
    .slice(earlier.findLastIndex(({ action }) => isHeardByAll(play, action)) + 1)
    .reduce((sum, each) => sum + overrunOf(play, each), 0);
}

/** The latest answer to an open prompt after which the resident play's next steps still reach a third role in time. */
export function latestAnswer(play: Play, prompt: OpenPrompt, closing: Round | undefined): number {
  const { action, deadline } = prompt;
  if (closing === undefined || !isUnheard(play, action)) return deadline;
  const later = play.ahead.slice(play.ahead.indexOf(closing));
  const next = later.flatMap(begunIn).find((each) => isHeardByAll(play, each.action));
  const heard = later.find(
    ({ end, prompts, jobs }) =>
      next !== undefined &&
      next.at <= end &&
      [...prompts, ...jobs].every(({ key }) => key !== next.key),
  );
  const assured = ownDeadline(play, prompt.key) - overrunBefore(play, prompt);
  return Math.min(deadline, Math.max(assured, deadline - ((heard ?? closing).at - closing.at)));
}

function overrunOf(play: Play, { kind, action, key }: Begun): number {
  if (kind !== "asks" || !isUnheard(play, action)) return 0;
  const closing = play.rounds[play.rounds.findLastIndex((round) => promptIn(round, key)) + 1];
  if (closing === undefined) return 0;
  // A stalled server stores the answer at once, and the rest is its own lateness.
  return Math.max(0, (closing.isBroken ? closing.start : closing.at) - ownDeadline(play, key));
}

/** The end of a prompt's own `within`. */
function ownDeadline({ rounds }: Play, key: string | undefined): number {
  const opening = rounds.find((round) => promptIn(round, key));
  if (opening === undefined) throw new RangeError("no such prompt");
  const { action, deadline = Infinity } = promptIn(opening, key) ?? {};
  return action?.until !== undefined || deadline - opening.at > SECONDS.longWithin / 2
    ? deadline
    : opening.at + SECONDS.within;
}

function promptIn({ prompts }: Round, key: string | undefined): OpenPrompt | undefined {
  return prompts.find((each) => each.key === key);
}

function isUnheard(play: Play, action: Action): boolean {
  return action.to !== undefined && !isHeardByAll(play, action);
}

function isHeardByAll({ app }: Play, { to }: Action): boolean {
  return to?.length === (app.story.contract.roles.includes("bank") ? 2 : 1);
}
