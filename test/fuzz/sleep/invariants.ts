/** The rules that hold in every play, whichever deadlines have passed. */
import { FAMILY } from "../hosts/contract.ts";
import { SERVER } from "../hosts/story.ts";
import type { Fact } from "./application.ts";
import { SECONDS } from "./contract.ts";
import { DATED_RETRY_INVARIANTS } from "./dated-retries.ts";
import { DATE_INVARIANTS, hasMissedDate } from "./dates.ts";
import type { Play } from "./play.ts";
import { endOf } from "./round.ts";
import { castOf } from "./story.ts";

type Invariant = (facts: readonly Fact[], play: Play) => boolean;

const INVARIANTS: Readonly<Record<string, Invariant>> = {
  "the session ends, with no open prompt": (_, { rounds, prompts }) =>
    rounds.at(-1)?.move.kind === "end" && prompts.length === 0,

  "nothing is called or undone twice": (facts) =>
    (["calls", "retries", "undoes"] as const).every((kind) => {
      const keys = ofKind(facts, kind).map(({ key }) => key);
      return new Set(keys).size === keys.length;
    }),

  "only a completed session is saved, and once": (facts) =>
    ofKind(facts, "saves").length === Number(hasCompleted(facts, SERVER)),

  "a client completes only if the server does, if that has a role": (facts, { app }) =>
    !Object.values(castOf(app.story)).includes(SERVER) ||
    hasCompleted(facts, SERVER) ||
    !Object.keys(app.story.clients).some((client) => hasCompleted(facts, client)),

  "a completed session keeps its required steps, and every value that a later step has seen": (
    facts,
  ) =>
    !hasCompleted(facts, SERVER) ||
    ofKind(facts, "undoes").every((undo) =>
      isUnprompted(undo) ? !isMentioned(facts, undo) : mayBeLeftOut(undo) && !isSeen(facts, undo),
    ),

  "a session that fails without a commit undoes or reports each effect": (facts, { app }) =>
    hasCompleted(facts, SERVER) ||
    app.story.contract.source.includes("commits") ||
    effects(facts).every((effect) => isCompensated(facts, effect)),

  ...DATED_RETRY_INVARIANTS,

  // A client learns of a timer only from its arbiter. A reminder keeps the race open after its timer.
  "the server starts no retry that was due after a timer of fixed length had won": (
    facts,
    { app: { story } },
  ) =>
    Object.keys(story.clients).length > 0 ||
    story.actions.some(({ place }) => place.block === "timer") ||
    ofKind(facts, "retries").every(
      ({ action }) => action?.pause !== SECONDS.longPause || action.place.rival === "date",
    ),

  "only a person, a client or a hanging job times out": (facts, play) =>
    endOf(facts, SERVER) !== "Timeout" ||
    play.stage.clients.length > 0 ||
    hasExpiredTask(play) ||
    hasMissedDate(play),
};

/** These also hold in the resident play, with which the other forms are compared. */
export const PROMPT_INVARIANTS: Readonly<Record<string, Invariant>> = {
  ...DATE_INVARIANTS,

  "a reassignment moves the user's prompts, for good": (_, { rounds }) =>
    rounds.every(({ move }, index) => {
      if (move.kind !== "reassign") return true;
      const later = rounds.slice(index).flatMap(({ prompts }) => prompts);
      const own = rounds[index - 1]?.prompts.filter(({ user }) => user === move.who) ?? [];
      const kept = rounds[index]?.prompts.filter(({ key }) => own.some((each) => each.key === key));
      return (
        later.every(({ user }) => user !== move.who) &&
        kept?.every(({ user }) => user === move.to) === true
      );
    }),

  "a message that came with its choice has no prompt": (_, { rounds }) =>
    rounds.every(
      ({ move, prompts }) =>
        move.kind !== "branch answer" || prompts.every(({ name }) => name !== move.message.name),
    ),

  "a choice offers all branches, but in a loop's last iteration not the one that repeats": (
    _,
    { rounds },
  ) =>
    rounds
      .flatMap(({ prompts }) => prompts)
      .every(
        ({ action, turn, branches }) =>
          branches?.join() === action.branches?.slice(action.repeats === true ? turn : 0).join(),
      ),
};

export function violation(
  play: Play,
  invariants = { ...INVARIANTS, ...PROMPT_INVARIANTS },
): string | undefined {
  const facts = play.rounds.flatMap((round) => round.facts);
  if (play.app.calls.violations.size > 0) return [...play.app.calls.violations].join("; ");
  const [rule] = Object.entries(invariants).find(([, holds]) => !holds(facts, play)) ?? [];
  return rule === undefined ? undefined : `it is not true that ${rule}`;
}

function ofKind(facts: readonly Fact[], wanted: Fact["kind"]): readonly Fact[] {
  return facts.filter(({ kind }) => kind === wanted);
}

function hasCompleted(facts: readonly Fact[], who: string): boolean {
  return endOf(facts, who)?.startsWith("with ") === true;
}

/** An undo has the sender's key only if no prompt has taken the answer, as after a reassignment or in a branch that was not taken. */
function isUnprompted({ key }: Fact): boolean {
  return key === "early answer" || key === "late answer";
}

function isMentioned(facts: readonly Fact[], undo: Fact): boolean {
  return facts.some((fact) => fact !== undo && fact.text.includes(valueOf(undo)));
}

function valueOf({ text }: Fact): string {
  return text.slice(text.indexOf("=") + 1);
}

function mayBeLeftOut({ action }: Fact): boolean {
  return action?.place.block !== undefined || action?.isOptional === true;
}

/** Whether a single role had the undone value in a step outside any race. Inside a call, iterations share their values' names. */
function isSeen(facts: readonly Fact[], undo: Fact): boolean {
  const value = valueOf(undo);
  const begun = [...ofKind(facts, "calls"), ...ofKind(facts, "asks")];
  if (begun.filter(({ text }) => text.startsWith(`${value}(`)).length > 1) return false;
  return begun
    .filter(({ action }) => action?.place.block === undefined && action?.by !== FAMILY)
    .some(({ text }) =>
      text
        .slice(text.indexOf("("))
        .split(/[ ()+]/)
        .includes(value),
    );
}

/** The successful calls of actions that have an `undo`. */
function effects(facts: readonly Fact[]): readonly Fact[] {
  return facts.filter(
    ({ kind, action }) =>
      action?.hasUndo === true &&
      action.throws !== true &&
      kind === (action.pause === undefined ? "calls" : "retries"),
  );
}

function isCompensated(facts: readonly Fact[], effect: Fact): boolean {
  return facts.some(
    ({ kind, key }) => (kind === "undoes" || kind === "orphans") && key === effect.key,
  );
}

/** Whether a prompt's deadline has passed, or the director has waited while a job ran. */
function hasExpiredTask({ rounds }: Play): boolean {
  return rounds.some(({ prompts, jobs }, index) => {
    const { move, end = 0 } = rounds[index + 1] ?? {};
    const answered = move !== undefined && "task" in move ? move.task?.name : undefined;
    return (
      prompts.some(({ name, deadline }) => name !== answered && deadline <= end) ||
      (jobs.length > 0 && move?.kind === "wait")
    );
  });
}
