/** Reads the JSON of `--params` and `--inputs`. Errors quote no value, since it may be secret. */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { requireText } from "../../codegen/files/text-file.ts";
import { printable } from "../../runtime/event/show.ts";
import { FLATTEN } from "../../runtime/value/plain.ts";
import { invalid } from "../run/seats.ts";

/** Matches a string or a number in valid JSON. A string followed by a colon is a key. */
const TOKEN = /(?<string>"[^"\\]*(?:\\.[^"\\]*)*")(?<colon>\s*:)?|(?<number>\d[\d.eE+-]*)/g;

/**
 * Parses the JSON value of a flag.
 * @param given JSON text, or `@file`
 * @throws ProtocolError `InvalidInput` for malformed JSON, and for a number that would lose digits
 */
export function readJson(flag: string, given: string | undefined, cwd: string): unknown {
  if (given === undefined) return undefined;
  const file = given.startsWith("@") ? given.slice(1) : undefined;
  if (file !== undefined && /^\s*[[{"]/.test(file) && !existsSync(resolve(cwd, file)))
    throw invalid(`${flag} has JSON after its @`, "Leave out the @, which introduces a file");
  const text = file === undefined ? given : requireText(file, cwd);
  const source = file === undefined ? flag : `${flag} ${given}`;
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw invalid(
      `${source} is not valid JSON`,
      file === undefined
        ? `Quote it for the shell, as in ${flag} '{"item":"tea"}', or pass @file`
        : `Write one JSON value in the file, as in {"item":"tea"}`,
    );
  }
  requireExactNumbers(text, source);
  if (flag === "--params" && !survivesCopy(value))
    throw invalid(`${source} is nested too deeply`, FLATTEN);
  return value;
}

/**
 * Checks that params are shallow enough to be copied and compared between terminals and workers
 * without a stack overflow.
 */
function survivesCopy(value: unknown): boolean {
  try {
    isDeepStrictEqual(value, JSON.parse(JSON.stringify(value)));
    return true;
  } catch {
    return false;
  }
}

function requireExactNumbers(json: string, source: string): void {
  let place = "";
  for (const { groups: { string, colon, number } = {} } of json.matchAll(TOKEN)) {
    if (colon !== undefined) place = ` after ${printable(string ?? "")}`;
    if (number === undefined || isExact(number)) continue;
    throw invalid(
      `${source}: the number${place} would lose digits as a JavaScript number`,
      "Write it as a string, in double quotes, and read it with BigInt(), z.coerce.bigint() or a decimal library. A JSON number can have 15 digits in all",
    );
  }
}

/** Checks that an unsigned JSON number converts to a double and back without losing digits. */
function isExact(literal: string): boolean {
  const value = Number(literal);
  if (!Number.isFinite(value)) return false;
  const digits = significantDigits(literal);
  const isShortest = digits === significantDigits(String(value));
  // An integer must survive both printing and a conversion to bigint.
  if (/^\d+(?:\.0+)?$/.test(literal))
    return isShortest && digits === significantDigits(String(BigInt(value)));
  // Also accept the double's longer decimal expansions, because other languages print 0.1 as
  // 0.10000000000000001.
  const precision = Math.min(Math.max(digits.length, 1), 100);
  return isShortest || digits === significantDigits(value.toPrecision(precision));
}

function significantDigits(literal: string): string {
  return literal.replaceAll(/e.*|\./gi, "").replaceAll(/^0+|0+$/g, "");
}
