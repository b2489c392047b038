/** What the commands of the interactive device share. */
import type { Home } from "../../hosts/device/index.ts";
import type { Duration } from "../../dsl/model/duration.ts";
import { secondsOf } from "../../dsl/model/duration.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { Asking } from "../../protocols/index.ts";

export interface AskOptions extends Asking {
  /** Whether a device that closes without an answer asks again when it reopens. */
  readonly isRepeated?: boolean;
}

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
  readonly words: readonly string[];
  /** Everything after the command's name, as typed. */
  readonly text: string;
  /** Fired by `cancel`. */
  readonly signal: AbortSignal;
}

interface Command {
  /** `<required> [optional]` */
  readonly usage: string;
  readonly summary: string;
  /** The methods of `Home` that errors advise, if the command has another name. */
  readonly methods?: readonly string[];
  readonly run: (input: CommandInput) => Promise<void> | void;
}

export type Commands = Readonly<Record<string, Command>>;

export function requireKey({ constitution }: Home, keyset: string): void {
  if (constitution.keys.some((key) => key.keyset === keyset)) return;
  throw new ProtocolError({
    code: "InvalidState",
    what: `the account has no ${keyset} key yet`,
    todo: `Type share <threshold> ${keyset} to make it`,
  });
}

/** A duration as typed, such as `10m`. A number alone means seconds. */
export function durationIn(name: string, word: string): Duration {
  const seconds = secondsOf(word.replace(/^\d+$/, "$&s")) ?? 0;
  if (Number.isSafeInteger(seconds) && seconds > 0) return `${BigInt(seconds)}s`;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${name} cannot be ${JSON.stringify(word)}`,
    todo: "Type a duration such as 90s, 10m, 12h or 2d",
  });
}

export function toText(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("base64url");
}

/** Ignores the label that the code was printed with, and the quotes and spaces that pasting adds. */
export function fromText(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text.replaceAll(/^.*:(?=.*\w)|[^\w-]/g, ""), "base64url"));
}
