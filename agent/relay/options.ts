/** The options of `startRelay`. */
import { ProtocolError } from "../../dsl/errors.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";

export interface RelayServerOptions {
  /** Defaults to 127.0.0.1. */
  readonly host?: string | undefined;
  /** Defaults to 4711. Port 0 picks a free one. */
  readonly port?: number | undefined;
  /** Holds the SQLite database and the default token. Defaults to `.aura/relay`. With `database` it is only read. */
  readonly folder?: string | undefined;
  /** A `postgres://` URL. Any number of relay processes can share the database. */
  readonly database?: string | undefined;
  /** The certificate chain and private key, as PEM. The relay then serves `wss://`. */
  readonly tls?:
    | { readonly cert: string | Uint8Array; readonly key: string | Uint8Array }
    | undefined;
  /** How long a mailbox message is stored. Defaults to 30 days; `Infinity` keeps everything. */
  readonly retentionSeconds?: number | undefined;
  /** Connections per issued credential and process. Defaults to 256. */
  readonly maxConnections?: number | undefined;
  /** Receives database failures, during which the relay keeps running. Defaults to a process warning. */
  readonly onError?: ((error: Error) => void) | undefined;
  /** A clock whose epochs are seconds. Defaults to the wall clock. */
  readonly time?: TimeSource | undefined;
}

export function requirePositive(option: string, value: number): void {
  if (value === Infinity || (Number.isSafeInteger(value) && value > 0)) return;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${option} cannot be ${value}`,
    todo: "Pass a positive whole number, or Infinity for no limit",
  });
}
