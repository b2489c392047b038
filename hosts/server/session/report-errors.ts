/** Words a session's report as an error for `onError`. It has labels and keys, and no values. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { printable } from "../../../runtime/event/show.ts";
import type { StepEffects, StoredReport } from "../state/manifest.ts";

/** The most keys of one step that the error's text has. `service.list` has more. */
const MAX_SHOWN_KEYS = 20;

/** @param id the session's id in the service's methods */
export function reportError(report: StoredReport, protocol: string, id: string): ProtocolError {
  const { reason, effects, notRun, unfinished, expired } = report;
  const [session, where] = [quoted(id), { protocol }];
  if (reason === "KeyReused")
    return new ProtocolError({
      code: "InvalidInput",
      reason,
      what: `session ${session} has got one key for several answers: ${effects.map(describe).join(", ")}`,
      todo: "If that is one payment, it may count twice or be undone twice, or count for one step and be undone for the other: settle it with its sender. Take a webhook's step from its payment, not from the open prompt, and give each payment its own key",
      where,
    });
  const outage = `the time for ${labels(expired)} ran out while no server ran`;
  const sentences = [
    reason === "Outage"
      ? `in session ${session}, ${outage}`
      : `session ${session} was aborted after a commit point${expired.length > 0 ? `, and ${outage}` : ""}`,
    effects.length > 0 && `These effects stay: ${effects.map(describe).join(", ")}`,
    unfinished.length > 0 &&
      `These began without an answer, and go to undo or onOrphan if they may have had an effect: ${labels(unfinished)}`,
    notRun.length > 0 && `These once steps did not run: ${labels(notRun)}`,
  ];
  const todo =
    reason === "Outage"
      ? "Ask whether an answer was sent in time, and settle it with its sender"
      : "Nothing will undo those effects or run another step, so check what each user is owed";
  return new ProtocolError({
    code: reason === "Outage" ? "Timeout" : "Aborted",
    reason,
    what: sentences.filter((each) => each !== false).join(". "),
    todo,
    where,
  });
}

function describe({ role, step, keys, omitted = 0 }: StepEffects): string {
  const shown = keys.slice(-MAX_SHOWN_KEYS).map(quoted);
  const more = omitted + keys.length - shown.length;
  if (shown.length === 0) return `'${step}' by ${role} (${omitted} without a known key)`;
  const list = [...shown, ...(more > 0 ? [`${more} not shown`] : [])].join(", ");
  return `'${step}' by ${role} (${keys.length + omitted > 1 ? "keys" : "key"}: ${list})`;
}

function labels(steps: readonly string[]): string {
  return steps.map((step) => `'${step}'`).join(", ");
}

function quoted(text: string): string {
  return printable(JSON.stringify(text));
}
