/** Builds and parses the file names in a ledger folder. */

import { TEMPORARY } from "../../platform/files.ts";
import { FORMAT_FILE } from "./folder-format.ts";

export const STATE_FILE = "state";

export const CHECKPOINT_FILE = "checkpoint";

export type FileKind = "state" | "events" | "document" | "passed over" | "stray";

/**
 * Classifies a file by its name. `passed over` covers the files that are read elsewhere or never,
 * such as those set aside as corrupt.
 */
export function kindOf(file: string): FileKind {
  if (file === STATE_FILE) return "state";
  if (/^events-\d{1,15}-\d{1,15}$/.test(file)) return "events";
  if (sessionOf(file) !== undefined) return "document";
  const known =
    file === CHECKPOINT_FILE ||
    segmentOf(file) !== undefined ||
    file === FORMAT_FILE ||
    file === "lock" ||
    file === "lock.db" ||
    file.endsWith(TEMPORARY) ||
    /\.corrupt-\d+$/.test(file);
  return known ? "passed over" : "stray";
}

/**
 * Returns the name of log file number `part` of one incarnation, which is one opening of the
 * ledger.
 */
export function eventsFile(incarnation: number, part: number): string {
  return `events-${incarnation}-${part}`;
}

/** Returns the incarnation in a log file's name. */
export function incarnationOf(file: string): number {
  return Number(/^events-(\d+)-/.exec(file)?.[1] ?? 0);
}

/** The file with a copy of a session's events, for any program that reads Automerge's format. */
export function documentFile(session: string): string {
  return `${session}.automerge`;
}

/** Returns the session id in the name of an Automerge document file. */
export function sessionOf(file: string): string | undefined {
  return /^([0-9a-f]{1,64})\.automerge$/.exec(file)?.[1];
}

export function segmentFile(id: number): string {
  return `archive-${id}`;
}

/** The id in the name of an archive segment. */
export function segmentOf(file: string): number | undefined {
  const id = /^archive-([1-9]\d{0,8})$/.exec(file)?.[1];
  return id === undefined ? undefined : Number(id);
}

/** Returns an unused name under which to set aside a corrupt file. */
export function asideName(file: string, taken: readonly string[]): string {
  let number = 1;
  while (taken.includes(`${file}.corrupt-${number}`)) number += 1;
  return `${file}.corrupt-${number}`;
}
