/**
 * The `aura device` commands for recovery kits. A kit's words are printed once, and read only from
 * the keyboard, since a shell keeps its arguments in a history and shows them to other users.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { recoverAccount } from "../../hosts/device/index.ts";
import type { HomeFolder, KitWords } from "../../hosts/device/index.ts";
import type { TimeSource } from "../../runtime/index.ts";
import type { Keyboard } from "../terminal/keyboard.ts";
import type { CommandContext, Commands } from "./command.ts";
import { parseDurationWithUnit } from "./command.ts";
import { AFTER_THEFT, durationInWords } from "./recovery.ts";
import { cooldownOfKit } from "../../runtime/account/kit.ts";

const WORDS = 24;
const COLUMNS = 4;

export function kitCommands({ home, print }: CommandContext): Commands {
  return {
    "make-kit": {
      methods: ["makeRecoveryKit"],
      usage: "[cooldown]",
      summary:
        "show 24 words that bring the account back; with a cooldown such as 2d, the devices can veto their use",
      run: async ({ text, signal }) => {
        const cooldown = text.trim() === "" ? "0s" : parseDurationWithUnit("cooldown", text.trim());
        const { id, words, relay } = await home.makeRecoveryKit({ cooldown, signal });
        print(`Write down the words of ${id} and the relay's URL. They are shown only once.`);
        for (const line of numberedRows(words)) print(line);
        print(`Relay URL: ${relay}`);
        print(
          cooldown === "0s"
            ? "This kit has no cooldown, so no device can veto its use."
            : `The devices can veto its use for ${durationInWords(cooldownOfKit(id))}.`,
        );
        print(
          "Whoever has both can read every key and document. Type check-kit to test your copy.",
        );
        if (!(await home.status()).kits.some((kit) => kit.id === id && kit.recoverable))
          print("The words do not recover everything yet. Type status to see what they wait for.");
      },
    },
    "check-kit": {
      methods: ["checkKit"],
      usage: "",
      summary: "ask for a kit's words, and test that they would recover everything",
      readMore: readWords,
      run: async ({ text, signal }) =>
        print(
          (await home.checkKit(text, { signal }))
            ? "These words would recover everything."
            : "These words would not recover everything now. Type status: it lists the kits that are not revoked, and what they wait for.",
        ),
    },
    "revoke-kit": {
      methods: ["revokeKit"],
      usage: "<kit> [abandonKeys]",
      summary: "revoke a recovery kit, by the id that status shows",
      run: async ({ words: [id = "", flag], signal }) => {
        await home.revokeKit(id, { signal, abandonKeys: flag === "abandonKeys" });
        print(`${id} is revoked. If its words were stolen, ${AFTER_THEFT}.`);
      },
    },
  };
}

/** Asks for a kit's words, and sets up a new device from them. */
export async function recoverFromKit(
  home: HomeFolder & { readonly time?: TimeSource },
  name: string,
  { relay, lost }: Omit<KitWords, "words">,
  keyboard: Keyboard,
  print: (line: string) => void,
): Promise<void> {
  if (lost === undefined)
    print(
      "This removes all other devices. To keep some, press Ctrl+C and pass --lost or --keep-all.",
    );
  const words = await readWords(keyboard, "");
  await recoverAccount(home, name, { relay, words, lost }, home.time);
}

/**
 * Reads a kit's words up to an empty line, so that none is left over to be taken for a command.
 * Pasted text can have empty lines between its rows, so it takes two to end with too few words.
 * @param start the words that were typed on the command's own line
 */
function readWords(keyboard: Keyboard, start: string): Promise<string> {
  return keyboard.withoutEcho(
    `Enter the kit's ${WORDS} words, on one line or several, and then an empty line. They are not shown.`,
    async (next, print) => {
      let text = start;
      for (let wasEmpty = false; ;) {
        const line = await next();
        if (line === undefined && text.trim() === "") throw noWordsError();
        if (line === undefined) return text;
        const isEmpty = line.trim() === "";
        text += `\n${line}`;
        const count = text.match(/\p{L}+/gu)?.length ?? 0;
        if (isEmpty && (wasEmpty || count >= WORDS)) return text;
        if (isEmpty) print(`${count} of ${WORDS} words so far. Another empty line ends the input.`);
        wasEmpty = isEmpty;
      }
    },
  );
}

function noWordsError(): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    what: "the input ended before the kit's words were entered",
    todo: "Run this in a terminal, or send the words to its standard input",
  });
}

function numberedRows(words: readonly string[]): readonly string[] {
  const cells = words.map((word, at) => `${String(at + 1).padStart(4)}. ${word.padEnd(8)}`);
  return Array.from({ length: WORDS / COLUMNS }, (_, row) =>
    cells
      .slice(row * COLUMNS, (row + 1) * COLUMNS)
      .join("")
      .trimEnd(),
  );
}
