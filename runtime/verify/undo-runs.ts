/** The longest runs of a model's scripts, reduced to what the decision on `undo` can depend on. */
import { historiesOf } from "./history.ts";
import type { Clock, DeviceHistory } from "./history.ts";
import type { StateSearch } from "./search.ts";

/** Every clock has one entry for each decider. */
export interface UndoRun {
  readonly deciders: readonly DeviceHistory[];
  /** The other players that have something to undo and whose scripts return. */
  readonly followers: readonly { readonly player: number; readonly returned: Clock }[];
}

/**
 * @param search a finished search that has recorded histories
 * @param deciders the players whose records decide
 * @param hasMessages whether their messages count, or only their ends
 */
export function undoRunsOf(
  search: StateSearch,
  deciders: readonly number[],
  hasMessages: boolean,
): readonly UndoRun[] {
  const cut = (clock: Clock): Clock => deciders.map((at) => (hasMessages ? (clock[at] ?? 0) : 0));
  const runs = search.ends.map((world): UndoRun => {
    const states = world.map((id) => search.automaton.stateOf(id));
    const all = historiesOf(states, search.names).map(({ sent, returned, hasUndo }) => ({
      sent: hasMessages ? sent.map(({ slot, clock }) => ({ slot, clock: cut(clock) })) : [],
      returned: returned && cut(returned),
      hasUndo: hasUndo && returned !== undefined,
    }));
    return {
      deciders: deciders.flatMap((player) => all[player] ?? []),
      followers: all.flatMap(({ returned, hasUndo }, player) =>
        returned && hasUndo && !deciders.includes(player) ? [{ player, returned }] : [],
      ),
    };
  });
  return longest(runs);
}

/** A device can abort anywhere, so a run covers those that stop earlier. */
function longest(runs: readonly UndoRun[]): readonly UndoRun[] {
  const kept: { run: UndoRun; parts: ReadonlySet<string> }[] = [];
  const all = runs.map((run) => ({ run, parts: new Set(partsOf(run)) }));
  for (const one of all.toSorted((a, b) => b.parts.size - a.parts.size)) {
    const own = [...one.parts];
    if (!kept.some(({ parts }) => own.every((part) => parts.has(part)))) kept.push(one);
  }
  return kept.map(({ run }) => run);
}

/** A clock numbers its own message, so equal parts are in equal places. */
function partsOf({ deciders, followers }: UndoRun): readonly string[] {
  const own = deciders.flatMap(({ sent, returned, hasUndo }, at) => [
    ...sent.map((message) => [at, message]),
    ...(returned === undefined ? [] : [[at, returned, hasUndo]]),
  ]);
  return [...own, ...followers].map((part) => JSON.stringify(part));
}
