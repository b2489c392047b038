/**
 * Infers the branches that a loop's iterations took, which no event records for a choice by
 * everyone. A message shows that its iteration took the branches that lead to its step, and that
 * every earlier iteration repeated the loop.
 */
import { bodiesIn } from "../../../dsl/projection/script.ts";
import type { Script, ScriptBody, ScriptNode } from "../../../dsl/projection/script.ts";
import { getOrMake } from "../../get-or-make.ts";
import type { Turn } from "../../interpreter/instruction.ts";

/** The branches that can lead to a step, by the label of each choice that always precedes it. */
type Path = ReadonlyMap<string, readonly string[]>;

/** A step of a script, in one iteration of each loop around it. */
interface StepRun {
  readonly script: Script;
  readonly label: string;
  readonly turns: readonly Turn[];
}

export class Decisions {
  /** The paths to the messages of each iteration. */
  readonly #paths = new Map<string, Set<Path>>();
  /** The latest iteration with a message, for each run of a loop. */
  readonly #latest = new Map<string, number>();

  /** Notes a message whose iterations are certain. */
  add({ script, label, turns }: StepRun): void {
    for (const { run, turn } of countedIn(turns)) {
      getOrMake(this.#paths, `${run} ${turn}`, () => new Set()).add(pathTo(script, label));
      this.#latest.set(run, Math.max(turn, this.#latest.get(run) ?? 0));
    }
  }

  /** Checks that the step can have run in these iterations, given the messages noted so far. */
  allows({ script, label, turns }: StepRun): boolean {
    return countedIn(turns).every(({ run, loop, turn }) => {
      const loopAround = (step: string): string | undefined =>
        script.recursions?.findLast(({ steps }) => steps.includes(step))?.label;
      // A choice in an inner loop can take several branches in one iteration of this loop.
      const own = [...pathTo(script, label)].filter(([choice]) => loopAround(choice) === loop);
      const fits = (other: Path): boolean =>
        own.every(([choice, branches]) =>
          branches.some((branch) => other.get(choice)?.includes(branch) ?? true),
        );
      const { ends = [] } = script.recursions?.find((each) => each.label === loop) ?? {};
      const hasRepeated = turn < (this.#latest.get(run) ?? 0);
      if (hasRepeated && !ends.some((end) => fits(pathTo(script, end)))) return false;
      return [...(this.#paths.get(`${run} ${turn}`) ?? [])].every(fits);
    });
  }
}

/**
 * Returns the iterations, each with a key for its loop's run that is the same for all roles. It
 * stops at a loop that the role cannot count, since other roles number those iterations differently.
 */
function countedIn(turns: readonly Turn[]): readonly (Turn & { readonly run: string })[] {
  const uncounted = turns.findIndex(({ atMost }) => atMost === undefined);
  return turns.slice(0, uncounted < 0 ? undefined : uncounted).map((each, at) => ({
    ...each,
    run: [...turns.slice(0, at).flatMap(({ loop, turn }) => [loop, turn]), each.loop].join(" "),
  }));
}

const pathsByScript = new WeakMap<Script, ReadonlyMap<string, Path>>();

function pathTo(script: Script, label: string): Path {
  return getOrMake(pathsByScript, script, () => pathsIn(script)).get(label) ?? new Map();
}

/**
 * Returns the path to each step and branch. A projected loop can have several copies of a step, so
 * a path keeps only the choices that precede all of them.
 */
function pathsIn(script: Script): ReadonlyMap<string, Path> {
  const paths = new Map<string, Path>();
  const note = (label: string, path: Path): void =>
    void paths.set(label, merged(paths.get(label) ?? path, path));
  // Both functions return `undefined` if the script cannot continue after their nodes.
  const afterAll = (body: ScriptBody, start: Path): Path | undefined =>
    body.reduce<Path | undefined>((path, node) => path && after(node, path), start);
  const after = (node: ScriptNode, path: Path): Path | undefined => {
    if (node.instruction === "Again") return undefined;
    if (node.instruction === "Loop") return afterAll(node.steps, path);
    note(node.label ?? "", path);
    if (node.instruction !== "Branch") {
      for (const block of bodiesIn<ScriptNode>(node)) afterAll(block, path);
      return path;
    }
    const ends = Object.entries(node.branches).flatMap(([branch, body]) => {
      if (node.decide === undefined) return afterAll(body, path) ?? [];
      const taken = new Map(path).set(node.label, [branch]);
      note(branch, taken);
      return afterAll(body, taken) ?? [];
    });
    return ends.length === 0 ? undefined : ends.reduce(merged);
  };
  afterAll(script.steps, new Map());
  return paths;
}

/** Returns the path to a step that either of two paths can reach. */
function merged(one: Path, other: Path): Path {
  return new Map(
    [...one].flatMap(([choice, branches]) => {
      const others = other.get(choice);
      return others === undefined ? [] : [[choice, [...new Set([...branches, ...others])]]];
    }),
  );
}
