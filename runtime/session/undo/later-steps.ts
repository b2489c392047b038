/**
 * Follows the steps that other roles perform after this one has ended. Among peers, a role without
 * `undo` has its result as soon as its own steps are done. If a later step fails, its side effects
 * (`once` actions) must still be reported to the application as orphans. For example, a bank
 * charges a card, sends `Paid` and completes, and the shop then fails to ship. The journal
 * describes the later steps, because a restart may not have the scripts.
 */
import { membersOf } from "../../event/session.ts";
import { protocolFacts } from "../../interpreter/protocol-facts.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import { causalRecords } from "../../ledger/role-records.ts";
import { hasStream } from "../../monitor/local-types.ts";
import { ledgerViewOf } from "../finish/ledger-view.ts";
import { messagesIn, remainingAfter } from "../finish/remaining.ts";
import type { Role } from "../finish/role-progress.ts";
import { receivingFamilies, pendingSenders } from "../finish/role-progress.ts";
import { calleesOf } from "../role/callees.ts";
import { decisiveRoles, requiredRoles } from "../role/required-roles.ts";
import type { Author } from "./message-counts.ts";
import type { Decision } from "./decision.ts";
import { sessionDecision } from "./decision.ts";

export interface LaterSteps {
  /**
   * The roles that have steps left. `last` lists the labels of the messages that would each show
   * that the role has finished.
   */
  readonly awaited: readonly {
    readonly device: string;
    readonly role: string;
    readonly last: readonly string[];
  }[];
  /** The roles whose abort ends the session. For a family, all members must abort. */
  readonly decisive: readonly string[];
  /** The labels of the bounded loops with checkpoints, whose segments may have the last messages. */
  readonly loops?: readonly string[];
}

/**
 * Describes the other roles' remaining steps, for a role whose script has returned. Returns
 * `undefined` if there are none, or if the protocol has a stream (a loop without a bound).
 */
export function laterStepsOf(role: Role): LaterSteps | undefined {
  const { env } = role;
  const scripts = Object.values(env.scripts);
  if (scripts.some(hasStream)) return undefined;
  const view = ledgerViewOf(env, env.script.role);
  const required = requiredRoles(role.env);
  const decidersWithSteps = sessionDecision(role, view).deciders.filter(
    ({ hasNoWorkLeft }) => !hasNoWorkLeft,
  );
  const sending = pendingSenders(role, view).filter((each) => !required.includes(each.role));
  const { waits } = protocolFacts(env.scripts);
  // The labels that no role still owes: those whose receiver has returned, and optional messages.
  const unneeded = new Set([
    ...view.over,
    ...waits.flatMap(({ label, onTimeout }) => (onTimeout === undefined ? [] : label)),
  ]);
  const awaited = [...decidersWithSteps, ...sending].flatMap(({ device, role: name }) => {
    const script = env.scripts[name];
    if (script === undefined || (device === env.device.id && name === env.script.role)) return [];
    const isFinalMessage = (label: string): boolean =>
      required.includes(name)
        ? !remainingAfter(script, [label], view.over).mayAct
        : !remainingAfter(script, [label], unneeded).maySend;
    // A step with `toEach` has one event for each receiver, so its label alone does not show that
    // the step is finished.
    const addressed = new Set(
      scriptFacts(script).nodes.flatMap((node) => ("toEach" in node ? node.label : [])),
    );
    const labels = messagesIn(script.steps, name).filter((label) => !addressed.has(label));
    return { device, role: name, last: labels.filter(isFinalMessage) };
  });
  const decisive = [...decisiveRoles(role.env), ...receivingFamilies(env, awaited)];
  if (awaited.length === 0) return undefined;
  const loops = new Set(scripts.flatMap(({ streams = [] }) => streams.map(({ loop }) => loop)));
  return { awaited, decisive, ...(loops.size > 0 && { loops: [...loops] }) };
}

/**
 * Decides from the ledger whether the other roles' steps after this role's end have succeeded
 * (`"keep"`) or failed (`"undo"`). Returns `undefined` while they may do either.
 */
export function laterDecision(
  { ledger, session, past }: Author,
  { awaited, decisive, loops = [] }: LaterSteps,
): Decision | undefined {
  const records = causalRecords({ ledger, session, past });
  const segments = loops.flatMap((loop) => calleesOf(ledger, session.id, loop));
  const hasSent = (device: string, step: string): boolean =>
    [session, ...segments.map((each) => each.session)].some(({ id }) =>
      ledger
        .events({ session: id, step, authors: [device] })
        .some((event) => past.isComplete(event)),
    );
  const areStepsOver = awaited.every(
    ({ device, role, last }) =>
      records.endOf(role, device).hasReturned || last.some((step) => hasSent(device, step)),
  );
  const statuses = decisive.map((role) =>
    membersOf(session.participants, role).map((member) => records.endOf(role, member).status),
  );
  if (areStepsOver || statuses.every((members) => members.includes("completed"))) return "keep";
  return statuses.some((members) => members.every((status) => status === "aborted"))
    ? "undo"
    : undefined;
}
