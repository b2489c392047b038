/** The state that the roles of one host share while they run a session. */
import type { Position } from "../../interpreter/position.ts";
import type { TimeSource } from "../../time/time-source.ts";
import { Timeline } from "./timeline.ts";

export interface SharedRun {
  readonly timeline: Timeline;
  /**
   * The schemas' outputs for stored answers to prompts, from when the host accepted them, by the
   * keys of `Readings`.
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
