/** Types and helpers shared by the commands of the interactive `aura device` console. */
import type { Home } from "../../hosts/device/index.ts";
import type { Duration } from "../../dsl/model/duration.ts";
import { secondsOf } from "../../dsl/model/duration.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { Asking } from "../../protocols/index.ts";
import type { Keyboard } from "../terminal/keyboard.ts";

export interface AskOptions extends Asking {
  /**
   * True if a device that closes before the user answers will ask the question again when it
   * reopens.
   */
  readonly isRepeated?: boolean;
}

/** Puts a yes/no question to the user, and resolves with true for yes. */
export type Ask = (question: string, options: AskOptions) => Promise<boolean>;

export interface CommandContext {
  readonly home: Home;
  readonly cwd: string;
  /** The recovery cooldown, in seconds. */
  readonly cooldown: number;
  readonly ask: Ask;
  readonly print: (line: string) => void;
  readonly warn: (line: string) => void;
}

interface CommandInput {
  /** The command's arguments, split at whitespace. */
  readonly words: readonly string[];
  /** Everything after the command's name, as typed. */
  readonly text: string;
  /** Aborted when the user types `cancel`. */
  readonly signal: AbortSignal;
}

interface Command {
  /** The command's arguments, in the form `<required> [optional]`. */
  readonly usage: string;
  readonly summary: string;
  /**
   * The `Home` methods that this command stands for. Library errors name those methods, so typing
   * one prints this command's usage.
   */
  readonly methods?: readonly string[];
  /** Reads further lines, before the console takes any as a command. The result becomes `text`. */
  readonly readMore?: (keyboard: Keyboard, text: string) => Promise<string>;
  readonly run: (input: CommandInput) => Promise<void> | void;
}

export type Commands = Readonly<Record<string, Command>>;

/** Throws unless the account has the threshold key named `keyset`, such as `dkd` or `sig`. */
export function requireKey({ constitution }: Home, keyset: string): void {
  if (constitution.keys.some((key) => key.keyset === keyset)) return;
  throw new ProtocolError({
    code: "InvalidState",
    what: `the account has no ${keyset} key yet`,
    todo: `Type share <threshold> ${keyset} to make it`,
  });
}

/** Parses a typed duration such as `10m`. A bare number means seconds. */
export function parseDuration(name: string, word: string): Duration {
  return parseDurationWithUnit(name, word.replace(/^0*[1-9]\d*$/, "$&s"));
}

export function parseDurationWithUnit(name: string, word: string): Duration {
  const seconds = secondsOf(word) ?? 0;
  if (Number.isSafeInteger(seconds) && seconds > 0) return `${BigInt(seconds)}s`;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${name} cannot be ${JSON.stringify(word)}`,
    todo: "Type a duration such as 90s, 10m, 12h or 2d",
  });
}

export function toBase64Url(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("base64url");
}

/**
 * Decodes a pasted base64url code, ignoring the label that it was printed with and any quotes or
 * spaces.
 */
export function fromPastedCode(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text.replaceAll(/^.*:(?=.*\w)|[^\w-]/g, ""), "base64url"));
}
