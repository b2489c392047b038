/** A play is a list of rounds: one move from outside, and all that the application sees until the session rests again. */
import { FAMILY } from "../hosts/contract.ts";
import type { Fact, OpenPrompt, Task, TimedFact } from "./application.ts";
import type { KeyedAnswer } from "./stages/stage.ts";
import type { Action } from "./story.ts";

export type Move =
  // `wait` lets time pass until something happens. `end` shows that nothing more does.
  | { readonly kind: "begin" | "wait" | "end" }
  | { readonly kind: "answer" | "finish"; readonly task: Task; readonly isUnwanted?: true }
  /** It answers a choice, and the first message of its branch. */
  | { readonly kind: "branch answer"; readonly task: Task; readonly message: Task }
  | { readonly kind: "reassign"; readonly who: string; readonly to: string }
  | { readonly kind: "cancel" | "leave" | "reload" | "close" | "reopen"; readonly who: string }
  | {
      readonly kind: "keyed answer" | "early answer" | "repeated answer" | "late answer";
      readonly answer: KeyedAnswer;
      /** The open prompt that it is meant for. */
      readonly task?: Task;
    };

/** An attempt or a prompt. */
export type Begun = TimedFact & { readonly action: Action };

export interface Round {
  readonly move: Move;
  /** Seconds: when the round began, when its move was made or its wait was over, and when it ended. */
  readonly start: number;
  readonly at: number;
  readonly end: number;
  /** The seconds of all outages and stalls up to its end. */
  readonly downtime: number;
  /** Whether the server's `actions` function threw when the move was made. */
  readonly isBroken: boolean;
  readonly facts: readonly TimedFact[];
  readonly prompts: readonly OpenPrompt[];
  readonly jobs: readonly Task[];
  /** The jobs whose signal has fired. */
  readonly unwanted: readonly Task[];
  /** The disturbances of the round. */
  readonly notes: readonly string[];
}

/**
 * The part of a round that must be the same in every form. Roles run concurrently, so only the undos of one role have an
 * order.
 */
export function outcomeOf({ facts, prompts }: Round): string {
  const order = (fact: Fact): string =>
    fact.kind === "undoes" ? `undoes ${fact.action?.by}` : factText(fact);
  return [
    ...facts
      .filter((fact) => !isUntimed(fact))
      .toSorted((a, b) => order(a).localeCompare(order(b)))
      .map(factText),
    ...prompts.map(
      ({ name, user }) => `${name} is open${user === undefined ? "" : ` for ${user}`}`,
    ),
  ].join(", ");
}

/** Consecutive rounds as one, which is how the application sees them after an outage over all of them. */
export function merged(first: Round, next: Round): Round {
  return { ...next, move: first.move, start: first.start, facts: [...first.facts, ...next.facts] };
}

/** The attempts and prompts that began in the round, in order. */
export function begunIn({ facts }: Round): readonly Begun[] {
  return facts.filter((fact): fact is Begun => ["calls", "retries", "asks"].includes(fact.kind));
}

/** The outcome of a client or of the server, if it is among these facts. */
export function endOf(facts: readonly Fact[], who: string): string | undefined {
  return facts
    .findLast(({ kind, text }) => kind === "ends" && text.startsWith(`${who} `))
    ?.text.slice(who.length + 1);
}

export function untimedOf(rounds: readonly { readonly facts: readonly Fact[] }[]): string {
  const untimed = rounds.flatMap(({ facts }) => facts).filter(isUntimed);
  return untimed.map(factText).toSorted().join(", ");
}

export function isSilent({ facts }: Round): boolean {
  return facts.every(isUntimed);
}

export function roundText(round: Round): string {
  const { move, at, notes } = round;
  const seen = [outcomeOf(round), untimedOf([round])].filter(Boolean).join(", ");
  return `[${at}s] ${notes.map((note) => `<${note}> `).join("")}${moveText(move)}: ${seen || "-"}`;
}

function moveText(move: Move): string {
  if ("answer" in move) return `${move.kind} ${move.answer.step}`;
  if ("task" in move) return `${move.kind} ${move.task.name}`;
  return "who" in move ? `${move.kind} ${move.who}` : move.kind;
}

/**
 * Whether the fact is compared at the end, since its round may differ. A job is reported when it answers, or earlier if
 * its process has died. The step of a member who has left need not be undone before the session's end.
 */
function isUntimed(fact: Fact): boolean {
  return fact.kind === "orphans" || isMembersUndo(fact);
}

export function isMembersUndo({ kind, action }: Fact): boolean {
  return kind === "undoes" && action?.by === FAMILY;
}

function factText({ kind, text }: Fact): string {
  return `${kind} ${text}`;
}
