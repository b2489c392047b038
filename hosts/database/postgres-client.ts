/**
 * A `pg` client that ignores the driver's global configuration, which the application may have
 * changed. Only the defaults for where and how to connect still apply.
 */
import { Client, types } from "pg";
import type { ClientConfig, CustomTypesConfig } from "pg";
import { soon } from "../../runtime/time/wall-clock.ts";
import { urlError } from "./postgres-errors.ts";

/** Result parsers by type id. All other types stay text, so a query must return a list as JSON. */
const PARSERS = new Map<number, (text: string) => unknown>([
  [types.builtins.BOOL, (text) => text === "t"],
  [types.builtins.BYTEA, (text) => Buffer.from(text.slice("\\x".length), "hex")],
  [types.builtins.INT4, Number],
  [types.builtins.FLOAT8, Number],
  [types.builtins.JSON, (text): unknown => JSON.parse(text)],
]);
const TYPES: CustomTypesConfig = { getTypeParser: (id: number) => PARSERS.get(id) ?? String };
const TIMEOUTS = [
  "query_timeout",
  "statement_timeout",
  "lock_timeout",
  "idle_in_transaction_session_timeout",
];

/**
 * A client whose constructor never throws. With an invalid configuration, `connect` fails instead.
 */
export class IsolatedClient extends Client {
  // These internal fields are overwritten directly, because no option disables binary results or
  // timeouts that `pg.defaults` has enabled.
  declare binary: boolean;
  declare readonly connectionParameters: Record<string, unknown>;

  constructor(config: ClientConfig = {}) {
    const failure = constructionError(config);
    super(failure === undefined ? { ...config, types: TYPES } : {});
    this.binary = false;
    for (const name of TIMEOUTS) this.connectionParameters[name] = false;
    if (failure !== undefined)
      Object.assign(this, {
        connect: (fail: (error: Error) => void) => soon(() => fail(failure)),
      });
  }
}

/**
 * Returns the error that constructing a client would throw, for example for a missing TLS file. It
 * must be caught early, because a pool creates clients in callbacks where a throw would end the
 * process.
 */
function constructionError({ connectionString = "" }: ClientConfig): Error | undefined {
  try {
    return void new Client(connectionString);
  } catch (error) {
    return urlError(connectionString, error);
  }
}
