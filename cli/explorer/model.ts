/** What the explorer's page shows: plain data, made by `aura explore` and by the simulator in the page. */

import type { Scenario } from "../../runtime/simulator/runs/scenario.ts";
import { durationText } from "../output/duration.ts";

/** One choreography, and runs of it. */
export interface Explored {
  readonly name: string;
  /** What its author says of it; empty where nothing is said. */
  readonly about: string;
  readonly roles: readonly ShownRole[];
  readonly steps: readonly ShownStep[];
  /** The most epochs that it takes. */
  readonly endsWithin: string;
  /** What is wrong and belongs to no step. */
  readonly findings: readonly Finding[];
  readonly runs: readonly ShownRun[];
  /** Why there is no run, or none that can be changed. */
  readonly doubts: readonly string[];
}

export interface ShownRole {
  readonly name: string;
  /** Several devices play it. */
  readonly isFamily: boolean;
}

/** What `aura check` says of a step. */
export interface Finding {
  readonly code: string;
  readonly what: string;
  readonly todo: string;
}

export interface ShownStep {
  /** Of a race: how many iterations the steps of a block skip when it loses. */
  readonly stride?: number;
  /** Its place among all steps, from 0. */
  readonly id: number;
  readonly label: string;
  readonly kind:
    | "tells"
    | "computes"
    | "sleeps"
    | "looks"
    | "choice"
    | "loop"
    | "again"
    | "side by side"
    | "runs"
    | "gives up";
  /** Who does it, and who is told. */
  readonly from: readonly string[];
  readonly to: readonly string[];
  /** How many events its receivers need. Absent if that depends on the params. */
  readonly need?: number | "all";
  /** Its receivers can continue without those events. */
  readonly isOptional?: boolean;
  /** Only one member of the receiving family waits. */
  readonly hasOneReceiver?: boolean;
  /** What happens, in a sentence without its full stop. */
  readonly says: string;
  /** What for, in the words of its author. */
  readonly about: string;
  /** What each role does here, in a sentence without its full stop; roles that do nothing are not named. */
  readonly does: Readonly<Record<string, string>>;
  readonly details: readonly Detail[];
  readonly parts: readonly ShownPart[];
  readonly findings: readonly Finding[];
  readonly called?: ShownCall;
}

/** The inside of a call. */
export interface ShownCall {
  /** Role of the callee → role of the choreography that is shown. */
  readonly roles: Readonly<Record<string, string>>;
  /** Named like `Stay.Dispute`. A lock's are left out. */
  readonly steps: readonly ShownStep[];
}

export interface Detail {
  readonly name: string;
  readonly text: string;
}

/** A branch, a block, or the body of a loop. */
interface ShownPart {
  readonly label: string;
  /** What a role sees of it that cannot tell it from another: sentences without their full stops. */
  readonly wrong: readonly string[];
  readonly steps: readonly ShownStep[];
}

/** What happened, moment by moment. */
export interface ShownRun {
  readonly title: string;
  /** The present state of a stored session, without a full stop. Such a run opens at its end. */
  readonly status?: string;
  readonly lanes: readonly Lane[];
  readonly moments: readonly Moment[];
  readonly arrows: readonly Arrow[];
  readonly waits: readonly ShownWait[];
  /** What ought to hold, and does not: sentences without their full stops. */
  readonly broken: readonly string[];
  /** The length of an epoch, unless that is a second. */
  readonly epochMs?: number;
  /** The simulated world that it happened in. */
  readonly world?: PlayedWorld;
}

/** A simulated world, and what was decided in it: the branch, by the label of the choice. */
export interface PlayedWorld {
  readonly scenario: Scenario;
  readonly branches: Readonly<Record<string, string>>;
  /** Whether what devices say is made up. Where missing, it is if the protocol cannot run otherwise. */
  readonly isMadeUp?: boolean;
}

/** What the simulator in the page answers. */
export type SimulatorAnswer = { readonly run: ShownRun } | { readonly failed: string };

/** A device in one of its roles. */
export interface Lane {
  readonly device: string;
  readonly role: string;
  /** A user or a role, where the device's id tells a reader nothing. */
  readonly name?: string;
  /** A server plays the role, and signs for it. */
  readonly isOnServer?: boolean;
}

export interface Moment {
  /** The block that this record of an arbiter names as the winner. */
  readonly winner?: string;
  /** Missing where there is no time, but only an order. */
  readonly epoch?: number;
  /** Number of its lane. */
  readonly lane: number;
  readonly kind: "wrote" | "heard" | "did" | "fault" | "blamed" | "returned" | "gave up";
  /** Label of its step. Inside a call, it begins with the call's. */
  readonly step: string;
  /** What the lane's device does: the rest of a sentence that begins with its name. */
  readonly text: string;
  /** What it says, or why; empty where there is nothing more. */
  readonly more: string;
  /** Of a write: its label, in a simulated run without the path of its call, and the turn of its loop, from 0. */
  readonly slot?: { readonly label: string; readonly turn: number };
  /** Of a write on a ledger: the one device that it is for. */
  readonly addressee?: string;
  /** Of a blame: numbers of the moments in which its evidence was signed. */
  readonly evidence?: readonly number[];
}

/** What the one wrote, the other has seen: numbers of moments. */
export interface Arrow {
  readonly from: number;
  readonly to: number;
}

/** Somebody waits, from after one moment until before another. */
export interface ShownWait {
  readonly lane: number;
  readonly from: number;
  /** Missing where nobody knows of its end. */
  readonly to?: number;
  /** What for; empty where it is for the others to have come to the same end. */
  readonly step: string;
  /** Label of its step, as that of a moment. */
  readonly at: string;
  /** The names of those that are not heard yet. */
  readonly missing: readonly string[];
  readonly have: number;
  readonly need: number;
  /** Its deadline. Missing if it has none, or if the wait was not observed, but inferred from what was written. */
  readonly until?: number | undefined;
  /** The lane's own step is an open prompt. */
  readonly isPrompt?: boolean;
}

export function nameOf(lane: Lane | undefined): string {
  return lane?.name ?? lane?.device ?? "";
}

/** So many epochs of a run, as a duration. */
export function timeText({ epochMs = 1000 }: Pick<ShownRun, "epochMs">, epochs: number): string {
  return durationText((epochs * epochMs) / 1000);
}

/** Each step, and after it those inside it. */
export function flatSteps(steps: readonly ShownStep[]): readonly ShownStep[] {
  return steps.flatMap((step) => [step, ...flatSteps(step.parts.flatMap((part) => part.steps))]);
}

/** As {@link flatSteps}, with the steps inside calls. */
export function withCalledSteps(steps: readonly ShownStep[]): readonly ShownStep[] {
  return flatSteps(steps).flatMap((step) => [step, ...withCalledSteps(step.called?.steps ?? [])]);
}

/** The step with this label, or else the innermost call that the label is in. */
export function stepAt(all: readonly ShownStep[], label: string): ShownStep | undefined {
  return (
    all.find((step) => step.label === label) ??
    all.findLast((step) => step.called !== undefined && label.startsWith(`${step.label}.`))
  );
}
