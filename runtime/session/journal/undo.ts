/** The `undo` functions that a role passes with its actions. */
import type { Script } from "../../../dsl/projection/script.ts";
import type { Orphan } from "./orphan.ts";

export type Undo = (answer: unknown, orphan: Orphan) => unknown;

/** A script with its role's passed actions. */
export interface BoundScript extends Script {
  /** Its `undo` functions and those of its calls, by the name that each action has in its field `undo`. */
  readonly undo?: ReadonlyMap<string, Undo>;
}
