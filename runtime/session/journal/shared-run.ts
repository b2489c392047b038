/** The state that the roles of one host share while they run a session. */
import type { Position } from "../../interpreter/position.ts";
import type { TimeSource } from "../../time/time-source.ts";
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
}

export function sharedRun(time: TimeSource): SharedRun {
  return { timeline: new Timeline(time), accepted: new Map() };
}
