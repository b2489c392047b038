/** The state that the roles of one host share while they run a session. */
import type { Position } from "../../interpreter/position.ts";
import type { TimeSource } from "../../time/time-source.ts";
import type { ActionCall } from "./effect.ts";
import { MemoryRunLog } from "./ran.ts";
import type { RunLog } from "./ran.ts";
import { Timeline } from "./timeline.ts";

export interface SharedRun {
  /** Orders the roles' overdue timeouts and steps after a restart or a suspension. */
  readonly timeline: Timeline;
  /**
   * The parsed form of each answer to a prompt, as its schema returned it when the host accepted
   * the answer. The roles reuse it instead of validating the answer again. `Readings` defines the
   * keys.
   */
  readonly accepted: Map<string, string>;
  /**
   * Returns the tracker of a role's position in its script. Set by a host that stores those
   * positions.
   */
  readonly positionOf?: (device: string, role: string) => Position;
  readonly runLog: RunLog;
  readonly bookkeeper?: Bookkeeper;
}

/** The part of a host that tells an operator what a session leaves behind. */
export interface Bookkeeper {
  /** Returns the key that came with the answer to the prompt of this call, as from a webhook. */
  senderKeyOf(idempotencyKey: string): string | undefined;
  /** Called, perhaps again, when a side effect's fate is decided, or its role stops while it runs. */
  onFate(role: string, call: ActionCall, fate: NotedFate): void;
  /** Called with the label of each side effect that a role's earlier runs have made final. */
  onEarlier(role: string, labels: readonly string[]): void;
  onUnanswered(prompt: UnansweredPrompt): void;
}

/**
 * What became of a side effect. It is `reversed` if it is to be undone or reported, and `unknown`
 * if its action has not answered.
 */
export type NotedFate = "kept" | "reversed" | "unknown";

/** A prompt that has closed without an answer, or was already over when its role reached it. */
export interface UnansweredPrompt {
  /** The step's label, after those of the calls around it. */
  readonly path: string;
  readonly idempotencyKey: string;
  /** The date at which it closes or loses its race, or `Infinity`. */
  readonly date: number;
}

export function sharedRun(time: TimeSource): SharedRun {
  return { timeline: new Timeline(time), accepted: new Map(), runLog: new MemoryRunLog() };
}
