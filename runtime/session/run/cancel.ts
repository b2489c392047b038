/** Stops a role when the application cancels it or shuts down. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ErrorPlace, ProtocolErrorReason } from "../../../dsl/errors/errors.ts";
import { hasCommitPoint } from "../../monitor/local-types.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";
import { checkBeforeRepeat } from "../../wait/aborts.ts";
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
    else role.abort(cancelled(signal?.reason, placeOf(role.env, step()), role.env.scripts));
  };
  if (signal?.aborted === true) stop();
  for (const each of [signal, off]) each?.addEventListener("abort", stop);
  return () => {
    for (const each of [signal, off]) each?.removeEventListener("abort", stop);
  };
}

/** A signal's reason that only the library can make, so that no user's text passes for one. */
export class Cancellation {
  readonly reason: ProtocolErrorReason;
  readonly detail: string | undefined;

  constructor(reason: ProtocolErrorReason, detail?: string) {
    this.reason = reason;
    this.detail = detail;
  }
}

/** Like `run.cancel(detail)`, with another reason than `Cancelled`. */
export function cancelRun(
  run: { cancel(reason: unknown): void },
  reason: ProtocolErrorReason,
  detail: string | undefined,
): void {
  run.cancel(new Cancellation(reason, detail));
}

/** After a commit point, a cancellation can leave money where it is, and no orphan reports that. */
export function adviceAfterCancel(scripts: ScriptsByRole): string {
  return Object.values(scripts).some(hasCommitPoint)
    ? `The steps before a commit point stay done, and no later step runs, not even a refund. ${checkBeforeRepeat}`
    : checkBeforeRepeat;
}

/** The error of a role whose signal fired with `given`. */
export function cancelled(
  given: unknown,
  where: ErrorPlace,
  scripts: ScriptsByRole = {},
): ProtocolError {
  const isOwn = given instanceof Cancellation;
  const { reason, detail } = isOwn
    ? given
    : new Cancellation("Cancelled", typeof given === "string" ? given : undefined);
  // Guardians take a sponsor that "cancelled its part" for one that was not vetoed.
  const ending = reason === "Vetoed" ? "the session was vetoed" : "this device cancelled its part";
  const why = detail ?? (reason === "Declined" ? "it declined the invitation" : undefined);
  return new ProtocolError({
    code: "Aborted",
    reason,
    detail,
    what: why === undefined ? ending : `${ending}: ${why}`,
    todo: adviceAfterCancel(scripts),
    where,
    cause: isOwn ? why : given,
  });
}
