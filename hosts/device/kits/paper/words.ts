/** Converts between a recovery kit's seed and its 24 words of BIP-39. No error quotes a word. */
import { entropyToMnemonic, mnemonicToEntropy, validateMnemonic } from "@scure/bip39";
import { wordlist } from "@scure/bip39/wordlists/english.js";
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import type { ProtocolErrorReason } from "../../../../dsl/errors/errors.ts";

export const SEED_BYTES = 32;
const WORDS = 24;
/** No two words of the list have the same first four letters. */
const PREFIX_LETTERS = 4;
const MAX_CHARACTERS = 4096;
/** Matches a word and the number before it, if any. A digit between letters is a typing error. */
const ENTRY = /(?:(\d+)[^\p{L}\d]*)?(\p{L}[\p{L}\p{M}]*(?:\d+\p{L}+)*)/gu;

export function wordsOf(seed: Uint8Array): readonly string[] {
  return entropyToMnemonic(seed, wordlist).split(" ");
}

/**
 * Reads the words as a person has typed them: in any case, with numbers and punctuation, or cut
 * off after four letters.
 * @throws ProtocolError `InvalidInput`
 */
export function seedOf(typed: string | readonly string[]): Uint8Array {
  const entries = entriesOf(typed);
  const words = entries.map(completed);
  const wrong = words.flatMap((word, at) => (word === undefined ? at + 1 : []));
  if (wrong.length > 0 && entries.length <= 2 * WORDS)
    throw invalid(
      wrong.length === 1
        ? `word ${wrong.join()} is not one that a recovery kit can have`
        : `words ${wrong.join(", ")} are not ones that a recovery kit can have`,
      "Check the spelling. The first four letters of a word are enough",
      "UnknownWord",
    );
  if (entries.length !== WORDS)
    throw invalid(
      `a recovery kit has ${WORDS} words, not ${entries.length}`,
      "Enter all of them",
      "WrongWordCount",
    );
  const mnemonic = words.join(" ");
  if (validateMnemonic(mnemonic, wordlist)) return mnemonicToEntropy(mnemonic, wordlist);
  throw invalid(
    "the words' checksum is wrong: one is mistaken for a similar word, or they are out of order",
    "Compare each word and its number with the paper",
    "WrongChecksum",
  );
}

/** Splits the input into words. If they are numbered from 1 without a gap, as in columns, it sorts them. */
function entriesOf(typed: unknown): readonly string[] {
  const items: readonly unknown[] = Array.isArray(typed) ? typed : [typed];
  let length = -1;
  for (const item of items) {
    if (typeof item !== "string")
      throw invalid("the words are neither a text nor a list of texts", "Pass them as `words`");
    if ((length += item.length + 1) > MAX_CHARACTERS)
      throw invalid(
        `the text has over ${MAX_CHARACTERS} characters`,
        "Enter only the words",
        "WrongWordCount",
      );
  }
  const cleaned = items
    .join("\n")
    .normalize("NFKC")
    .toLowerCase()
    .replaceAll(/\p{Cf}/gu, "");
  const entries = [...cleaned.matchAll(ENTRY)].map(([, number, word = ""]) => ({
    number: Number(number),
    word,
  }));
  const sorted = entries.toSorted((a, b) => a.number - b.number);
  const isNumbered = sorted.every(({ number }, at) => number === at + 1);
  return (isNumbered ? sorted : entries).map(({ word }) => word);
}

function completed(entry: string): string | undefined {
  return wordlist.find((word) =>
    entry.length < PREFIX_LETTERS ? word === entry : word.startsWith(entry),
  );
}

function invalid(what: string, todo: string, reason?: ProtocolErrorReason): ProtocolError {
  return new ProtocolError({ code: "InvalidInput", reason, what, todo });
}
