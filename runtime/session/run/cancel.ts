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
 * The reason of an abort signal that the library itself has fired. Users cannot create one, so the
 * text that they pass to `cancel` is never mistaken for a reason such as `Vetoed`.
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
 * Returns the advice for a cancellation's error. If the protocol has a commit point (a message
 * after which earlier side effects are never undone), it warns that those effects, such as a
 * payment, remain. Nothing else reports them.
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
  const isFromLibrary = given instanceof Cancellation;
  const { reason, detail } = isFromLibrary
    ? given
    : new Cancellation("Cancelled", typeof given === "string" ? given : undefined);
  // Name a veto explicitly. In an account recovery, guardians would take "cancelled its part" to
  // mean that there was no veto.
  const ending = reason === "Vetoed" ? "the session was vetoed" : "this device cancelled its part";
  const why = detail ?? (reason === "Declined" ? "it declined the invitation" : undefined);
  return new ProtocolError({
    code: "Aborted",
    reason,
    detail,
    what: why === undefined ? ending : `${ending}: ${why}`,
    todo: adviceAfterCancel(scripts),
    where,
    cause: isFromLibrary ? why : given,
  });
}
