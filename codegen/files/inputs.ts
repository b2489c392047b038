/**
 * Records the paths on which a run of the generator depends, so that a watcher knows when to run it
 * again. They include the paths that it looked for and did not find.
 */
import { readFileSync, statSync } from "node:fs";
import { resolve } from "node:path";

const FOLDER = "folder";
/** Equals no fingerprint, so a path that changed during a run makes that run stale. */
const UNSTEADY = "unsteady";

/**
 * Returns a fingerprint of a file's metadata, which changes when the file is written, replaced or
 * deleted. It is empty for a path that cannot be reached, and the same for all folders.
 */
export function fileFingerprint(path: string): string {
  try {
    const found = statSync(path, { throwIfNoEntry: false });
    if (found === undefined) return "";
    if (found.isDirectory()) return FOLDER;
    return `${found.ino} ${found.mtimeMs} ${found.ctimeMs} ${found.size}`;
  } catch {
    return "";
  }
}

/** The generator is synchronous, so one run at most is being recorded. */
let recording: Map<string, string> | undefined;

/** The paths that one run has used, each with its fingerprint at that time. */
export class Inputs {
  readonly #fingerprints = new Map<string, string>();

  /** Runs `work`, and adds the paths that it uses, even if it throws. */
  record<T>(work: () => T): T {
    const outer = recording;
    recording = this.#fingerprints;
    try {
      return work();
    } finally {
      recording = outer;
    }
  }

  /** The files that were found. */
  get files(): readonly string[] {
    return [...this.#fingerprints].flatMap(([path, stamp]) =>
      stamp === "" || stamp === FOLDER ? [] : path,
    );
  }

  has(path: string): boolean {
    return this.#fingerprints.has(path);
  }

  /** @param current the fingerprints that other records have just looked up; this call adds to it */
  haveChanged(current: Map<string, string> = new Map()): boolean {
    return [...this.#fingerprints].some(([path, stamp]) => {
      if (!current.has(path)) current.set(path, fileFingerprint(path));
      return current.get(path) !== stamp;
    });
  }
}

/** Runs `read`, and records `path` as an input. */
export function asInput<T>(path: string, read: (path: string) => T): T {
  note(path);
  try {
    return read(path);
  } finally {
    note(path);
  }
}

/**
 * Records the generator's own change of `path`, which must not make the run stale.
 * @param text what it wrote, or `undefined` if it removed the file
 */
export function noteOutput(path: string, text: string | undefined): void {
  if (recording === undefined) return;
  const stamp = fileFingerprint(path);
  const isIntact = text === undefined ? stamp === "" : readFileSync(path).equals(Buffer.from(text));
  recording.set(resolve(path), isIntact ? stamp : UNSTEADY);
}

function note(path: string): void {
  if (recording === undefined) return;
  const [key, stamp] = [resolve(path), fileFingerprint(path)];
  recording.set(key, (recording.get(key) ?? stamp) === stamp ? stamp : UNSTEADY);
}
