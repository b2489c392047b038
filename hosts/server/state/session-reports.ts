/**
 * The reports that a session owes its operator, and the notes that they are made from. A report
 * stays in the manifest for `service.list`, and has a `notice` until `onError` has had it.
 */
import type { ActionCall } from "../../../runtime/session/journal/effect.ts";
import type { NotedFate } from "../../../runtime/session/journal/shared-run.ts";
import { firstDateAfter, stepOfRoute } from "./choices.ts";
import { labelOf, openPrompts } from "./inbox.ts";
import type { Change, Manifest, NotedStep, StoredReport } from "./manifest.ts";

/** The number of reports that `service.list` shows for one session. */
const MAX_REPORTS = 20;
/** The number of keys that are kept for one step, besides one for each member of a family. */
const MAX_KEYS = 100;

const EMPTY_REPORT: Omit<StoredReport, "reason" | "at"> = {
  effects: [],
  notRun: [],
  unfinished: [],
  expired: [],
};

/** Adds a report, unless a write that only seemed to fail has added it. */
export function withReport(manifest: Manifest, report: Omit<StoredReport, "notice">): Manifest {
  const { reports = [] } = manifest;
  if (reports.some((each) => reportId(each) === reportId(report))) return manifest;
  const all = [...reports, { ...report, notice: { at: 0, failures: 0 } }];
  const isKept = ({ notice }: StoredReport, at: number): boolean =>
    notice !== undefined || at >= all.length - MAX_REPORTS;
  return { ...manifest, reports: all.filter(isKept) };
}

/** Records that `onError` has had the report. */
export function withReportDelivered(report: StoredReport): Change {
  return (manifest) => ({
    ...manifest,
    reports: manifest.reports?.map((each) =>
      reportId(each) === reportId(report) ? { ...each, notice: undefined } : each,
    ),
  });
}

/** Notes that a `once` step of the server has begun, with the effect's key if it stays. */
export function withEffectNoted(role: string, call: ActionCall, fate: NotedFate): Change {
  const { step: label, path: step = label, idempotencyKey, senderKey = idempotencyKey } = call;
  return (manifest) => {
    const { effects = [], isDone, start } = manifest;
    if (isDone) return manifest;
    const before = effects.find((each) => each.role === role && each.step === step);
    const keys = [...new Set([...(before?.keys ?? []), ...(fate === "kept" ? [senderKey] : [])])];
    const excess = Math.max(0, keys.length - MAX_KEYS - (start?.users.length ?? 0));
    const other = before?.unanswered === idempotencyKey ? undefined : before?.unanswered;
    const after: NotedStep = {
      role,
      step,
      keys: keys.slice(excess),
      omitted: (before?.omitted ?? 0) + excess || undefined,
      loop: (before?.loop?.[1] ?? -1) > (call.loop?.[1] ?? -1) ? before?.loop : call.loop,
      unanswered: fate === "unknown" ? idempotencyKey : other,
    };
    const next = effects.map((each) => (each === before ? after : each));
    return { ...manifest, effects: before === undefined ? [...effects, after] : next };
  };
}

/** Notes effects that stay, but whose keys are unknown. `labels` has one entry for each. */
export function withEarlierEffects(role: string, labels: readonly string[]): Change {
  return (manifest) => {
    const { effects = [], isDone } = manifest;
    const added = [...new Set(labels)]
      .filter((step) => !effects.some((each) => each.role === role && labelOf(each) === step))
      .map((step) => ({
        role,
        step,
        keys: [],
        omitted: labels.filter((each) => each === step).length,
      }));
    return isDone || added.length === 0
      ? manifest
      : { ...manifest, effects: [...effects, ...added] };
  };
}

/** Notes that the step's prompt ran out while no server ran, until that is reported. */
export function withExpired(step: string): Change {
  return (manifest) => {
    const { expired = [], isDone } = manifest;
    return isDone || expired.includes(step)
      ? manifest
      : { ...manifest, expired: [...expired, step] };
  };
}

/**
 * Follows the dates of open choices' branches, for which the roles have no timer. A branch is
 * reported if its date passed while no server ran.
 * @param since the time since which this process could take answers
 */
export function withBranchDatesSeen(manifest: Manifest, since: number, now: number): Manifest {
  const { inbox, stall } = manifest;
  const due = openPrompts(manifest).filter(({ branchDate = Infinity }) => branchDate <= now);
  if (inbox === undefined || due.length === 0) return manifest;
  const prompts = inbox.prompts.map((each) =>
    due.includes(each) ? { ...each, branchDate: firstDateAfter(each.routes, now) } : each,
  );
  const expired = due.flatMap((prompt) =>
    (prompt.routes ?? [])
      .filter(({ until = Infinity }) => (prompt.branchDate ?? 0) <= until && until < since)
      .map((route) => stepOfRoute(prompt, route)),
  );
  const next = { ...manifest, inbox: { ...inbox, prompts } };
  // A blocked session is not woken for a date, even by a running process.
  if (expired.length === 0 || stall !== undefined) return next;
  const report = { ...EMPTY_REPORT, expired: [...new Set(expired)] };
  return withReport(next, { ...report, reason: "Outage", at: now });
}

/**
 * Identifies a report by its content. A corrected answer can repeat the report of its key later,
 * whereas two outages can close the same prompt of a loop.
 */
export function reportId({ reason, at, effects, expired }: StoredReport): string {
  const keys = effects.map((each) => [each.step, each.keys]);
  return JSON.stringify(reason === "Outage" ? [at, expired] : [reason, keys]);
}
