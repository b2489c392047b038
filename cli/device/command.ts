/** What the commands of the interactive device share. */
import type { Home } from "../../agent/index.ts";
import { ProtocolError } from "../../dsl/errors.ts";

export interface CommandContext {
  readonly home: Home;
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

export function toText(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("base64url");
}

/** Ignores the quotes and spaces that pasting adds. */
export function fromText(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text.replaceAll(/[^\w-]/g, ""), "base64url"));
}
