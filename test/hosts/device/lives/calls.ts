/** Makes a call as a user would: watches `status()` while it waits, and retries only on the error's advice. */
import assert from "node:assert/strict";
import type { Home, PendingWork } from "../../../../hosts/device/index.ts";
import type { ProtocolError } from "../../../../dsl/index.ts";
import { DAY, HOUR } from "../world/world.ts";
import { adoptWhereAdvised, summon } from "./absences.ts";
import { outlastFaults } from "./faults.ts";
import type { Life } from "./life.ts";
import { Prediction } from "./prediction.ts";
import type { Terms } from "./prediction.ts";

export interface Call<Result> extends Terms {
  readonly on: string;
  readonly what: string;
  readonly run: (home: Home, options: { signal: AbortSignal }) => Promise<Result>;
  /** Whether `status()` must show the call by now. An application's own sessions never show. */
  readonly isShown?: () => boolean;
  /** The call may wait for nothing but time: for a cooldown, or for a voting round that `pace` has stretched. */
  readonly isSlow?: boolean;
  /** The only members that the owner asks to come online for it. By default, any. */
  readonly helpers?: readonly string[];
}

interface Failure {
  readonly error: ProtocolError | undefined;
  /** Whether a fault or an absence that the life has drawn accounts for it. */
  readonly hasCause: boolean;
}

type Outcome<Result> = { readonly value: Result } | Failure;

/** The intervals at which the user looks at a waiting call. */
const LOOKS = [90, HOUR, DAY, 4 * DAY, 15 * DAY, 40 * DAY];
/** Work that is pending whether or not a call waits. */
const BACKGROUND: ReadonlySet<string> = new Set([
  "recovery-set",
  "high-marks",
  "guardians",
  "consent",
  "revoke-tickets",
  "retention",
  "rewrap",
  "record",
  "erase",
  "documents",
]);

/** Half of the time, the owner fetches the members that the call waits for or misses. */
export async function call<Result>(
  life: Life,
  request: Call<Result>,
): Promise<{ readonly value: Result } | undefined> {
  const isEager = life.chance.happens(0.5);
  let outcome = await attempt(life, request, isEager);
  if (isEager && "error" in outcome && life.faults.size === 0 && !life.model.isChanging) {
    const missing = (outcome.error?.missing ?? []).filter((id) => life.away.includes(id));
    await summon(life, missing);
    if (missing.length > 0) outcome = await attempt(life, request, true);
  }
  return "value" in outcome ? outcome : undefined;
}

/** The owner needs this call to succeed, and follows each error's advice until it does. */
export async function insist<Result>(life: Life, request: Call<Result>): Promise<Result> {
  for (let left = 4; left > 0; left -= 1) {
    const outcome = await attempt(life, request, true);
    if ("value" in outcome) return outcome.value;
    requireCause(request, outcome);
    await outlastFaults(life);
    await summon(life, outcome.error?.missing ?? []);
    await adoptWhereAdvised(life);
  }
  return assert.fail(`${request.what} fails although the owner follows the advice`);
}

/** Call it before trying again, which would otherwise hide a failure of the product. */
export function requireCause({ what }: Call<unknown>, { error, hasCause }: Failure): void {
  assert(hasCause, `${what} fails without a drawn fault: ${String(error)}`);
}

/** Runs the call once, and checks its outcome against the prediction. */
export async function attempt<Result>(
  life: Life,
  request: Call<Result>,
  isEager: boolean,
): Promise<Outcome<Result>> {
  const { world, model } = life;
  const { home } = world.device(request.on);
  life.note(`${request.on}: ${request.what}${home === undefined ? ", but it is off" : ""}`);
  if (home === undefined)
    return {
      error: undefined,
      hasCause: life.hasFault(request.on) || life.away.includes(request.on),
    };
  const prediction = new Prediction(life, request.on, request);
  const running = Promise.allSettled([request.run(home, { signal: life.cancel.signal })]);
  let isSettled = false;
  void running.then(() => (isSettled = true));
  // A crashed process reports nothing to anyone.
  const hasCrashed = (): boolean => world.device(request.on).home !== home;
  for (const epochs of LOOKS) {
    if (await world.within(() => isSettled || hasCrashed(), epochs)) break;
    if (request.isShown?.() === false) continue;
    const awaited = checkShown(
      life,
      prediction,
      request.isSlow === true,
      (await home.status()).pending,
    );
    if (isEager)
      await summon(
        life,
        awaited.filter((id) => request.helpers?.includes(id) ?? true),
      );
  }
  assert(isSettled || hasCrashed(), "the call still waits after 60 days");
  const [outcome] = isSettled ? await running : [];
  if (outcome?.status === "fulfilled") {
    prediction.checkSuccess();
    return outcome;
  }
  life.note(hasCrashed() ? "  its device crashed" : `  rejected: ${String(outcome?.reason)}`);
  const error = hasCrashed() ? undefined : prediction.checkFailure(outcome?.reason);
  model.isChanging ||= request.isChange === true && life.faults.size > 0;
  return { error, hasCause: prediction.hasCause };
}

/** Returns the members that the call is shown to wait for. */
function checkShown(
  life: Life,
  { blockers }: Prediction,
  isSlow: boolean,
  pending: readonly PendingWork[],
): readonly string[] {
  const shown = pending.filter(({ kind }) => !BACKGROUND.has(kind));
  const awaited = shown.flatMap(({ waitingFor }) => waitingFor);
  life.note(`  waits: ${JSON.stringify(shown)}`);
  assert(shown.length > 0, `a waiting call is not in pending: ${JSON.stringify(pending)}`);
  const isBlocked = blockers.length > 0 && blockers.every((id) => !life.open.includes(id));
  // A recovery needs the surviving devices only after its cooldown.
  const isRecovering = shown.some(({ kind }) => kind === "recovery");
  assert(
    !isBlocked || isRecovering || blockers.some((id) => awaited.includes(id)),
    `pending does not say that the call waits for ${blockers.join()}`,
  );
  assert(
    awaited.length > 0 || isSlow || life.faults.size > 0 || life.model.isChanging,
    "pending does not say whom the call waits for",
  );
  return awaited;
}
