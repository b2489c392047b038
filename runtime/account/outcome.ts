/**
 * Derives a session's outcome from the completion and abort records on the ledger, independently of
 * their order.
 * The single-device roles decide: the session is completed once each of them has completed, and
 * aborted once any has aborted. If all roles are families (played by several devices), it is
 * completed once more than half of every family has completed, and aborted once at least half of
 * any family has aborted.
 * Completion overrides an abort. Both can be recorded, because one device may time out on something
 * that another has already done. The status therefore moves only from open to aborted to completed,
 * unless a record is retracted, and an abort stands until the whole session is completed. The
 * caller decides which records are valid; a completion is valid if the monitor, which checks events
 * against the scripts, finds that its author had seen everything that its role waits for.
 */
import * as v from "valibot";
import type { Blame } from "../../dsl/errors/errors.ts";
import { membersOf } from "../event/session.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { abortedStep, blamesOf, completedStep, plainBlames } from "../event/record.ts";
import type { Participants } from "../../dsl/model/role.ts";

/** @tier advanced */
export type SessionOutcome =
  /**
   * `by` lists the devices whose completion or abort records decide the session's outcome, and
   * `blamed` their accusations.
   */
  | {
      readonly status: "completed";
      readonly by: readonly string[];
      readonly blamed: readonly Blame[];
    }
  | {
      readonly status: "aborted";
      readonly by: readonly string[];
      /** The reason in the earliest abort record, ordered by epoch and then by hash. */
      readonly reason: string;
      readonly blamed: readonly Blame[];
    }
  | { readonly status: "open" };

const withReason = v.object({ reason: v.string() });

/**
 * Returns a session's outcome, given its events in any order.
 * @param isValid whether a record counts
 */
export function sessionOutcome(
  events: readonly SignedEvent[],
  participants: Participants,
  isValid: (record: SignedEvent) => boolean,
): SessionOutcome {
  const records = events.filter(isValid).sort(byEpoch);
  const roles = Object.keys(participants);
  const singleRoles = roles.filter((role) => typeof participants[role] === "string");
  const deciding = singleRoles.length > 0 ? singleRoles : roles;
  /** Returns each member's first end record (a completion or an abort) under this step name. */
  const endsOf = (role: string, step: string): readonly SignedEvent[] =>
    membersOf(participants, role).flatMap(
      (device) => records.find((event) => event.author === device && event.step === step) ?? [],
    );
  const completed = deciding.map((role) => endsOf(role, completedStep(role)));
  const isCompleted = completed.every(
    (ends, at) => 2 * ends.length > membersOf(participants, deciding[at] ?? "").length,
  );
  if (deciding.length > 0 && isCompleted) {
    return Object.freeze({ status: "completed", ...authorsAndBlames(completed.flat()) });
  }
  const aborted = deciding.map((role) => endsOf(role, abortedStep(role)));
  const isAborted = aborted.some(
    (ends, at) => 2 * ends.length >= membersOf(participants, deciding[at] ?? "").length,
  );
  if (!isAborted) return Object.freeze({ status: "open" });
  const abortRecords = aborted.flat().sort(byEpoch);
  const [first] = abortRecords.flatMap(({ payload }) =>
    v.is(withReason, payload) ? [payload.reason] : [],
  );
  return Object.freeze({
    status: "aborted",
    reason: first ?? "",
    ...authorsAndBlames(abortRecords),
  });
}

/** Returns the authors of a session's end records, and the blames in them. */
function authorsAndBlames(records: readonly SignedEvent[]) {
  const by = [...new Set(records.map(({ author }) => author))].sort();
  const blamed = plainBlames(records.flatMap(({ payload }) => blamesOf(payload)));
  return { by, blamed: blamed.sort((a, b) => (blameSortKey(a) < blameSortKey(b) ? -1 : 1)) };
}

function blameSortKey({ device, reason }: Blame): string {
  return `${device} ${reason}`;
}

function byEpoch(a: SignedEvent, b: SignedEvent): number {
  return a.epoch - b.epoch || (a.hash < b.hash ? -1 : 1);
}
