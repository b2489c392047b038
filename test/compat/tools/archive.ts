/** A folder as one compressed file. All keys in the fixtures are test keys. */
import { mkdirSync, readFileSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { brotliCompressSync, brotliDecompressSync } from "node:zlib";

/** The contents of `expected.json` in fixtures of format 1 and later. */
export interface Expected {
  readonly epoch: number;
  readonly passphrase: string;
  readonly relayPath: string;
  readonly ledgers: Readonly<
    Record<string, { readonly events: number; readonly stateHash: string }>
  >;
  readonly request: { readonly application: string; readonly context: string };
  readonly derivedKey: string;
  readonly signingKey: string;
  /** Hash of an event that the phone can get only from the relay's folder. */
  readonly mailed: string;
}

/** Lock files and a relay's reserve, which belong to a running process. */
const TRANSIENT = /(?:^|\/)lock\b(?!.*\.ts$)|\.reserve$/;

/** The hex contents of each file by its path, without the transient files. */
export function contentsOf(folder: string): Record<string, string> {
  const paths = readdirSync(folder, { recursive: true, encoding: "utf8" })
    .map((path) => path.replaceAll("\\", "/"))
    .filter((path) => statSync(join(folder, path)).isFile() && !TRANSIENT.test(path));
  return Object.fromEntries(
    paths.toSorted().map((path) => [path, readFileSync(join(folder, path), "hex")]),
  );
}

export function pack(folder: string, archive: string): void {
  writeFileSync(archive, brotliCompressSync(JSON.stringify(contentsOf(folder))));
}

export function unpack(archive: URL, folder: string): void {
  const files: Record<string, string> = JSON.parse(
    brotliDecompressSync(readFileSync(archive)).toString(),
  );
  for (const [path, hex] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), hex, "hex");
  }
}
