import fc from "fast-check";
import { expect, it } from "vitest";
import { ProtocolError } from "../../../../dsl/index.ts";
import { kitSecrets } from "../../../../hosts/device/kits/paper/secrets.ts";
import { seedOf, wordsOf } from "../../../../hosts/device/kits/paper/words.ts";
import { fromHex, toHex } from "../../../../runtime/crypto/hash.ts";
import { isRecoveryKit, kitId } from "../../../../runtime/account/kit.ts";
import bip39 from "../../../vectors/bip39.json" with { type: "json" };

const SEED = fromHex("066dca1a2bb7e8a1db2832148ce9933eea0f3ac9548d793112d9a95c9407efad");
const WORDS = wordsOf(SEED);

function errorOf(typed: unknown): ProtocolError {
  try {
    Reflect.apply(seedOf, undefined, [typed]);
  } catch (error) {
    if (error instanceof ProtocolError) return error;
  }
  throw new Error("the words were not refused with a ProtocolError");
}

it.each(bip39.vectors)("passes BIP-39's vector $entropy", ({ entropy, mnemonic }) => {
  expect(wordsOf(fromHex(entropy)).join(" ")).toBe(mnemonic);
  expect(toHex(seedOf(mnemonic))).toBe(entropy);
});

it("derives the same keys from printed words in every release", () => {
  const { signing, sealing, address, sessionKey } = kitSecrets(SEED);
  expect([signing.publicKey, sealing, address, sessionKey].map(toHex)).toMatchInlineSnapshot(`
    [
      "13fb3e459b369f6a9f15c9d09fdaff2e9fe9db9feb3522019d9a6608332c4c16",
      "1a9eabefd7c12bb057593b3ad14b1acb8b1820e0df7de3a593ba79bee5d9f52b",
      "a00b51189294b10de6e3e8ea9571606e153eaf87854216f16d2cb8618e230923",
      "346bd97daac36e87a2eda0c7b3b07ad9874df800728eab6b76671a56818216204fe4687d693c37f15e84559960d1700698ce075c62ac14e911901e20b6f9f306",
    ]
  `);
  expect(kitId(signing.publicKey, 172_800)).toMatchInlineSnapshot(`"kit-09ec7a39a446-172800"`);
});

it("recognises a kit only by an id that follows from its key", () => {
  const signingKey = kitSecrets(SEED).signing.publicKey;
  const id = kitId(signingKey, 0);
  expect(isRecoveryKit({ id, kind: "guardian", signingKey })).toBe(true);
  expect(isRecoveryKit({ id, kind: "device", signingKey })).toBe(false);
  expect(isRecoveryKit({ id, kind: "guardian", signingKey: SEED })).toBe(false);
  expect(isRecoveryKit({ id: "kit", kind: "guardian", signingKey })).toBe(false);
});

const styles: Record<string, (words: readonly string[]) => string | readonly string[]> = {
  list: (words) => words,
  "numbered list": (words) => words.map((word, at) => ` ${at + 1}. ${word} `),
  capitals: (words) => words.join(" ").toUpperCase(),
  commas: (words) => `"${words.join(",")}".`,
  "numbered lines": (words) => words.map((word, at) => `${at + 1})\t${word}`).join("\r\n"),
  "numbers without a space": (words) => words.map((word, at) => `${at + 1}${word}`).join(" "),
  "numbers on lines of their own": (words) =>
    words.map((word, at) => `${at + 1}\n${word}\n`).join(""),
  "wrong numbers": (words) => words.map((word) => `1. ${word}`).join("\n"),
  "two columns": (words) =>
    words.slice(0, 12).map((word, at) => `${at + 1}. ${word}   ${at + 13}. ${words[at + 12]}`),
  "four letters": (words) => words.map((word) => word.slice(0, 4)).join("-"),
  "five letters": (words) => words.map((word) => word.slice(0, 5)).join(" "),
  "pasted from a document": (words) =>
    `\uFEFF${words.join("\u00A0").replaceAll("fi", "\uFB01")}\u200B`,
};

it.each(Object.entries(styles))("reads words that are typed as: %s", (_, type) => {
  fc.assert(
    fc.property(fc.uint8Array({ minLength: 32, maxLength: 32 }), (seed) => {
      expect(seedOf(type(wordsOf(seed)))).toEqual(seed);
    }),
    { seed: 1, numRuns: 30 },
  );
});

it.each(["qzxv", "hol3e", "holes", "ho", "höle", "дыра"])(
  "names the position of the wrong word %s, and quotes no word",
  (wrong) => {
    for (const type of [styles.list, styles["numbered lines"], styles["two columns"]]) {
      const error = errorOf(type?.(WORDS.with(6, wrong)));
      expect(error).toMatchObject({ code: "InvalidInput", reason: "UnknownWord" });
      expect(error.what).toBe("word 7 is not one that a recovery kit can have");
      expect(error.cause).toBeUndefined();
    }
  },
);

it("tells apart several wrong words, a wrong count and a wrong checksum", () => {
  expect(errorOf(WORDS.with(0, "xx").with(23, "yy")).what).toMatch(/^words 1, 24 are/);
  expect(errorOf(WORDS.slice(1)).what).toBe("a recovery kit has 24 words, not 23");
  for (const typed of [WORDS.slice(1), [...WORDS, ...WORDS], "zoo ".repeat(2000)])
    expect(errorOf(typed).reason).toBe("WrongWordCount");
  expect(errorOf("").what).toBe("a recovery kit has 24 words, not 0");
  expect(errorOf(WORDS.toReversed()).reason).toBe("WrongChecksum");
});

it.each([undefined, 7, [1, 2], { words: WORDS }, "zoo ".repeat(1_000_000)])(
  "refuses other input (%#)",
  (typed) => expect(errorOf(typed).code).toBe("InvalidInput"),
);
