/** What a host must offer to have stories played on it. */
import type { Application } from "../application.ts";
import type { Deal } from "../compile.ts";
import type { Defect, Story } from "../story.ts";

/** Whose records decide whether a session's effects are kept. */
export type Rule = "peers" | "server";

/** By default the final confirmation lasts as long as a step, so it would end in a race with the next step's timeout. */
export const CONFIRM_WITHIN = "33s";

export interface Host {
  readonly name: string;
  readonly rule: Rule;
  /** Seconds after which it gives up on an absent device. From then on, it may differ from the other hosts. */
  readonly maxAbsence?: number;
  /** It plays this version of each story, and is compared with hosts that play the same. */
  readonly retell?: (story: Story) => Story;
  /** Starts the story's session on all its devices. */
  readonly start: (protocol: Deal, app: Application) => Promise<Stage>;
}

/** One session on one host. Its time passes only inside these calls. */
export interface Stage {
  /** Seconds since the start. */
  now(): number;
  /** Does all that is due. Then time passes until the condition holds, for at most so many seconds. */
  pass(seconds: number, until: () => boolean): Promise<unknown>;
  /** Whether the device exists here, and keeps the session across a stop. */
  canStop(device: string): boolean;
  /** As a crash, or closing a page. */
  stop(device: string): Promise<void>;
  resume(device: string): Promise<void>;
  /** Starts a stopped device with a defect, until the next `stop`. A fleet has no deployments. */
  misdeploy?(device: string, defect: Defect): Promise<void>;
  cancel(device: string): void;
  close(): Promise<void>;
}
