/** The state that the roles of one host share while they run a session. */
import type { TimeSource } from "../../time/time-source.ts";
import type { Journal } from "./journal.ts";
import { Timeline } from "./timeline.ts";

export interface SharedRun {
  readonly timeline: Timeline;
  /** The roles' journals, in which a receiver finds the reading of an answer that its host has accepted. */
  readonly journals: Set<Journal>;
}

export function sharedRun(time: TimeSource): SharedRun {
  return { timeline: new Timeline(time), journals: new Set() };
}
