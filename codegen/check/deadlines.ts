/**
 * Finds a message whose explicit `within` (timeout) can expire while its author, the sending
 * role, is still legitimately waiting at an earlier step (AURA1632). A receiver starts its timer
 * when it reaches the step. The "lag" is how much later the author can get there.
 * For example, p has a day to send A to q, and q then sends B to r within a minute. r does not see
 * A, so it starts its minute at once, while q may lag by a day. The header's default `within` is
 * extended by the lag, but an explicit one is not.
 */
import { numberOf } from "../../dsl/model/code.ts";
import { lagsIn } from "../../dsl/delay/delays.ts";
import type { StepLag } from "../../dsl/delay/delays.ts";
import { allSteps } from "../../dsl/model/global.ts";
import type { GlobalType } from "../../dsl/model/global.ts";
import type { SourceCode } from "../read/source.ts";
import type { Risk } from "./risks.ts";

/**
 * Returns at most one error per step. An error that the author may be waiting for an earlier
 * step's date (`until`) comes first. Otherwise the error names the receiver with the largest lag.
 * A risk inside a callee is reported at the call.
 */
export function deadlineRisks(global: GlobalType<SourceCode>): readonly Risk[] {
  const lags = lagsIn(global);
  return allSteps(global.steps).flatMap((step): Risk | [] => {
    const own = lags.filter(({ path, step: at }) =>
      path.length > 1 ? path[0] === step.label : at === step,
    );
    const [dated] = own.flatMap(risksFromEarlierDates);
    if (dated !== undefined) return { code: "AURA1632", step, ...dated };
    const [worst] = own
      .flatMap((lag) => shortWaits(lag, lags))
      .toSorted((a, b) => b.behind - a.behind);
    return worst === undefined ? [] : { code: "AURA1632", step, ...describeShortWait(worst) };
  });
}

/**
 * Returns whether the step's deadline is an explicit `within`. It is not if the step uses the
 * header's default, has a date (`until`), or has no deadline of its own (`interrupts`).
 */
function hasOwnWithin({ step }: StepLag): boolean {
  return (step.isHeadWithin ?? step.until ?? step.interrupts) === undefined;
}

/**
 * Reports an explicit `within` whose author may still be waiting for a date (`until`), which no
 * fixed length is sure to outlast. If both the step and the date are inside one callee, it is
 * skipped here, since checking that callee reports it.
 */
function risksFromEarlierDates(lag: StepLag): readonly Pick<Risk, "what" | "todo">[] {
  const { path, author, dates } = lag;
  const name = `'${path.join(".")}'`;
  return [...(hasOwnWithin(lag) ? dates : [])].flatMap(([role, all]) =>
    all
      .filter((date) => path.length === 1 || !date.startsWith(`${path[0]}.`))
      .map((date) => ({
        what: `'${role}' begins to wait for ${name} while '${author}' may still be waiting for the date of '${date.replace(/ .*/, "")}', so its within can end first`,
        todo: `Use the header's within for ${name}, which allows for earlier dates, or give it an until`,
      })),
  );
}

/** A receiver whose timeout for a message is shorter than the sender's lag. */
interface ShortWait {
  /** The message, with the lags at all of its receivers. */
  readonly lag: StepLag;
  readonly role: string;
  /** The number of epochs by which the sender can reach the step later than the receiver `role`. */
  readonly behind: number;
  /** The earlier step that delays the sender. */
  readonly cause: StepLag;
}

/**
 * Returns the receivers of one message that can time out before its sender reaches it. `all` has
 * the lags of every message, in step order.
 */
function shortWaits(lag: StepLag, all: readonly StepLag[]): readonly ShortWait[] {
  const within = numberOf(lag.step.within);
  if (!hasOwnWithin(lag) || within === undefined) return [];
  return [...lag.behind].flatMap(([role, behind]) => {
    const cause = behind > within ? causeOfLag(lag, role, all) : undefined;
    return cause === undefined ? [] : { lag, role, behind, cause };
  });
}

/**
 * Returns the step to name as the cause of the lag: the earlier step with the longest deadline that
 * `role` neither sends nor receives. In a loop, later steps count too, since they ran in the
 * previous iteration. Without a cause there is no error.
 * Steps with the same deadline as the lagging step are ignored: a programmer who gives every step
 * one deadline means it as a limit on network delay, and expects no step to use it up. Steps inside
 * the same call are left to the check of the callee.
 */
function causeOfLag(lag: StepLag, role: string, all: readonly StepLag[]): StepLag | undefined {
  const at = all.indexOf(lag);
  const lastIteration = all.slice(at + 1).filter(({ isInLoop }) => isInLoop && lag.isInLoop);
  const earlier = [...lastIteration, ...all.slice(0, at)];
  const lastReceivedAt = earlier.findLastIndex(({ behind }) => behind.has(role));
  // The keys of `behind` are a step's receivers. Receiving a message lets `role` catch up, so a
  // step before its last received message may no longer add to the lag. Such a step is a candidate
  // only if its deadline is no longer than the lag that remains.
  return earlier
    .filter(
      (each, index) => index > lastReceivedAt || withinOf(each) <= (lag.behind.get(role) ?? 0),
    )
    .filter(({ author, behind }) => author !== role && !behind.has(role))
    .filter((each) => each.path[0] !== lag.path[0] && ![0, withinOf(lag)].includes(withinOf(each)))
    .toSorted((a, b) => withinOf(a) - withinOf(b))
    .at(-1);
}

/** Returns the step's deadline in epochs, or 0 if it is not a constant. */
function withinOf({ step }: StepLag): number {
  return numberOf(step.within) ?? 0;
}

function describeShortWait({ lag, role, behind, cause }: ShortWait): Pick<Risk, "what" | "todo"> {
  const [name, earlier] = [lag, cause].map(({ path }) => `'${path.join(".")}'`);
  const [own, late] = [withinOf(lag), behind].map((length) => lengthText(length, lag.step.within));
  return {
    what: `'${role}' waits only ${own} for ${name}, but '${lag.author}' may reach it ${late} later, so the wait can end while ${earlier} is still in time`,
    todo: `Use the header's within for ${name}, which allows for earlier steps, or give it more than ${late}`,
  };
}

const UNITS = [
  ["d", 86_400],
  ["h", 3600],
  ["m", 60],
] as const;

/**
 * Formats a duration like the step's `within` (`written`): in epochs if that is a number, and
 * otherwise with a unit, at one epoch a second. It takes the largest unit that divides the duration
 * or fits at least 48 times, and rounds up.
 */
function lengthText(seconds: number, written: unknown): string {
  if (typeof written !== "string") return `${seconds} epochs`;
  const [unit, size] = UNITS.find(([, each]) => seconds % each === 0 || seconds >= 48 * each) ?? [
    "s",
    1,
  ];
  return `${Math.ceil(seconds / size)}${unit}`;
}
