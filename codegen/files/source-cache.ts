/**
 * Keeps the generator's work on each source between a watcher's runs, so that an edit costs the same
 * however many choreographies a project has. A source is parsed in a ts-morph project of its own,
 * because the caches of a shared one would hide from it the files that another source read first.
 */
import type { Project, SourceFile } from "ts-morph";
import { Inputs } from "./inputs.ts";

/** The paths on which all work in a cached source's project depends. */
const inputsOf = new WeakMap<Project, Inputs>();

/** Runs `work`, so that a change of any path that it uses drops `source` from its cache. */
export function workOn<T>(source: SourceFile, work: () => T): T {
  const inputs = inputsOf.get(source.getProject());
  return inputs === undefined ? work() : inputs.recordToo(work);
}

/** One kind of result, which is computed again only for a source that has been parsed again. */
export class SourceMemo<T extends object> {
  readonly #results = new WeakMap<object, T>();

  /** @param key a part of `source`, if each has its own result */
  of(source: SourceFile, compute: () => T, key: object = source): T {
    const result = this.#results.get(key) ?? workOn(source, compute);
    this.#results.set(key, result);
    return result;
  }
}

interface Entry {
  readonly source: SourceFile;
  readonly inputs: Inputs;
}

export class SourceCache {
  #entries = new Map<string, Entry>();

  /**
   * Begins a run, and returns its function for opening sources. The run after it forgets those that
   * this one does not open.
   * @param parse reads a source into a new project
   */
  begin(parse: (path: string) => SourceFile): (path: string) => SourceFile {
    const earlier = this.#entries;
    const entries = new Map<string, Entry>();
    const fingerprints = new Map<string, string>();
    this.#entries = entries;
    const reused = (path: string): Entry | undefined => {
      const entry = earlier.get(path);
      if (entry === undefined || entry.inputs.haveChanged(fingerprints)) return undefined;
      entry.inputs.replay();
      return entry;
    };
    const parsed = (path: string): Entry => {
      const inputs = new Inputs();
      const source = inputs.recordToo(() => parse(path));
      inputsOf.set(source.getProject(), inputs);
      return { source, inputs };
    };
    return (path) => {
      const entry = entries.get(path) ?? reused(path) ?? parsed(path);
      entries.set(path, entry);
      return entry.source;
    };
  }
}
