/** The settings and helpers that all sessions of one service share. */
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import type { Origins } from "./origins.ts";
import type { Reporter } from "./reporter.ts";
import type { ServeLimits, Settings } from "./serve-options.ts";
import type { UnsealedSteps } from "./unsealed-steps.ts";

export interface ServiceContext {
  readonly settings: Settings;
  /** The served protocol, including its earlier versions. */
  readonly served: AnyProtocol;
  readonly roles: readonly string[];
  readonly time: TimeSource;
  readonly reporter: Reporter;
  readonly origins: Origins;
  readonly unsealed: UnsealedSteps;
  readonly limits: Required<ServeLimits>;
  readonly seconds: Readonly<
    Record<"handshake" | "close" | "lease" | "retention" | "room" | "cache", number>
  >;
  /** Returns true if a session of this version may have a side effect on the server. */
  readonly hasEffects: (version: AnyProtocol) => boolean;
  /** Returns the role's steps whose action may be `ask`. */
  readonly askedOf: (version: AnyProtocol, role: string) => readonly string[];
  /** Returns a strictly increasing time in microseconds, for ordering sessions and prompts. */
  readonly nextOrder: () => number;
}
