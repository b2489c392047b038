/** The settings and helpers that all sessions of one service share. */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import type { StorageChoice } from "../../wire/storage-choice.ts";
import type { Origins } from "./origins.ts";
import type { Reporter } from "./reporter.ts";
import type { ServeLimits, Settings } from "./serve-options.ts";

export const DEFAULT_RETENTION_SECONDS: number = 30 * 86_400;

export interface ServiceContext {
  readonly settings: Settings;
  /** The served protocol, including its earlier versions. */
  readonly served: AnyProtocol;
  /** The roles that the server plays. */
  readonly roles: readonly string[];
  readonly time: TimeSource;
  readonly reporter: Reporter;
  /** The option `store` as it was passed, to check the result of an `actions` function against. */
  readonly storage: StorageChoice;
  /** Decides which web origins may connect. */
  readonly origins: Origins;
  /** Set if the server's actions allow no new session of the current version. Stored ones finish. */
  readonly undeclaredUndo: ProtocolError | undefined;
  readonly limits: Required<ServeLimits>;
  /**
   * The service's durations. `handshake`, `close` and `room` are the options `handshakeTimeout`,
   * `closeTimeout` and `roomTimeout`, and `lease` and `retention` the options of those names.
   * `cache` is how long an idle session stays in memory.
   */
  readonly seconds: Readonly<
    Record<"handshake" | "close" | "lease" | "retention" | "room" | "cache", number>
  >;
  /** Returns true if a session of this version may have a side effect on the server. */
  readonly hasEffects: (version: AnyProtocol) => boolean;
  /** Returns the role's steps that may prompt a person, because their action may be `ask`. */
  readonly askedOf: (version: AnyProtocol, role: string) => readonly string[];
  /**
   * The time since which this process has been able to take answers: its start, or the last failure
   * of its store.
   */
  readonly availability: { since: number };
  /** Returns a strictly increasing time in microseconds, for ordering sessions and prompts. */
  readonly nextOrder: () => number;
}
