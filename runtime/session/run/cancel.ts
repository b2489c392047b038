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
 * Connects a role to its signals: `signal` aborts it, and `off` only interrupts it, so that it can
 * resume.
 * @param step returns the label of the role's current step
 * @returns a function that removes the listeners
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

/**
 * An abort signal's reason that only the library can create, so that no user's text passes for one.
 */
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

/**
 * Returns the advice in a cancellation's error. After a commit point it warns that, for example, a
 * payment stays, because no orphan reports that.
 */
export function adviceAfterCancel(scripts: ScriptsByRole): string {
  return Object.values(scripts).some(hasCommitPoint)
    ? `The steps before a commit point stay done, and no later step runs, not even a refund. ${checkBeforeRepeat}`
    : checkBeforeRepeat;
}

/** Builds the error of a role whose signal fired with the reason `given`. */
export function cancelled(
  given: unknown,
  where: ErrorPlace,
  scripts: ScriptsByRole = {},
): ProtocolError {
  const isOwn = given instanceof Cancellation;
  const { reason, detail } = isOwn
    ? given
    : new Cancellation("Cancelled", typeof given === "string" ? given : undefined);
  // A veto needs its own wording, because guardians read "cancelled its part" from a recovery's
  // sponsor as meaning that it was not vetoed.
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
