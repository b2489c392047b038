/** What the writer does to a document. Both sides of the comparison run the same code. */
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { ImmutableString, splice } from "@automerge/automerge-repo";
import { Chance } from "../../../runtime/simulator/world/chance.ts";

export interface Note {
  text: string;
  files: (Uint8Array | ImmutableString)[];
}

type Edit = (note: Note) => void;

export interface Workload {
  /** Called before the measurement starts. */
  readonly edits: () => readonly Edit[];
  /** The writer pauses after this many edits, so that the `Repo` sends them in one message. */
  readonly perMessage: number;
  /** The reader connects only once the server has everything. Otherwise it has the document open from the start. */
  readonly isReadLater?: true;
}

const MB = 1e6;

/** A `Repo` sends a document's changes at most every 100 ms. */
export const pause = (): Promise<void> => sleep(120);

/** Words from a skewed vocabulary, which deflate to about a third, as prose does. */
function prose(length: number): string {
  const chance = new Chance(1, "prose");
  const letter = (): string => String.fromCodePoint(97 + Math.floor(26 * chance.draw() ** 2));
  const word = (): string => Array.from({ length: chance.between(2, 9) }, letter).join("");
  const words = Array.from({ length: 2000 }, word);
  const next = (): string => words[Math.floor(words.length ** chance.draw()) - 1] ?? "";
  let text = "";
  while (text.length < length) text += `${next()} `;
  return text.slice(0, length);
}

function keystrokes(count: number): readonly Edit[] {
  return prose(count)
    .split("")
    .map((key, at) => (note) => splice(note, ["text"], at, 0, key));
}

function attaching(file: Note["files"][number]): Edit {
  return (note) => void note.files.push(file);
}

const typing = { edits: () => keystrokes(10_000) };
const random = { edits: () => [attaching(randomBytes(10 * MB))], perMessage: 1 };
const text = { edits: () => [attaching(new ImmutableString(prose(10 * MB)))], perMessage: 1 };

export const workloads: Readonly<Record<string, Workload>> = {
  "10,000 edits in one burst": { ...typing, perMessage: 10_000 },
  "10,000 edits in 200 messages": { ...typing, perMessage: 50 },
  "10,000 edits, read later": { ...typing, perMessage: 500, isReadLater: true },
  "200 edits in 200 messages": { edits: () => keystrokes(200), perMessage: 1 },
  "10 MB of random bytes": random,
  "10 MB of random bytes, read later": { ...random, isReadLater: true },
  "10 MB of random bytes in 100 edits": {
    edits: () => Array.from({ length: 100 }, () => attaching(randomBytes(MB / 10))),
    perMessage: 1,
  },
  "10 MB of text": text,
  "10 MB of text, read later": { ...text, isReadLater: true },
};

export interface Collection {
  readonly count: number;
  readonly hasStorage: boolean;
}

export const collections: Readonly<Record<string, Collection>> = {
  "300 documents": { count: 300, hasStorage: false },
  "3,000 documents": { count: 3000, hasStorage: false },
  "3,000 documents with storage": { count: 3000, hasStorage: true },
};
