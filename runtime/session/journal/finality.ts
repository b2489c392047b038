/** What a role's effects need to know of commit points. `../undo/commits.ts` implements it. */
import type { Doubt } from "./doubt.ts";

export interface Finality {
  /** Steps wait for a commit point, for a short time only. */
  readonly isBusy: boolean;
  /** Whether a commit point has made the action final. */
  isFinal(key: string): boolean;
  /** For a role that has stopped: the devices that may have sent such a commit point, or may still. */
  missing(key: string): readonly string[];
  /** These steps wait for those devices. It bounds that wait, or tells the application of it. */
  hold(doubt: () => Omit<Doubt, "settle">): void;
  /** Ends that wait without those devices. */
  choose(decision: "keep" | "undo"): void;
  close(): void;
}
