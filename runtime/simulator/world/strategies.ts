/** Scheduling strategies, which order the work that is due in the same epoch. */
import { getOrMake } from "../../get-or-make.ts";
import { Chance } from "./chance.ts";
import type { Happening, Strategy } from "./scheduler.ts";

/** Runs work first in, first out. */
const inOrder: Strategy = Object.freeze({ pick: () => 0 });

/** Picks uniformly at random. */
function random(seed: number | string): Strategy {
  const chance = new Chance(seed, "schedule");
  return { pick: (choices) => chance.below(choices.length) };
}

/**
 * Delivers messages before other work, so that each device acts on as much information as possible.
 */
function messagesFirst(seed: number | string): Strategy {
  const chance = new Chance(seed, "schedule");
  return {
    pick: (choices) => {
      const messages = choices
        .map(({ kind }, index) => (kind === "deliver" ? index : -1))
        .filter((index) => index >= 0);
      return messages[chance.below(messages.length)] ?? chance.below(choices.length);
    },
  };
}

/**
 * The approximate number of scheduling choices in a run, over which the priority changes are
 * spread.
 */
const CHOICES = 100;

/**
 * Probabilistic concurrency testing (PCT). The actor with the highest random priority runs, and at
 * `depth - 1` random points it drops below all others (Burckhardt and others, "A randomized
 * scheduler with probabilistic guarantees of finding bugs", 2010).
 * @param depth the number of ordering constraints that a bug needs, at least 1
 */
function byPriority(seed: number | string, depth: number): Strategy {
  const chance = new Chance(seed, "schedule");
  const priorities = new Map<string, number>();
  const changes = new Set(Array.from({ length: depth - 1 }, () => chance.below(CHOICES)));
  let step = 0;
  let lowest = 0;
  const draw = (): number => 1 + chance.draw();
  const best = (choices: readonly Happening[]): number => {
    const ranks = choices.map(({ actor }) => getOrMake(priorities, actor, draw));
    return ranks.indexOf(ranks.reduce((a, b) => Math.max(a, b)));
  };
  return {
    pick: (choices) => {
      const picked = best(choices);
      step += 1;
      if (!changes.has(step)) return picked;
      lowest -= 1;
      priorities.set(choices[picked]?.actor ?? "", lowest);
      return best(choices);
    },
  };
}

export const strategyNames = [
  "in-order",
  "random",
  "messages-first",
  "priority-1",
  "priority-3",
] as const;

/** @tier advanced */
export type StrategyName = (typeof strategyNames)[number];

/** The built-in scheduling strategies by name, each as a function of a seed. */
export const strategies: Readonly<Record<StrategyName, (seed: number | string) => Strategy>> =
  Object.freeze({
    "in-order": () => inOrder,
    random,
    "messages-first": messagesFirst,
    "priority-1": (seed) => byPriority(seed, 1),
    "priority-3": (seed) => byPriority(seed, 3),
  });

/** Wraps a strategy so that it appends each of its picks to `decisions`. */
export function recorded(strategy: Strategy, decisions: number[]): Strategy {
  return {
    pick: (choices) => {
      const picked = strategy.pick(choices);
      decisions.push(picked);
      return picked;
    },
  };
}

/**
 * Returns a strategy that replays recorded picks. It takes the first choice if a pick is missing or
 * out of range.
 */
export function replayed(decisions: readonly number[]): Strategy {
  let step = 0;
  return {
    pick: (choices) => {
      const picked = decisions[step] ?? 0;
      step += 1;
      return picked < choices.length ? picked : 0;
    },
  };
}
