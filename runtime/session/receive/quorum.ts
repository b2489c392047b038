/**
 * Waits for a step's events until the quorum is reached or becomes impossible, or until the
 * deadline.
 */
import type { Contribution } from "../../../dsl/model/action.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { waitStatus } from "../../interpreter/wait-rule.ts";
import type { Quorum, Tally } from "../../interpreter/wait-rule.ts";
import type { Task } from "../../task.ts";
import {
  abortedError,
  disagreementAdvice,
  checkBeforeRepeat,
  repeatWithoutBlamed,
  reachDevices,
} from "../../wait/aborts.ts";
import type { SessionWait } from "../../wait/aborts.ts";
import type { AwaitedMessages } from "../../wait/lateness.ts";
import { endOf, isDue, isPast } from "../../wait/watch.ts";
import type { Watch } from "../../wait/watch.ts";
import type { StepCollector } from "./step-collector.ts";

export type Contributions = readonly Contribution<unknown>[];

/** Validates and gathers the events of one step, or of the first steps of several branches. */
type QuorumCollector = Pick<
  StepCollector,
  "accepted" | "blamed" | "count" | "faulty" | "has" | "uncounted"
> &
  Partial<Pick<StepCollector, "explanation" | "isJudged">> & { judge: () => Task<unknown> };

/** A wait for `need` accepted events from `authors`. An optional one may end with fewer. */
export interface QuorumWait extends Quorum {
  /** The wait's context: the ledger, the clock, the stop signals and the session's aborts. */
  readonly scope: SessionWait;
  readonly collector: QuorumCollector;
  readonly deadline: number;
  /**
   * Identifies the awaited messages and the start of the wait. Set if a server's stalls or outages
   * can extend the deadline.
   */
  readonly awaited?: AwaitedMessages | undefined;
  /**
   * Maps the authors whose events are missing to the devices that a timeout error names. They can
   * differ if an author was itself waiting for another device.
   */
  readonly silent: (missing: readonly string[]) => readonly string[];
  /** Returns an error if a peer has equivocated on an agreed value that this wait builds on. */
  readonly equivocation: () => ProtocolError | undefined;
}

type QuorumEnd = Contributions | ProtocolError;

/**
 * Returns a watch that ends with the contributions that the role continues with, or with the error
 * that stops it.
 */
export function quorumWatch(wait: QuorumWait): Watch<QuorumEnd, QuorumEnd> {
  const { collector, need, deadline, awaited } = wait;
  // Copy the fields by name, because spreading makes a message cost about 11% more on Node 20
  // (`npm run bench -- message`).
  const { ledger, sessions, time, signals, place, backlog, onWaiting } = wait.scope;
  // Cache the missing authors between checks, because a host reads them many times, for each member
  // of a family.
  let missing: readonly string[] | undefined;
  return {
    ledger,
    sessions,
    time,
    signals,
    place,
    backlog,
    onWaiting,
    need,
    deadline,
    awaited,
    judge: () => collector.judge(),
    check: () => {
      missing = undefined;
      return collector.count >= need ? collector.accepted() : endBelowQuorum(wait);
    },
    atDeadline: () => (wait.isOptional ? collector.accepted() : timeoutError(wait)),
    kind: need === 1 ? "EventMatching" : "ThresholdEvents",
    missing: () => (missing ??= withoutAborted(wait.scope, missingFrom(wait))),
    have: () => collector.count,
  };
}

/**
 * Decides whether a wait below its quorum is over, and returns `undefined` if it continues. An
 * optional wait ends with the events that it has, and any other with an error. The order of the
 * checks decides which cause an error names: this device's own findings come before peers' aborts.
 */
function endBelowQuorum(wait: QuorumWait): QuorumEnd | undefined {
  const { authors, collector, scope, deadline, awaited, isOptional } = wait;
  const { place, time, backlog } = scope;
  const equivocation = wait.equivocation();
  if (equivocation !== undefined) return equivocation;
  const { faulty, uncounted } = notCounted(wait);
  // So far only the blamed authors are absent. Those that have aborted are added below.
  const tally = { counted: collector.count, uncounted: uncounted.size, absent: faulty.size };
  if (!isOptional && waitStatus(wait, tally) === "short") return tooFewError(wait, tally);
  // Report the timeout before any abort, because peers with the same deadline may have aborted a
  // moment earlier.
  if (!isOptional && isDue({ time, deadline, awaited, backlog })) return timeoutError(wait);
  const aborts = scope.aborts(isOptional);
  if (aborts.decided) return abortedError(aborts, place, collector.blamed());
  const isSilent = (device: string): boolean =>
    !faulty.has(device) && !uncounted.has(device) && !collector.has(device);
  // Authors that aborted before writing this step will never contribute.
  const left = aborts.left.filter((device) => authors.includes(device) && isSilent(device));
  const withLeft = { ...tally, absent: faulty.size + left.length };
  if (waitStatus(wait, withLeft) === "open") return undefined;
  if (isOptional) return collector.accepted();
  // A host may still hold this timeout back after a member's has fired. The deadline has ended the
  // wait, and not the member who left first.
  if (aborts.hasLastTimedOut === true && isPast({ time, deadline, awaited, backlog }))
    return timeoutError(wait);
  return onlyLosesBlock(wait, withLeft)
    ? tooFewError(wait, withLeft)
    : abortedError(aborts, place, collector.blamed());
}

/**
 * Checks whether a failed wait only loses its race block, instead of failing the session. That is
 * so if the quorum would still be possible had the uncounted events (those ignored without blame)
 * never arrived.
 */
function onlyLosesBlock(wait: QuorumWait, tally: Tally): boolean {
  return wait.scope.isInRace === true && waitStatus(wait, { ...tally, uncounted: 0 }) === "open";
}

/**
 * Returns the awaited authors whose events do not count: `faulty` ones are blamed, and `uncounted`
 * ones are not. If the step selects one member of a family, the collector also sees the other
 * members, which are filtered out.
 */
function notCounted({
  authors,
  collector: { faulty, uncounted },
}: QuorumWait): Pick<QuorumCollector, "faulty" | "uncounted"> {
  if (authors.length !== 1 || faulty.size + uncounted.size === 0) return { faulty, uncounted };
  const awaited = (devices: ReadonlySet<string>): ReadonlySet<string> =>
    new Set(authors.filter((author) => devices.has(author)));
  return { faulty: awaited(faulty), uncounted: awaited(uncounted) };
}

function missingFrom({ authors, collector }: QuorumWait): readonly string[] {
  return authors.filter((author) => !collector.has(author));
}

/**
 * Drops the devices that have aborted, as after their user's refusal: they have answered, and
 * reaching them would not help. If all have, they are kept, so that a timeout always names someone.
 */
export function withoutAborted(scope: SessionWait, devices: readonly string[]): readonly string[] {
  const { left } = scope.aborts();
  if (left.length === 0) return devices;
  const staying = devices.filter((device) => !left.includes(device));
  return staying.length > 0 ? staying : devices;
}

/**
 * Builds the error for a quorum that has become impossible, because too many events were rejected
 * or did not count. Its code is:
 * - `Rejected` if a device is blamed, since the session can be repeated without that device. A wait
 *   that only loses its race block is an exception, because the blame alone did not end it.
 * - Otherwise `Disagreement` if an uncounted author is known to hold a different value, which does
 *   not show which device is wrong.
 * - Otherwise `Aborted`, with the reason `NoQuorum`.
 */
function tooFewError(wait: QuorumWait, tally: Tally): ProtocolError {
  const { authors, need, collector, scope } = wait;
  const { uncounted } = notCounted(wait);
  const able = authors.length - tally.absent - tally.uncounted;
  const few = `only ${able} of ${authors.length} devices can still contribute, and ${need} are needed`;
  const { explanation, differs = false, isSealed = false } = collector.explanation ?? {};
  const note = explanation === undefined ? "" : ` (${explanation})`;
  // Put a sealed step's explanation into the advice, because the abort record quotes `what`.
  const [why, local] = isSealed ? ["", note] : [note, ""];
  const ignored = `the contribution of ${[...uncounted].sort().join(", ")} does not count${why}`;
  const refused = authors.length === 1 ? `the event of ${authors.join("")} was refused` : few;
  const what =
    uncounted.size === 0 ? refused : authors.length === 1 ? ignored : `${few}: ${ignored}`;
  const blamed = collector.blamed();
  const withoutBlame = differs
    ? (["Disagreement", "Disagreement", disagreementAdvice] as const)
    : (["Aborted", "NoQuorum", checkBeforeRepeat] as const);
  const [code, reason, todo] =
    blamed.length === 0 || onlyLosesBlock(wait, tally)
      ? withoutBlame
      : (["Rejected", "Rejected", repeatWithoutBlamed] as const);
  return new ProtocolError({ code, reason, what, todo: todo + local, where: scope.place, blamed });
}

function timeoutError(wait: QuorumWait): ProtocolError {
  const end = endOf({ ...wait, backlog: wait.scope.backlog });
  const missing = withoutAborted(wait.scope, wait.silent(missingFrom(wait)));
  return new ProtocolError({
    code: "Timeout",
    what: `${wait.collector.count} of ${wait.need} events arrived by epoch ${Math.floor(end)}; not heard from: ${missing.join(", ")}`,
    todo: reachDevices,
    where: wait.scope.place,
    blamed: wait.collector.blamed(),
    missing,
  });
}
