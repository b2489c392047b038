/** Words a session's report as an error for `onError`. It has labels and keys, and no values. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { printable } from "../../../runtime/event/show.ts";
import type { StepEffects, StoredReport } from "../state/manifest.ts";

/** The most keys of one step that the error's text has. `service.list` has more. */
const MAX_SHOWN_KEYS = 20;

/** @param id the session's id in the service's methods */
export function reportError(report: StoredReport, protocol: string, id: string): ProtocolError {
  const { reason, effects, notRun, expired } = report;
  const [session, where] = [quoted(id), { protocol }];
  if (reason === "KeyReused")
    return new ProtocolError({
      code: "InvalidInput",
      reason,
      what: `session ${session} has got one key for several steps: ${effects.map(describe).join(", ")}`,
      todo: "If that is one payment, it may have paid twice: settle it with its sender. Take a webhook's step from its payment, not from the open prompt, and give each payment its own key",
      where,
    });
  const outage = `the time for ${labels(expired)} ran out while no server ran`;
  const sentences = [
    reason === "Outage"
      ? `in session ${session}, ${outage}`
      : `session ${session} has failed after a commit point${expired.length > 0 ? `, and ${outage}` : ""}`,
    effects.length > 0 && `These effects stay: ${effects.map(describe).join(", ")}`,
    notRun.length > 0 && `These once steps did not run: ${labels(notRun)}`,
  ];
  const todo =
    reason === "Outage"
      ? "Ask whether an answer was sent in time, and settle it with its sender"
      : "Nothing undoes or runs these steps, so settle them with their users";
  return new ProtocolError({
    code: reason === "Outage" ? "Timeout" : "Aborted",
    reason,
    what: sentences.filter((each) => each !== false).join(". "),
    todo: `${todo}. service.list({ id: ${session} }) has this under reports`,
    where,
  });
}

function describe({ role, step, keys, omitted = 0 }: StepEffects): string {
  const shown = keys.slice(-MAX_SHOWN_KEYS).map(quoted);
  const more = omitted + keys.length - shown.length;
  const list = [...shown, ...(more > 0 ? [`${more} not shown`] : [])].join(", ");
  return `'${step}' by ${role} (${keys.length + omitted > 1 ? "keys" : "key"}: ${list})`;
}

function labels(steps: readonly string[]): string {
  return steps.map((step) => `'${step}'`).join(", ");
}

function quoted(text: string): string {
  return printable(JSON.stringify(text));
}
