import { ProtocolError } from "aura-choreography";
import { Store } from "./store.ts";

/** The latest background error, such as a full disk, which no button's handler displays. */
export const problem = new Store<unknown>(undefined);

export function report(error: unknown): void {
  console.error(error);
  problem.set(error);
}

/** A `ProtocolError`'s `what` is for the user. Its `todo` is for the developer, who finds it in the console. */
export function describe(error: unknown): string {
  if (error instanceof ProtocolError) return `${error.what.replace(/^./, (c) => c.toUpperCase())}.`;
  return error instanceof Error ? error.message : String(error);
}
