/** Compares the latest round of a disturbed play with the resident play. */
import type { Fact, OpenPrompt } from "./application.ts";
import { SECONDS } from "./contract.ts";
import { PRECISION, TOLERANCE } from "./play.ts";
import type { Play } from "./play.ts";
import { untimedOf, outcomeOf } from "./round.ts";
import type { Round } from "./round.ts";
import { overrunBefore } from "./third-role.ts";

export function difference(play: Play): string | undefined {
  const resident = play.script;
  const round = play.rounds.at(-1);
  const expected = resident[play.rounds.length - 1];
  if (round === undefined || expected === undefined) throw new RangeError("no such round");
  if (outcomeOf(round) !== outcomeOf(expected)) return "the last round differs";
  const untimed = untimedOf([...resident, { facts: undecidedAnswers(play) }]);
  if (round.move.kind === "end" && untimedOf(play.rounds) !== untimed)
    return `the play should have ${untimed || "no orphans"}`;
  return wrongDeadline(play, round, expected) ?? wrongWait(play, round, expected);
}

/**
 * The orphans that a broken `actions` function adds. An `undo` in it would make a step `once`, so the server keeps a refused
 * answer to a step that has had no prompt.
 */
function undecidedAnswers({ rounds, app }: Play): readonly Fact[] {
  return rounds.flatMap(({ move, facts, isBroken }, index): Fact[] => {
    const isRefused = facts.some(({ kind, text }) => kind === "replies" && text === "TooLate");
    if (move.kind !== "early answer" || !isBroken || !isRefused) return [];
    const { step } = move.answer;
    const isOnce = app.story.actions.some(({ label, once }) => label === step && once);
    const wasAsked = rounds
      .slice(0, index)
      .some(
        (each) => each.move.kind === "branch answer" && each.move.message.action.label === step,
      );
    return isOnce || wasAsked ? [] : [{ kind: "orphans", text: step }];
  });
}

/** A prompt gets its full time from when it opens, and keeps its deadline. Only a client's deadline runs in an outage. */
function wrongDeadline(play: Play, round: Round, expected: Round): string | undefined {
  const { within } = SECONDS;
  const lost = play.clientsLead;
  for (const [index, prompt] of round.prompts.entries()) {
    const { name, key, deadline } = prompt;
    const before = play.rounds.at(-2)?.prompts.find((each) => each.key === key);
    if (before !== undefined && Math.abs(deadline - before.deadline) > TOLERANCE)
      return `the deadline of ${name} moves from ${before.deadline}s to ${deadline}s`;
    if (before === undefined && deadline <= round.at) return `${name} opens after its deadline`;
    const date = play.dates.find((each) => each === expected.prompts[index]?.deadline);
    if (date !== undefined && deadline !== date)
      return `${name} has ${deadline}s for its date ${date}s`;
    if (date !== undefined) continue;
    const full = Math.min(within, (expected.prompts[index]?.deadline ?? 0) - expected.at);
    const assured = round.at + full - lost - overrunBefore(play, prompt);
    const least = Math.min(assured, sharedDeadline(play, expected.prompts[index]));
    if (before === undefined && deadline < least - TOLERANCE)
      return `${name} gets ${deadline - round.at}s instead of ${full}s`;
  }
  return undefined;
}

/** Consecutive prompts that lead to one message, such as a choice and its branch, share the deadline of the first. */
function sharedDeadline({ script, rounds }: Play, expected: OpenPrompt | undefined): number {
  const index = rounds.length - 2;
  const first = script[index]?.prompts.find(({ deadline }) => deadline === expected?.deadline);
  return rounds[index]?.prompts.find(({ name }) => name === first?.name)?.deadline ?? Infinity;
}

/** A wait for a date ends at that date, or with the outage that covers it. Only the server's own job gets the lost time back. */
function wrongDate(play: Play, round: Round, date: number): string | undefined {
  const { downtime = 0, jobs = [] } = play.rounds.at(-2) ?? {};
  const isOwnJob = jobs.some(
    ({ action }) =>
      !play.isOnClient(action) && (action.until !== undefined || action.isLocal === true),
  );
  const extended = date + (isOwnJob ? round.downtime : 0);
  const latest = Math.max(extended, round.start + round.downtime - downtime) + TOLERANCE;
  if (round.at >= date - PRECISION && round.at <= latest) return undefined;
  return `the wait for the date ${date}s ends at ${round.at}s`;
}

/** No timer or deadline ends earlier than in the resident play. A prompt that was left until its deadline stays open as long. */
function wrongWait(play: Play, round: Round, expected: Round): string | undefined {
  if (round.move.kind !== "wait") return undefined;
  const deadlines = play.rounds.at(-2)?.prompts.map(({ deadline }) => deadline) ?? [];
  const due = Math.min(play.dueAt(expected, play.rounds.length - 1), ...deadlines);
  const lost = play.clientsLead;
  const date = play.dates.find((each) => Math.abs(expected.at - each) <= PRECISION);
  if (date !== undefined) return wrongDate(play, round, date);
  return round.at < due - lost - TOLERANCE ? `the wait ends ${due - round.at}s early` : undefined;
}
