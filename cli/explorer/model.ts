/**
 * The data model of the explorer page. It is plain data, produced by `aura explore` and by the
 * simulator in the page.
 */

import type { DeviceFault, Scenario } from "../../runtime/simulator/runs/scenario.ts";
import { durationText } from "../output/duration.ts";

/** Everything that the page shows: one choreography and its runs. */
export interface Explored {
  readonly name: string;
  /** The author's description of the choreography, or "". */
  readonly about: string;
  readonly roles: readonly ShownRole[];
  readonly steps: readonly ShownStep[];
  /** The choreography's maximum duration, in epochs. */
  readonly endsWithin: string;
  /** The problems that belong to no particular step. */
  readonly findings: readonly Finding[];
  readonly runs: readonly ShownRun[];
  /** Warnings that explain why the page has no run, or cannot simulate new ones. */
  readonly doubts: readonly string[];
}

export interface ShownRole {
  readonly name: string;
  /** True if several devices play the role. */
  readonly isFamily: boolean;
}

/** A problem that `aura check` reports. */
export interface Finding {
  readonly code: string;
  /** The description of the problem, without a full stop. */
  readonly what: string;
  /** The advice for fixing the problem, without a full stop. */
  readonly todo: string;
}

export interface ShownStep {
  /**
   * Set only for a race, whose blocks run concurrently until the first ends. When a block loses,
   * its steps' iteration numbers advance by this amount, so that a late event cannot count when a
   * loop repeats the race.
   */
  readonly stride?: number;
  /** The step's index among all steps, from 0. */
  readonly id: number;
  readonly label: string;
  /**
   * The kind of step. `message` is any step that sends, `parallel` includes a race, and `runs` is a
   * call or a lock operation.
   */
  readonly kind:
    | "message"
    | "computes"
    | "sleeps"
    | "check"
    | "choice"
    | "loop"
    | "again"
    | "parallel"
    | "runs"
    | "abort";
  /** The roles that perform the step. `to` lists the roles that receive its message. */
  readonly from: readonly string[];
  readonly to: readonly string[];
  /** The number of events that the receivers need. Absent if it depends on the params. */
  readonly need?: number | "all";
  /** True if the receivers can continue without the step's events. */
  readonly isOptional?: boolean;
  /** True if the message goes to only one selected member of the receiving family. */
  readonly hasOneReceiver?: boolean;
  /** A description of the step, as a sentence without its full stop. */
  readonly says: string;
  /** The step's purpose, taken from the author's doc comment. */
  readonly about: string;
  /**
   * A description of each role's part in the step, without a full stop. Roles that do nothing are
   * omitted.
   */
  readonly does: Readonly<Record<string, string>>;
  readonly details: readonly Detail[];
  /** The nested lists of steps: a choice's branches, a parallel step's blocks, or a loop's body. */
  readonly parts: readonly ShownPart[];
  readonly findings: readonly Finding[];
  /** Set for a call or a lock operation. */
  readonly called?: ShownCall;
}

/** The role mapping and steps of a called choreography. */
export interface ShownCall {
  /** Maps each role of the callee to the top-level role that plays it. */
  readonly roles: Readonly<Record<string, string>>;
  /** The callee's steps, labelled like `Stay.Dispute`. Empty for acquiring or releasing a lock. */
  readonly steps: readonly ShownStep[];
}

/** A named fact about a step, such as "Times out", for the details panel. */
export interface Detail {
  readonly name: string;
  readonly text: string;
}

/** A branch, a block, or the body of a loop. */
interface ShownPart {
  readonly label: string;
  /**
   * If a role cannot tell this branch from another, descriptions of what it does here, without full
   * stops.
   */
  readonly wrong: readonly string[];
  readonly steps: readonly ShownStep[];
}

/** One run of the choreography, as a sequence of moments. */
export interface ShownRun {
  readonly title: string;
  /**
   * The current state of a stored session, without a full stop. A run with a status opens at its
   * last moment.
   */
  readonly status?: string;
  readonly lanes: readonly Lane[];
  readonly moments: readonly Moment[];
  readonly arrows: readonly Arrow[];
  readonly waits: readonly ShownWait[];
  /** The properties that the run violates, as sentences without full stops. */
  readonly broken: readonly string[];
  /** The length of an epoch in milliseconds. The default is one second. */
  readonly epochMs?: number;
  /** The scenario that produced the run, if it was simulated. */
  readonly world?: PlayedWorld;
  /** The trial's cheaters, which "What if" offers. */
  readonly cheaters?: readonly NonNullable<DeviceFault["cheater"]>[];
}

/** A scenario to simulate, and the branch to force at each choice, keyed by the choice's label. */
export interface PlayedWorld {
  readonly scenario: Scenario;
  readonly branches: Readonly<Record<string, string>>;
  /**
   * True to send placeholder payloads instead of running the actions. By default, placeholders are
   * used only if the protocol cannot run otherwise.
   */
  readonly usesPlaceholders?: boolean;
}

/** The reply of the page's simulator worker. */
export type SimulatorAnswer = { readonly run: ShownRun } | { readonly failed: string };

/** A column of the sequence diagram: one device in one of its roles. */
export interface Lane {
  readonly device: string;
  readonly role: string;
  /** A user or role name to display instead of a meaningless device id. */
  readonly name?: string;
  /** True if a server plays the role and signs for it. */
  readonly isOnServer?: boolean;
}

/** One action of one lane, which is a row of the sequence diagram. */
export interface Moment {
  /** The block that won, if this moment records the result of a race. */
  readonly winner?: string;
  /** The moment's time. Absent if the run has only an order, as a counterexample does. */
  readonly epoch?: number;
  /** The index of the lane (the sequence diagram's column) in which this action happens. */
  readonly lane: number;
  /**
   * `wrote` is a send, `heard` a receive, and `did` any other ordinary action. `fault` is an
   * injected fault or an error, and `blamed` an accusation of another device. `returned` and
   * `aborted` end the role.
   */
  readonly kind: "wrote" | "heard" | "did" | "fault" | "blamed" | "returned" | "aborted";
  /** The step's label, prefixed with the call path inside a call. */
  readonly step: string;
  /** Describes this moment of the run, as a phrase that follows the device's name. */
  readonly text: string;
  /** Further detail, such as a payload or a reason, or "". */
  readonly more: string;
  /**
   * For a send: the step's label and its loop iteration, from 0. In a simulated run, the label has
   * no call path.
   */
  readonly slot?: { readonly label: string; readonly turn: number };
  /** For a send read from a ledger: the device that it is addressed to, if only one. */
  readonly addressee?: string;
  /**
   * If this moment blames a device: the indexes of the moments at which the evidence was signed.
   */
  readonly evidence?: readonly number[];
}

/**
 * An arrow from the moment at which a message was sent to a moment at which it had been seen, as
 * indexes.
 */
export interface Arrow {
  readonly from: number;
  readonly to: number;
}

/** A period in which a lane waits, from just after moment `from` until just before moment `to`. */
export interface ShownWait {
  readonly lane: number;
  readonly from: number;
  /** The index of the moment (timeline row) that ends the wait. Absent if no end is known. */
  readonly to?: number;
  /** The name of the awaited message, or "" if the lane waits for its peers to confirm the end. */
  readonly step: string;
  /** The label of the step at which the lane waits, in the same form as `Moment.step`. */
  readonly at: string;
  /** The names of the senders whose messages have not arrived yet. */
  readonly missing: readonly string[];
  /** The number of messages that have arrived, out of the `need` that end the wait. */
  readonly have: number;
  readonly need: number;
  /**
   * The wait's deadline. Absent if it has none, or if the wait was inferred from the sends instead
   * of observed.
   */
  readonly until?: number | undefined;
  /** True if the lane waits for a person to answer its own prompt. */
  readonly isPrompt?: boolean;
}

export function nameOf(lane: Lane | undefined): string {
  return lane?.name ?? lane?.device ?? "";
}

/** Formats a number of a run's epochs as a duration. */
export function timeText({ epochMs = 1000 }: Pick<ShownRun, "epochMs">, epochs: number): string {
  return durationText((epochs * epochMs) / 1000);
}

/**
 * Flattens steps in pre-order: each step is followed by the steps in its branches, blocks or loop
 * body.
 */
export function flatSteps(steps: readonly ShownStep[]): readonly ShownStep[] {
  return steps.flatMap((step) => [step, ...flatSteps(step.parts.flatMap((part) => part.steps))]);
}

/** Flattens steps like {@link flatSteps}, also including the steps inside calls. */
export function withCalledSteps(steps: readonly ShownStep[]): readonly ShownStep[] {
  return flatSteps(steps).flatMap((step) => [step, ...withCalledSteps(step.called?.steps ?? [])]);
}

/** Returns the step with this label, or else the innermost call that contains the label. */
export function stepAt(all: readonly ShownStep[], label: string): ShownStep | undefined {
  return (
    all.find((step) => step.label === label) ??
    all.findLast((step) => step.called !== undefined && label.startsWith(`${step.label}.`))
  );
}
