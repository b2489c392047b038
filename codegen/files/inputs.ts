/**
 * Records the paths on which a run of the generator depends, so that a watcher knows when to run it
 * again. They include the paths that it looked for and did not find.
 */
import { readFileSync, readdirSync, statSync } from "node:fs";
import { basename, dirname, resolve } from "node:path";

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

/** Ends a path that stands for the names of all entries that begin like it. */
const LISTING = "\0";

function fingerprintOf(path: string): string {
  if (!path.endsWith(LISTING)) return fileFingerprint(path);
  const start = basename(path).slice(0, -LISTING.length);
  try {
    return readdirSync(dirname(path))
      .filter((name) => name.startsWith(start))
      .join("/");
  } catch {
    return "";
  }
}

/** The generator is synchronous, so these are the records of one run, and of the part that it is in. */
let recordings: ReadonlySet<Map<string, string>> = new Set();

function recordIn<T>(records: readonly Map<string, string>[], work: () => T): T {
  const outer = recordings;
  recordings = new Set(records);
  try {
    return work();
  } finally {
    recordings = outer;
  }
}

/** The paths that one run has used, each with its fingerprint at that time. */
export class Inputs {
  readonly #fingerprints = new Map<string, string>();

  /** Runs `work`, and adds the paths that it uses, even if it throws. */
  record<T>(work: () => T): T {
    return recordIn([this.#fingerprints], work);
  }

  /** Like {@link record}, but the run around `work` gets those paths too. */
  recordToo<T>(work: () => T): T {
    return recordIn([...recordings, this.#fingerprints], work);
  }

  /** Adds these paths to the current run, which reuses the result of their work. */
  replay(): void {
    for (const [path, stamp] of this.#fingerprints) add(path, stamp);
  }

  /** The files that were found. */
  get files(): readonly string[] {
    return [...this.#fingerprints].flatMap(([path, stamp]) =>
      stamp === "" || stamp === FOLDER || path.endsWith(LISTING) ? [] : path,
    );
  }

  has(path: string): boolean {
    return this.#fingerprints.has(path);
  }

  /** @param current the fingerprints that other records have just looked up; this call adds to it */
  haveChanged(current: Map<string, string> = new Map()): boolean {
    return [...this.#fingerprints].some(([path, stamp]) => {
      if (!current.has(path)) current.set(path, fingerprintOf(path));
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
  if (recordings.size === 0) return;
  const stamp = fileFingerprint(path);
  const isIntact = text === undefined ? stamp === "" : readFileSync(path).equals(Buffer.from(text));
  for (const recording of recordings) {
    recording.set(resolve(path), isIntact ? stamp : UNSTEADY);
    // Writing may have made the folder.
    if (text !== undefined) recording.set(resolve(path, ".."), FOLDER);
  }
}

/** Records as an input which of a folder's entries begin with `start`. */
export function noteListing(folder: string, start: string): void {
  note(resolve(folder, start + LISTING));
}

function note(path: string): void {
  if (recordings.size > 0) add(resolve(path), fingerprintOf(path));
}

function add(path: string, stamp: string): void {
  for (const recording of recordings)
    recording.set(path, (recording.get(path) ?? stamp) === stamp ? stamp : UNSTEADY);
}

/** Reads each file again only after it has changed, and records it as an input each time. */
export class FileMemo<T> {
  readonly #known = new Map<string, { readonly stamp: string; readonly value: T }>();
  readonly #read: (path: string) => T;

  constructor(read: (path: string) => T) {
    this.#read = read;
  }

  of(path: string): T {
    // Only a watcher asks again.
    if (recordings.size === 0) return this.#read(path);
    const stamp = fileFingerprint(path);
    add(resolve(path), stamp);
    const known = this.#known.get(path);
    if (known?.stamp === stamp) return known.value;
    const value = this.#read(path);
    this.#known.set(path, { stamp, value });
    return value;
  }
}
