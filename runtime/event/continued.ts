/**
 * The record by which a role moves on to the next segment of a stream. A stream is an unbounded
 * loop, and each segment is a nested session that runs 64 of its iterations. The record has no
 * payload.
 */
import { event } from "../../dsl/model/event.ts";
import { anything } from "../schema.ts";

export const CONTINUED = "StreamContinued";

export const StreamContinued = event(CONTINUED, anything(), "device");

export function continuedStep(role: string, loop: string): string {
  return `continued.${role}.${loop}`;
}
