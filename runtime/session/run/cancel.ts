/** Stops a role when the application cancels it or shuts down. */
import { ProtocolError } from "../../../dsl/errors.ts";
import type { ErrorPlace } from "../../../dsl/errors.ts";
import { startAgain } from "../../wait/aborts.ts";
import type { RoleAbort } from "../finish/abort.ts";
import { placeOf } from "../role/role-env.ts";
import type { RoleOptions } from "./options.ts";

/**
 * `signal` aborts the role. `off` only interrupts it, so that it can resume.
 *
 * @param step the label of the role's current step
 * @returns how to stop listening
 */
export function obeySignals(
  { signal, off }: Pick<RoleOptions, "signal" | "off">,
  role: RoleAbort,
  step: () => string,
): () => void {
  const stop = (): void => {
    if (off?.aborted === true) role.interrupt();
    else role.abort(cancelled(signal?.reason, placeOf(role.env, step())));
  };
  if (signal?.aborted === true) stop();
  for (const each of [signal, off]) each?.addEventListener("abort", stop);
  return () => {
    for (const each of [signal, off]) each?.removeEventListener("abort", stop);
  };
}

function cancelled(reason: unknown, where: ErrorPlace): ProtocolError {
  const why = typeof reason === "string" ? `: ${reason}` : "";
  const what = `this device cancelled its part${why}`;
  return new ProtocolError({ code: "Aborted", what, todo: startAgain, where, cause: reason });
}
