/** The record by which a role leaves a segment of a stream for the next one. It has no payload. */
import { event } from "../../dsl/model/event.ts";
import { anything } from "../schema.ts";

export const CONTINUED = "StreamContinued";

export const StreamContinued = event(CONTINUED, anything(), "device");

export function continuedStep(role: string, loop: string): string {
  return `continued.${role}.${loop}`;
}
