/**
 * Validates a received pin: a broadcast that fixes which contributions of a `collect` count for
 * everyone. Its value is the contributions that it names, read from this device's ledger.
 */
import type { Awaitable, Contribution, Verdict } from "../../../dsl/model/action.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ErrorPlace } from "../../../dsl/errors/errors.ts";
import { validatePayload } from "../../event/record.ts";
import type { Session } from "../../event/session.ts";
import type { Pinnable } from "../../interpreter/instruction.ts";
import { pinShortfall } from "../../interpreter/short-pin.ts";
import { hashesIn, pinBreach } from "../../monitor/pins.ts";
import type { PinContext } from "../../monitor/pins.ts";
import { violation } from "../../monitor/rules.ts";
import { andThen, isPromise } from "../../task.ts";
import { checkBeforeRepeat, repeatWithoutBlamed } from "../../wait/aborts.ts";
import { pinnedContributions } from "../role/pin-value.ts";
import type { CollectorOptions } from "./step-collector.ts";
import type { Readings } from "../journal/readings.ts";

/**
 * The context that `asPin` needs to validate one step's pins, the broadcasts that fix which
 * contributions of a `collect` count.
 */
interface Pinning {
  /**
   * Returns the `collect` that the pin refers to. It is a function because the pin may begin a
   * branch that is waited for again in a later iteration, with a later collect.
   */
  readonly pins: () => Pinnable;
  readonly session: Session;
  readonly readings: Readings;
  /** The protocol, role and step that an error names. */
  readonly place: ErrorPlace;
  /** Runs this device's `accept` of the collect on a contribution. */
  readonly check: (contribution: Contribution<unknown>, pins: Pinnable) => Awaitable<Verdict>;
}

/**
 * Adapts a collector's options to a pin, a broadcast that fixes which contributions count for
 * everyone. An invalid pin blames its author. If this device's `accept` refuses a pinned
 * contribution, the role aborts without blaming the pin's author, who may have known less.
 */
export function asPin(
  options: CollectorOptions,
  { pins, session, readings, place, check }: Pinning,
): CollectorOptions {
  const { ledger, event, monitor, parserOf } = options;
  const get: PinContext["get"] = (hash) => ledger.get(hash);
  const judge: PinContext["judge"] = (each) => monitor.judge(each);
  const requireAccepted = (contribution: Contribution<unknown>): Awaitable<void> => {
    const take = (verdict: Verdict): void => {
      if (!verdict.accepted) throw pinRejectedError(contribution, verdict, pins(), place);
    };
    const verdict = check(contribution, pins());
    return isPromise(verdict) ? verdict.then(take) : take(verdict);
  };
  return {
    ...options,
    monitor: {
      judge: (pin) => {
        const verdict = judge(pin);
        if (verdict.status !== "conforms") return verdict;
        const breach = pinBreach(pin, pins(), { session, get, judge, parserOf });
        if (breach !== undefined) return violation(pin, breach);
        // A pin must not make a contribution count that precedes a date on this device.
        const pinned = hashesIn(pin.payload).flatMap((hash) => get(hash) ?? []);
        return pinned.map(judge).find((each) => "disputedDate" in each) ?? verdict;
      },
    },
    read: (payload) => {
      const valid = validatePayload(event, payload);
      return "issue" in valid
        ? valid
        : andThen(pinnedContributions(payload, pins(), { ledger, readings }), (value) => ({
            value,
          }));
    },
    judge: (value, author, hash) => {
      // A pin (a broadcast that fixes which contributions count) below its quorum blames nobody,
      // because in sessions that earlier releases stored, honest devices pinned whatever had arrived.
      const explanation = pinShortfall(value, pins());
      if (explanation !== undefined) return { accepted: false, explanation };
      const pendingChecks = isCollected(value) ? value.map(requireAccepted).filter(isPromise) : [];
      if (pendingChecks.length === 0) return options.judge(value, author, hash);
      return Promise.all(pendingChecks).then(() => options.judge(value, author, hash));
    },
  };
}

/** Narrows the value that `read` returned. */
function isCollected(value: unknown): value is readonly Contribution<unknown>[] {
  return Array.isArray(value);
}

/**
 * Builds the error for a pinned contribution that this device's `accept` refuses. It blames the
 * contribution's author, if the verdict gives a reason.
 */
function pinRejectedError(
  { author, hash }: Contribution<unknown>,
  { reason }: Exclude<Verdict, { readonly accepted: true }>,
  { collect }: Pinnable,
  where: ErrorPlace,
): ProtocolError {
  return new ProtocolError({
    code: "Rejected",
    what: `the pin includes an event of ${author} that this device's check of '${collect.label}' rejects`,
    todo: reason === undefined ? checkBeforeRepeat : repeatWithoutBlamed,
    where,
    blamed: reason === undefined ? [] : [{ device: author, reason, evidence: [hash] }],
  });
}
