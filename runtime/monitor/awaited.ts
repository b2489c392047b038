/** Infers from a peer's events which devices its role is waiting for. */
import type { Participants } from "../../dsl/model/role.ts";
import { authorsOf } from "../interpreter/wait-rule.ts";
import { flattenForks } from "./explain.ts";
import { reachableStates } from "./local-state.ts";
import type { LocalState } from "./local-state.ts";
import type { SeenWorld } from "./seen-world.ts";

/**
 * Returns the devices whose events a peer's role lacks. The list is empty if the role may be able
 * to write, or if the search is cut short.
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
    return authorsOf(wanted, participants).filter(
      (only) => world.tally({ ...wanted, only }).have === 0,
    );
  });
}
