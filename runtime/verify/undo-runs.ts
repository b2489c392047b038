/**
 * Prepares the input of the model checker's `undo` search: the longest runs of the scripts, each
 * reduced to the messages and causal pasts on which the decision to keep or undo side effects can
 * depend.
 */
import { historiesOf } from "./history.ts";
import type { Clock, DeviceHistory } from "./history.ts";
import type { StateSearch } from "./search.ts";

/**
 * One run of the scripts. Its clocks have one entry for each decider, a player whose records decide
 * on `undo`.
 */
export interface UndoRun {
  /**
   * The history of each decider: a player whose records decide whether side effects are kept or
   * undone.
   */
  readonly deciders: readonly DeviceHistory[];
  /**
   * The players whose records do not decide on `undo`, but that have something to undo, and whose
   * scripts return. `returned` is the player's causal past at that moment.
   */
  readonly followers: readonly { readonly player: number; readonly returned: Clock }[];
}

/**
 * Extracts the maximal runs from a search's final states.
 * @param search a finished search that has recorded histories
 * @param deciders the players whose records decide
 * @param hasMessages true if the deciders' messages matter, and not only their ends
 */
export function undoRunsOf(
  search: StateSearch,
  deciders: readonly number[],
  hasMessages: boolean,
): readonly UndoRun[] {
  const toDeciderClock = (clock: Clock): Clock =>
    deciders.map((at) => (hasMessages ? (clock[at] ?? 0) : 0));
  const runs = search.ends.map((world): UndoRun => {
    const states = world.map((id) => search.automaton.stateOf(id));
    const all = historiesOf(states, search.names).map(({ sent, returned, hasUndo }) => ({
      sent: hasMessages
        ? sent.map(({ slot, clock }) => ({ slot, clock: toDeciderClock(clock) }))
        : [],
      returned: returned && toDeciderClock(returned),
      hasUndo: hasUndo && returned !== undefined,
    }));
    return {
      deciders: deciders.flatMap((player) => all[player] ?? []),
      followers: all.flatMap(({ returned, hasUndo }, player) =>
        returned && hasUndo && !deciders.includes(player) ? [{ player, returned }] : [],
      ),
    };
  });
  return withoutPrefixes(runs);
}

/**
 * Drops the runs that are prefixes of others. A device can abort anywhere, so a longer run covers
 * them.
 */
function withoutPrefixes(runs: readonly UndoRun[]): readonly UndoRun[] {
  const kept: { run: UndoRun; parts: ReadonlySet<string> }[] = [];
  const all = runs.map((run) => ({ run, parts: new Set(partsOf(run)) }));
  for (const one of all.toSorted((a, b) => b.parts.size - a.parts.size)) {
    const own = [...one.parts];
    if (!kept.some(({ parts }) => own.every((part) => parts.has(part)))) kept.push(one);
  }
  return kept.map(({ run }) => run);
}

/**
 * Lists a run's messages and returns as strings. Each clock includes its own message, so equal
 * strings are at equal positions.
 */
function partsOf({ deciders, followers }: UndoRun): readonly string[] {
  const own = deciders.flatMap(({ sent, returned, hasUndo }, at) => [
    ...sent.map((message) => [at, message]),
    ...(returned === undefined ? [] : [[at, returned, hasUndo]]),
  ]);
  return [...own, ...followers].map((part) => JSON.stringify(part));
}
