/** Reads lines and secrets from a terminal or a pipe. */
import { createInterface } from "node:readline";
import { ReadStream } from "node:tty";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { decodedInput } from "./decoded-input.ts";

const CTRL_C = "\u0003";
const BACKSPACE = "\b";
const CTRL_U = "\u0015";
const DELETE = "\u007F";

export class Keyboard {
  readonly #input: NodeJS.ReadableStream;
  readonly #print: (line: string) => void;
  #lines: AsyncIterator<string> | undefined;

  constructor(input: NodeJS.ReadableStream, print: (line: string) => void) {
    this.#input = input;
    this.#print = print;
  }

  /** Reads the next line, or returns `undefined` at the end of the input. */
  async line(): Promise<string | undefined> {
    this.#lines ??= createInterface({ input: decodedInput(this.#input) })[Symbol.asyncIterator]();
    const next = await this.#lines.next();
    // Each of several concatenated files can begin with a byte order mark.
    return next.done === true ? undefined : next.value.replace(/^\uFEFF/, "");
  }

  /** Prints the prompt, and keeps the terminal from echoing for as long as `read` takes lines. */
  async withoutEcho<Result>(
    prompt: string,
    read: (
      next: () => Promise<string | undefined>,
      print: (line: string) => void,
    ) => Promise<Result>,
  ): Promise<Result> {
    const terminal = this.#input instanceof ReadStream ? this.#input : undefined;
    // Raw mode disables the terminal's Ctrl+C and line editing along with echo, so both are
    // reimplemented here.
    const interrupt = (typed: Buffer): void => {
      if (typed.includes(CTRL_C)) process.kill(process.pid, "SIGINT");
    };
    const next = async (): Promise<string | undefined> => {
      const line = await this.line();
      return terminal === undefined || line === undefined ? line : applyLineEditing(line);
    };
    terminal?.setRawMode(true).on("data", interrupt);
    this.#print(prompt);
    return read(next, this.#print).finally(() =>
      terminal?.setRawMode(false).off("data", interrupt),
    );
  }

  /** Reads a passphrase without echoing it. */
  async secret(prompt: string): Promise<string> {
    const line = await this.withoutEcho(prompt, (next) => next());
    if (line !== undefined) return line;
    throw new ProtocolError({
      code: "InvalidInput",
      what: "the input ended before a passphrase was entered",
      todo: "Run this in a terminal, or set AURA_PASSPHRASE",
    });
  }

  async newPassphrase(): Promise<string> {
    const first = await this.secret("New passphrase:");
    const second = await this.secret("Repeat it:");
    if (first === second && first !== "") return first;
    const what = first === second ? "the passphrase is empty" : "the two passphrases differ";
    throw new ProtocolError({ code: "InvalidInput", what, todo: "Try again. Nothing was changed" });
  }
}

function applyLineEditing(typed: string): string {
  const characters: string[] = [];
  for (const character of typed) {
    if (character === CTRL_U) characters.length = 0;
    else if (character === BACKSPACE || character === DELETE) characters.pop();
    else characters.push(character);
  }
  return characters.join("");
}
