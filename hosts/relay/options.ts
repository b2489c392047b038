/** The options of `startRelay`. */
import type { Duration } from "../../dsl/model/duration.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { epochsOf } from "../../runtime/time/durations.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { warnOfRetention } from "../database/retention-unit.ts";

/** Options of `startRelay`. @tier everyday */
export interface RelayServerOptions {
  /** The address to listen on. Defaults to 127.0.0.1. */
  readonly host?: string | undefined;
  /** The port to listen on. Defaults to 4711. Port 0 picks a free one. */
  readonly port?: number | undefined;
  /**
   * The folder for the SQLite database and the default token. Defaults to `.aura/relay`. With
   * `database`, it is only read.
   */
  readonly folder?: string | undefined;
  /**
   * A `postgres://` URL, to use instead of SQLite. Any number of relay processes can share the
   * database.
   */
  readonly database?: string | undefined;
  /** The certificate chain and private key, as PEM. The relay then serves `wss://`. */
  readonly tls?:
    | { readonly cert: string | Uint8Array; readonly key: string | Uint8Array }
    | undefined;
  /** How long a mailbox message is stored: a duration, or a number of seconds. Defaults to `"30d"`; `Infinity` keeps everything. */
  readonly retention?: number | Duration | undefined;
  /** @deprecated Use `retention`. */
  readonly retentionSeconds?: number | Duration | undefined;
  /** The most connections for each issued credential, in each process. Defaults to 256. */
  readonly maxConnections?: number | undefined;
  /** Receives database failures, during which the relay keeps running. Defaults to a process warning. */
  readonly onError?: ((error: Error) => void) | undefined;
  /** A clock whose epochs are seconds. Defaults to the wall clock. */
  readonly time?: TimeSource | undefined;
}

/** Returns the retention option in epochs of the relay's clock. */
export function retentionOf(
  { retention, retentionSeconds }: RelayServerOptions,
  time: TimeSource,
): number {
  const [current, deprecated] = Object.entries({ retention, retentionSeconds }).map(
    ([option, value]) =>
      value === undefined || value === Infinity ? value : epochsOf(option, value, time),
  );
  warnOfRetention(retention, "the relay deletes a mailbox message");
  if (current === undefined || deprecated === undefined || current === deprecated)
    return current ?? deprecated ?? 30 * 86_400;
  throw new ProtocolError({
    code: "InvalidInput",
    what: "retention and retentionSeconds differ",
    todo: "Pass only retention; retentionSeconds is its deprecated name",
  });
}
