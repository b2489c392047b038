import { ProtocolError } from "aura-choreography";
import type { ProtocolErrorReason } from "aura-choreography";
import { Store } from "./store.ts";

/** The latest background error, such as a full disk, which no button's handler displays. */
export const problem = new Store<unknown>(undefined);

export function report(error: unknown): void {
  console.error(error);
  problem.set(error);
}

/** What the user can do about a mistake in a form. */
const ADVICE: Partial<Record<ProtocolErrorReason, string>> = {
  WrongWordCount: "Enter all 24 words, and nothing else.",
  NameTaken: "Each device needs a name that this account has never used.",
  UnknownDevice: "Check the names of the lost devices, or leave that field empty.",
  WrongToken: "Check the whole relay address, including the part after the last slash.",
};

/** A `ProtocolError`'s `what` is for the user. Its `todo` is for the developer, who finds it in the console. */
export function describe(error: unknown): string {
  if (!(error instanceof ProtocolError))
    return error instanceof Error ? error.message : String(error);
  const what = `${error.what.replace(/^./, (c) => c.toUpperCase())}.`;
  const advice = error.reason && ADVICE[error.reason];
  return advice === undefined ? what : `${what} ${advice}`;
}
