/**
 * Lists early answers at the end of `service.history`. An early answer was passed to
 * `service.answer` before its prompt opened, and waits for its step. A history that is filtered by
 * user or role shows it only to its sender.
 */
import { present } from "../../../dsl/support/defined-fields.ts";
import type { ScriptsByRole } from "../../../runtime/monitor/local-types.ts";
import { readAnswer } from "../../../runtime/session/actions/check-answer.ts";
import { drive } from "../../../runtime/task.ts";
import type { Parsed } from "../../../runtime/value/parse.ts";
import { restore } from "../../../runtime/value/snapshot.ts";
import { askedSteps } from "../options/asked-steps.ts";
import type { Manifest, StoredAnswer } from "../state/manifest.ts";
import { askedAt } from "../state/inbox.ts";
import { senderOf } from "../state/reassignments.ts";
import type { ServedEntry } from "./history-users.ts";

/**
 * Returns the history entry for an early answer, or `undefined` if its step is not a message or the
 * schema rejects it. An answer that names no iteration (`turn`) is listed for the one after its
 * step's latest prompt.
 * @param epochMs the length of an epoch in milliseconds, by which the answer's time becomes a date
 */
export async function earlyEntry(
  manifest: Manifest,
  scripts: ScriptsByRole,
  answer: StoredAnswer,
  epochMs = 1000,
): Promise<ServedEntry | undefined> {
  const parsed = await parseAnswer(scripts, answer);
  if (parsed === undefined) return undefined;
  const { role, step, party, at, turn = (askedAt(manifest, answer)?.turn ?? -1) + 1 } = answer;
  const sender = senderOf(manifest, answer);
  return {
    role,
    step,
    turn,
    at: new Date(at * epochMs),
    value: parsed.value,
    status: "early",
    author: party,
    ...present({ user: sender === undefined ? undefined : restore(sender) }),
  };
}

/** Parses an answer with the first of its step's schemas that accepts it. */
async function parseAnswer(
  scripts: ScriptsByRole,
  { role, step, value }: StoredAnswer,
): Promise<Extract<Parsed, { readonly value: unknown }> | undefined> {
  const script = scripts[role];
  if (script === undefined) return undefined;
  const where = { protocol: script.protocol, role, step };
  for (const { writes } of askedSteps(script).get(step) ?? []) {
    const parsed =
      writes && (await drive(readAnswer(writes, restore(value), where)).catch(() => undefined));
    if (parsed !== undefined && "value" in parsed) return parsed;
  }
  return undefined;
}
