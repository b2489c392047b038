/** Waiting for a pin: its value is what it names, as this device's own ledger has it. */
import { ProtocolError } from "../../../dsl/errors.ts";
import type { ErrorPlace } from "../../../dsl/errors.ts";
import type { Awaitable, Contribution, Verdict } from "../../../dsl/action.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { readPayload } from "../../event/group-signed.ts";
import { validatePayload } from "../../event/record.ts";
import type { Session } from "../../event/session.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import type { Pinnable } from "../../interpreter/instruction.ts";
import { pinShortfall } from "../../interpreter/short-pin.ts";
import { pinBreach, pinnedBy } from "../../monitor/pins.ts";
import type { PinWorld } from "../../monitor/pins.ts";
import { violation } from "../../monitor/rules.ts";
import { awaited } from "../../value/parse.ts";
import type { CollectorOptions } from "./step-collector.ts";
import { allOf, andThen, isPromise } from "../../task.ts";
import { restart, startAgain } from "./quorum.ts";

interface Pinning {
  /** As of the latest wait: one for a branch that was not taken is for the turn that it was waited in. */
  readonly pins: () => Pinnable;
  readonly session: Session;
  readonly place: ErrorPlace;
  /** This device's own check of the collect. */
  readonly check: (contribution: Contribution<unknown>, pins: Pinnable) => Awaitable<Verdict>;
}

/**
 * The options of a collector whose event is a pin. One that names what it may not puts the blame on its
 * author. Where this device's own check refuses something that it names, the session is given up, and the
 * pin's author is not to blame: its check may have known less.
 */
export function asPin(
  options: CollectorOptions,
  { pins, session, place, check }: Pinning,
): CollectorOptions {
  const { ledger, event, monitor } = options;
  const get: PinWorld["get"] = (hash) => ledger.get(hash);
  const judge: PinWorld["judge"] = (each) => monitor.judge(each);
  const require = (contribution: Contribution<unknown>): Awaitable<void> => {
    const take = (verdict: Verdict): void => {
      if (!verdict.accepted) throw refusal(contribution, verdict, pins(), place);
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
        const breach = pinBreach(pin, pins(), { session, get, judge });
        return breach === undefined ? verdict : violation(pin, breach);
      },
    },
    read: (payload) => {
      const valid = validatePayload(event, payload);
      return "issue" in valid
        ? valid
        : andThen(contributionsOf(payload, pins(), ledger), (value) => ({ value }));
    },
    judge: (value, author, hash) => {
      // No blame: honest format 1 devices pin whatever arrived.
      const explanation = pinShortfall(value, pins());
      if (explanation !== undefined) return { accepted: false, explanation };
      const open = isCollected(value) ? value.map(require).filter(isPromise) : [];
      if (open.length === 0) return options.judge(value, author, hash);
      return Promise.all(open).then(() => options.judge(value, author, hash));
    },
  };
}

/** What a role knows that has written the event: of a pin, what it names. */
export function learntBy(
  { payload }: Pick<SignedEvent, "payload">,
  pins: Pinnable | undefined,
  ledger: Ledger,
): unknown {
  return pins === undefined ? payload : contributionsOf(payload, pins, ledger);
}

/** @throws ProtocolError `Aborted` if an asynchronous schema refuses one here: a pin is adopted whole or not at all */
function contributionsOf(
  pin: unknown,
  pins: Pinnable,
  ledger: Ledger,
): Awaitable<readonly Contribution<unknown>[]> {
  const read = ({ author, hash, payload }: SignedEvent): Awaitable<Contribution<unknown>> =>
    andThen(awaited(readPayload(pins.collect.event, payload)), (reading) => {
      if ("value" in reading) return Object.freeze({ author, payload: reading.value, hash });
      const what = `the pin names an event of ${author} that this device cannot read: ${reading.issue}`;
      throw new ProtocolError({ code: "Aborted", what, todo: startAgain, cause: reading.cause });
    });
  return allOf(pinnedBy(pin, pins, (hash) => ledger.get(hash)).map(read));
}

/** What `read` has made of a pin. */
function isCollected(value: unknown): value is readonly Contribution<unknown>[] {
  return Array.isArray(value);
}

function refusal(
  { author, hash }: Contribution<unknown>,
  { reason }: Exclude<Verdict, { readonly accepted: true }>,
  { collect }: Pinnable,
  where: ErrorPlace,
): ProtocolError {
  return new ProtocolError({
    code: "Rejected",
    what: `the pin names what ${author} wrote, and this device's check of '${collect.label}' refuses that`,
    todo: reason === undefined ? startAgain : restart,
    where,
    blamed: reason === undefined ? [] : [{ device: author, reason, evidence: [hash] }],
  });
}
