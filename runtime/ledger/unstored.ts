/** The error of a ledger whose store has failed. */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { fileFault, remedyOf } from "../../dsl/errors/file-error.ts";

export function notStoredError(cause: unknown): ProtocolError {
  if (cause instanceof ProtocolError && cause.code === "Storage") return cause;
  const fault = fileFault(cause);
  return new ProtocolError({
    code: "Storage",
    what: `the event could not be stored (${fault.what})`,
    todo: `${remedyOf(fault)}, and append the event again`,
    cause,
  });
}
