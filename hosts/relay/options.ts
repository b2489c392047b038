/** The options of `startRelay`. */
import type { Duration } from "../../dsl/model/duration.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { epochsOfDuration } from "../../runtime/time/durations.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";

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
  /** How long a mailbox message is stored. Defaults to `"30d"`. */
  readonly retention?: Duration | "unlimited" | undefined;
  /** The most connections for each issued credential, in each process. Defaults to 256. */
  readonly maxConnections?: number | undefined;
  /** Receives database failures, during which the relay keeps running. Defaults to a process warning. */
  readonly onError?: ((error: Error) => void) | undefined;
  /** A clock whose epochs are seconds. Defaults to the wall clock. */
  readonly time?: TimeSource | undefined;
}

const OPTIONS: Readonly<Record<keyof RelayServerOptions, true>> = {
  host: true,
  port: true,
  folder: true,
  database: true,
  tls: true,
  retention: true,
  maxConnections: true,
  onError: true,
  time: true,
};

/** A misnamed `retention` or `database` would otherwise lose messages without a word. */
export function refuseUnknown(options: RelayServerOptions): void {
  const unknown = Object.keys(options).find((name) => !Object.hasOwn(OPTIONS, name));
  if (unknown === undefined) return;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${JSON.stringify(unknown)} is not an option of startRelay`,
    todo: `Remove it, or use one of ${Object.keys(OPTIONS).join(", ")}`,
  });
}

/** Returns the retention option in epochs of the relay's clock. */
export function retentionOf({ retention = "30d" }: RelayServerOptions, time: TimeSource): number {
  if (Object.is(retention, Infinity))
    throw new ProtocolError({
      code: "InvalidInput",
      what: "retention cannot be Infinity",
      todo: 'Pass retention: "unlimited"',
    });
  return retention === "unlimited" ? Infinity : epochsOfDuration("retention", retention, time);
}
