/**
 * Prepares the input of the model checker's `undo` search, which checks the rule by which a
 * session's side effects are kept or undone. That rule reads the *end records* (ledger events that
 * say that a role has completed or aborted) of certain roles, the *deciders*. This file reduces
 * each longest run of the scripts to the messages and causal pasts that the rule can depend on. A
 * *player* is a device of the model, identified by its index.
 */
import { historiesOf } from "./history.ts";
import type { Clock, DeviceHistory } from "./history.ts";
import type { StateSearch } from "./search.ts";

/**
 * One run of the scripts. Each of its vector clocks has one entry per decider, in the order of
 * `deciders`.
 */
export interface UndoRun {
  /**
   * The messages and the return of each decider: a player whose completion or abort decides whether
   * side effects are kept or undone.
   */
  readonly deciders: readonly DeviceHistory[];
  /**
   * The players that are not deciders, but have something to undo and whose scripts return. They
   * follow the deciders' outcome. `returned` is the player's causal past at its return.
   */
  readonly followers: readonly { readonly player: number; readonly returned: Clock }[];
}

/**
 * Extracts the maximal runs from a search's final states.
 * @param search a finished search that has recorded histories
 * @param deciders the players whose completions and aborts decide whether side effects are kept
 * @param keepsMessages true if roles wait for each other before they complete, as with a server or
 * a required role. Otherwise the search models only completions and aborts, so messages are dropped
 * and clocks are zeroed, and runs that differ only in those merge
 */
export function undoRunsOf(
  search: StateSearch,
  deciders: readonly number[],
  keepsMessages: boolean,
): readonly UndoRun[] {
  const toDeciderClock = (clock: Clock): Clock =>
    deciders.map((at) => (keepsMessages ? (clock[at] ?? 0) : 0));
  const runs = search.ends.map((stateIds): UndoRun => {
    const states = stateIds.map((id) => search.automaton.stateOf(id));
    const all = historiesOf(states, search.names).map(({ sent, returned, hasUndo }) => ({
      sent: keepsMessages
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
