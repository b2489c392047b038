/**
 * Infers which devices a peer is waiting for, by following its role's script over the events that
 * it has seen. This traces a missing message to its cause: if A waits for B, and B itself waits for
 * C, then C is the silent device. A peer's private decisions are unknown, so the monitor tracks a
 * set of interpreter states that its role may be in (`local-state.ts`).
 */
import type { Participants } from "../../dsl/model/role.ts";
import { authorsOf } from "../interpreter/wait-rule.ts";
import { flattenForks } from "./explain.ts";
import { reachableStates } from "./local-state.ts";
import type { LocalState } from "./local-state.ts";
import type { SeenWorld } from "./seen-world.ts";

/**
 * Returns the ids of the devices whose events a peer's role needs before it can continue. The list
 * is empty if the role may be able to write or abort, or if the search of its reachable states hits
 * its step limit.
 * @param from the interpreter states that the role may be in
 * @param world the events that the peer is known to have seen
 */
export function awaitedIn(
  from: readonly LocalState[],
  world: SeenWorld,
  participants: Participants,
): readonly string[] {
  const { states, isCut } = reachableStates(from, world);
  const instructions = flattenForks(states).map(({ step }) => step.instruction);
  if (isCut || instructions.some(({ kind }) => kind === "WriteToLedger" || kind === "Abort"))
    return [];
  return instructions.flatMap((wait) => {
    if (wait.kind === "AwaitBranch")
      return world.branches(wait).length === 0 ? authorsOf(wait, participants) : [];
    if (!("wanted" in wait) || wait.kind === "CheckForEvent" || world.awaited(wait) !== "missing")
      return [];
    const { wanted } = wait;
    // Count each expected author's events separately, and keep the authors with none.
    return authorsOf(wanted, participants).filter(
      (only) => world.tally({ ...wanted, only }).have === 0,
    );
  });
}
