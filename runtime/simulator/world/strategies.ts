/** Who decides what happens first, of all that can happen at the same time. */
import { getOrMake } from "../../get-or-make.ts";
import { Chance } from "./chance.ts";
import type { Happening, Strategy } from "./scheduler.ts";

/** In the order in which things came up. */
const inOrder: Strategy = Object.freeze({ pick: () => 0 });

/** Any, with equal chance. */
function random(seed: number | string): Strategy {
  const chance = new Chance(seed, "schedule");
  return { pick: (choices) => chance.below(choices.length) };
}

/** Messages before devices: each acts on as much as it can have heard. */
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

/** So many a run has, about. */
const CHOICES = 100;

/**
 * Each actor has a priority, and the highest goes on, but for a few places where it falls behind all others:
 * finds a bug that takes `depth` orderings with a chance that can be told (Burckhardt and others, "A
 * randomized scheduler with probabilistic guarantees of finding bugs", 2010).
 *
 * @param depth how many orderings it takes, 1 or more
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

export type StrategyName = (typeof strategyNames)[number];

/** Each strategy for a seed. */
export const strategies: Readonly<Record<StrategyName, (seed: number | string) => Strategy>> =
  Object.freeze({
    "in-order": () => inOrder,
    random,
    "messages-first": messagesFirst,
    "priority-1": (seed) => byPriority(seed, 1),
    "priority-3": (seed) => byPriority(seed, 3),
  });

/** Follows the strategy and writes down what it decides. */
export function recorded(strategy: Strategy, decisions: number[]): Strategy {
  return {
    pick: (choices) => {
      const picked = strategy.pick(choices);
      decisions.push(picked);
      return picked;
    },
  };
}

/** Decides as it was decided before; the first where nothing is written, or what was picked is not there. */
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
