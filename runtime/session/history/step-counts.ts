/**
 * Records which messages a host's roles have counted, that is, continued with. The ledger cannot
 * show that, because it also holds rejected and late messages. Counts are plain data without
 * payloads, so a server can store them.
 */
import { openedStep } from "../../event/record.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { recordsIn } from "../../ledger/role-records.ts";

/** One role's waits for one step. */
interface Wait {
  readonly session: string;
  readonly role: string;
  readonly label: string;
}

/** The messages of one step that a role has counted, over all its devices and iterations. */
export interface StepCount extends Wait {
  /** True if the role cannot complete without every message of the step. */
  readonly isRequired: boolean;
  /** For each device in the role, the first iteration whose wait has not ended. */
  readonly next: readonly (readonly [device: string, iteration: number])[];
  /**
   * The inclusive ranges of iterations in which a device in the role has counted the author's
   * message.
   */
  readonly counted: readonly (readonly [author: string, first: number, last: number])[];
}

/** The messages with which one device continued at the end of one wait. */
export interface Count extends Wait, Pick<StepCount, "isRequired"> {
  readonly device: string;
  readonly iteration: number;
  /** The devices whose messages the role continued with. */
  readonly authors: readonly string[];
}

export function stepCountOf(stepCounts: readonly StepCount[], wait: Wait): StepCount | undefined {
  const { session, role, label } = wait;
  return stepCounts.findLast(
    (each) => each.label === label && each.role === role && each.session === session,
  );
}

export function hasEndedWait({ next }: StepCount, device: string, iteration: number): boolean {
  return next.some(([each, open]) => each === device && iteration < open);
}

export function hasCounted({ counted }: StepCount, author: string, iteration: number): boolean {
  return counted.some(([each, first, last]) => {
    return each === author && first <= iteration && iteration <= last;
  });
}

/**
 * Adds one ended wait to the record of which authors' messages the roles continued with. Returns
 * the same list if that changes nothing, as in a replay.
 */
export function withCount(
  stepCounts: readonly StepCount[],
  { device, iteration, authors, ...wait }: Count,
  ledger: Ledger,
): readonly StepCount[] {
  const known = stepCountOf(stepCounts, wait);
  const before = known ?? { ...wait, next: [], counted: [] };
  const added = authors.filter((author) => !hasCounted(before, author, iteration));
  const hasEnded = hasEndedWait(before, device, iteration);
  if (hasEnded && added.length === 0) return stepCounts;
  const others = before.next.filter(([each]) => each !== device);
  const stepCount: StepCount = {
    ...before,
    next: hasEnded ? before.next : [...others, [device, iteration + 1]],
    counted: added.reduce(
      (ranges, author) => addToRanges(ranges, author, iteration),
      before.counted,
    ),
  };
  if (known !== undefined) return stepCounts.map((each) => (each === known ? stepCount : each));
  if (!isNeeded(stepCount, ledger)) return stepCounts;
  return [...stepCounts.filter((each) => isNeeded(each, ledger)), stepCount];
}

function addToRanges(
  ranges: StepCount["counted"],
  author: string,
  iteration: number,
): StepCount["counted"] {
  const at = ranges.findLastIndex(([each, , last]) => each === author && last === iteration - 1);
  const range = ranges[at];
  return range === undefined
    ? [...ranges, [author, iteration, iteration]]
    : ranges.with(at, [author, range[1], iteration]);
}

/**
 * Checks whether a step's count must be kept. It can go once the ledger has dropped its session. It
 * can also go once the role has completed, if the role needs every message of the step, because the
 * completion implies that all were counted.
 */
function isNeeded({ session, role, isRequired, next }: StepCount, ledger: Ledger): boolean {
  if (ledger.events({ session, step: openedStep }).length === 0) return false;
  const records = recordsIn(ledger, session);
  return !isRequired || !next.every(([device]) => records.endOf(role, device).isCompleted);
}
