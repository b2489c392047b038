/**
 * Commits to the dates (`until`) that a role computes, and compares them with its peers'. A date is
 * a computed value like those of `computed-record.ts`, but it takes effect without a message: a role
 * times out, or stops waiting. So its record is written as soon as the role can compute it.
 * A difference alone fails no session. It prevents blame in the monitor, and explains a timeout.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { committedEpoch, dateStep } from "../../event/computed.ts";
import { computeDate } from "../../interpreter/dates.ts";
import type { ComputedDate } from "../../interpreter/dates.ts";
import type { Step } from "../../interpreter/instruction.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import { dateDisagreement } from "../../wait/aborts.ts";
import { warnOnce } from "../../warning.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { isSecret } from "./computed-record.ts";
import { writeEntries } from "./tally.ts";
import type { Author } from "./tally.ts";

/**
 * The most values of one date that a role commits to in a session. A loop has one for each
 * iteration, and a record for each would multiply its size. The first ones show a wrong time zone.
 */
const MAX_VALUES = 3;

/** Notes the dates that have become computable, and commits to those of the role's own steps. */
export function commitToDates(role: Author, { state, instruction }: Step): void {
  const { dates } = role.env.script;
  if (dates === undefined || playsEveryRole(role.env)) return;
  // A role that waits for a choice enters a loop's iteration only with the branch's first message.
  const ahead = instruction.kind === "AwaitBranch" ? instruction.alternatives : [];
  const scopes = [
    state,
    ...ahead.map(({ wanted: { facts, turns } }) => ({ ...state, facts, turns })),
  ];
  for (const name of Object.keys(dates))
    for (const date of scopes.flatMap((scope) => computeDate(name, scope) ?? []))
      commit(role, date);
}

function commit(role: Author, date: ComputedDate): void {
  const { script, scripts, computed, ledger, session, device } = role.env;
  // A later segment has another key, but the same dates.
  const id = dateStep(date.name, date.inputs);
  const earlier = [...computed.dates.values()].filter(({ name }) => name === date.name);
  if (computed.dates.has(id) || earlier.length >= MAX_VALUES) return;
  if (mayRevealSecret(date, role.env)) return;
  computed.dates.set(id, date);
  // Peers' monitors look for the dates of the role's script as all devices know it.
  const { nodes } = scriptFacts(scripts[script.role] ?? script);
  const isOwn = nodes.some((node) => "until" in node && node.until === date.name);
  if (!isOwn) return;
  const step = dateStep(date.name, date.inputs, session.origin);
  const [first] = ledger.events({ session: session.id, step, authors: [device.id] });
  const hasChanged = first !== undefined && committedEpoch(first.payload) !== date.epoch;
  writeEntries(role, step, [["epoch", String(date.epoch)]], hasChanged ? 1 : 0);
}

function playsEveryRole({ session, device, backlog }: RoleEnv): boolean {
  const all = Object.values(session.participants).flat();
  return backlog?.lateness?.isOwn(all) ?? all.every((id) => id === device.id);
}

function mayRevealSecret({ inputs }: ComputedDate, env: RoleEnv): boolean {
  const read = [...Object.keys(inputs), ...Object.keys(inputs["last"] ?? {})];
  // A record also shows that the role got these inputs, which a choice without a message may decide.
  const choices = scriptFacts(env.script).nodes.flatMap((node) =>
    node.instruction === "Branch" && "given" in node && read.length > 0 ? node.label : [],
  );
  return [...read, ...choices, "params"].some((label) => isSecret(label, env));
}

/** A date for which a peer has committed to another epoch than this role's. */
interface DifferingDate {
  readonly name: string;
  readonly earlier: number;
  readonly later: number;
}

function differingDates({ computed, ledger, session }: RoleEnv): readonly DifferingDate[] {
  return [...computed.dates.values()].flatMap(({ name, inputs, epoch }) =>
    ledger
      .events({ session: session.id, step: dateStep(name, inputs, session.origin) })
      .map(({ payload }) => committedEpoch(payload))
      .filter((other) => Number.isFinite(other) && other !== epoch)
      .map((other) => ({ name, earlier: Math.min(epoch, other), later: Math.max(epoch, other) })),
  );
}

/**
 * Adds the cause to a timeout, this role's or a peer's, if the roles disagree about a date whose
 * earlier instant has passed, and no message has followed its later one.
 */
export function explainedByDates(error: ProtocolError, env: RoleEnv): ProtocolError {
  const { ledger, session, time, call } = env;
  if (error.reason !== "Timeout") return error;
  // Only labels begin with a capital letter, and records do not.
  const hasMessageFrom = (date: number): boolean =>
    ledger
      .events({ session: session.id })
      .some(({ step, epoch }) => epoch >= date && /^[A-Z]/.test(step));
  const date = differingDates(env)
    .toSorted((a, b) => b.earlier - a.earlier)
    .find(({ earlier, later }) => earlier <= time.epoch() && !hasMessageFrom(later));
  if (date === undefined) return error;
  const { code, detail, todo, where, blamed, missing, cause } = error;
  // A nested session's timeout may only make a race's block lose, which its reason decides.
  const mayBeInRace = session.segment !== undefined || call?.block !== undefined;
  const reason = mayBeInRace ? error.reason : "Disagreement";
  const what = `${dateDisagreement(date.name)} (${error.what})`;
  return new ProtocolError({ code, reason, detail, what, todo, where, blamed, missing, cause });
}

/** Warns of a differing date in a session that completes, since one role may have had less time. */
export function warnOfDifferingDate(env: RoleEnv): void {
  const [date] = differingDates(env);
  if (date !== undefined) warnOnce(`${env.script.protocol}: ${dateDisagreement(date.name)}.`);
}
