/**
 * The reports that a session owes its operator, and the notes that they are made from. A report
 * stays in the manifest for `service.list`, and has a `notice` until `onError` has had it.
 */
import { labelOf } from "./inbox.ts";
import type { Change, Manifest, StepEffects, StoredReport } from "./manifest.ts";

/** The number of reports that `service.list` shows for one session. */
const MAX_REPORTS = 20;
/** The number of keys that are kept for one step, besides one for each member of a family. */
const MAX_KEYS = 100;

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

/**
 * Notes that a `once` step of the server has run, until the roles have ended.
 * @param key the effect's key if it stays, or `undefined` if it is undone or becomes an orphan
 */
export function withEffectNoted(role: string, step: string, key: string | undefined): Change {
  return (manifest) => {
    const { effects = [], isDone, start } = manifest;
    const before = effects.find((each) => each.role === role && each.step === step);
    const isKnown = before !== undefined && (key === undefined || before.keys.includes(key));
    if (isDone || isKnown) return manifest;
    const keys = [...(before?.keys ?? []), ...(key === undefined ? [] : [key])];
    const excess = Math.max(0, keys.length - MAX_KEYS - (start?.users.length ?? 0));
    const omitted = (before?.omitted ?? 0) + excess || undefined;
    const after: StepEffects = { role, step, keys: keys.slice(excess), omitted };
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
 * Identifies a report by its content. A corrected answer can repeat the report of its key later,
 * whereas two outages can close the same prompt of a loop.
 */
export function reportId({ reason, at, effects, expired }: StoredReport): string {
  const keys = effects.map((each) => [each.step, each.keys]);
  return JSON.stringify(reason === "Outage" ? [at, expired] : [reason, keys]);
}
