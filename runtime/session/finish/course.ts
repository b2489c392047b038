/** Reads from a session's events which steps are over and which branches were taken, so that nobody waits for a step that never comes. */
import type { Script, ScriptBody, ScriptNode } from "../../../dsl/projection/script.ts";
import { allNodes, bodiesIn, isEventWrite } from "../../../dsl/projection/script.ts";
import { labelOf } from "../../event/addressed.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { completedStep, confirmedStep, openedStep } from "../../event/record.ts";
import { callSiteOf, membersOf } from "../../event/session.ts";
import type { Session } from "../../event/session.ts";
import { getOrMake } from "../../get-or-make.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { recentSessions } from "../../ledger/live.ts";
import { sessionOn } from "../journal/erase.ts";
import type { RoleEnv } from "../role/role-env.ts";
import type { Course } from "./remaining.ts";

export interface SessionCourse extends Course {
  /** The sessions of a call. Absent if the ledger cannot list them. */
  readonly callees?: (label: string) => readonly Session[];
  /** Steps in optional calls count too, although the session can succeed without them. */
  readonly hasOptionalCalls?: boolean;
}

/** @param returned a role whose script has returned, although no record may show that yet */
export function courseOf(
  { ledger, session, scripts }: Pick<RoleEnv, "ledger" | "session" | "scripts">,
  returned?: string,
): SessionCourse {
  const events = ledger.events({ session: session.id });
  const hasReturned = ({ role }: Script): boolean =>
    role === returned ||
    events.some(
      ({ author, step }) =>
        author === session.participants[role] &&
        (step === confirmedStep(role) || step === completedStep(role)),
    );
  const over = Object.values(scripts)
    .filter(
      (script) => typeof session.participants[script.role] === "string" && hasReturned(script),
    )
    .flatMap(({ steps }) => allNodes(steps))
    .flatMap((node) => ("from" in node || node.instruction === "RunSubProtocol" ? node.label : []));
  const closed = new Map<string, Set<string>>();
  for (const { role, steps } of Object.values(scripts)) {
    const players = membersOf(session.participants, role);
    const sent = new Set(
      events.flatMap(({ author, step }) => (players.includes(author) ? labelOf(step) : [])),
    );
    for (const label of sent)
      for (const { choice, branch } of closedBy(label, steps))
        getOrMake(closed, choice, () => new Set()).add(branch);
  }
  const callees = (label: string): readonly Session[] => calleesOf(ledger, session.id, label);
  return { over: new Set(over), closed, ...("state" in ledger && { callees }) };
}

/** By opening record, because each look at a session reads all of them. */
const calls = new WeakMap<
  SignedEvent,
  { readonly session?: Session | undefined; readonly site?: string }
>();

function calleesOf(ledger: Ledger, parent: string, label: string): readonly Session[] {
  return recentSessions(ledger).flatMap(({ id }) => {
    const [opening] = ledger.events({ session: id, step: openedStep });
    const call =
      opening &&
      getOrMake(calls, opening, () => {
        const session = sessionOn(ledger, id);
        const site = session && callSiteOf(session.origin);
        return site === undefined ? {} : { session, site: `${site.parent} ${site.label}` };
      });
    return call?.site === `${parent} ${label}` ? (call.session ?? []) : [];
  });
}

/** The branches that a role has left for good once it has sent this message. */
function closedBy(
  label: string,
  body: ScriptBody,
): readonly { readonly choice: string; readonly branch: string }[] {
  const sends = (nodes: ScriptBody): boolean =>
    allNodes(nodes).some((node) => isEventWrite(node) && node.label === label);
  const [node, other] = body.filter((each) => sends([each]));
  if (node === undefined || other !== undefined || repeats(body.slice(body.indexOf(node) + 1)))
    return [];
  const bodies = bodiesIn<ScriptNode>(node).filter(sends);
  if (node.instruction === "Loop" && repeats([node])) return [];
  const inner = bodies.length === 1 ? bodies.flatMap((each) => closedBy(label, each)) : [];
  if (node.instruction !== "Branch" || bodies.some(repeats)) return inner;
  const others = Object.entries(node.branches).filter(([, each]) => !sends(each));
  return [...inner, ...others.map(([branch]) => ({ choice: node.label, branch }))];
}

/** Whether the body can return to a loop around it. */
function repeats(body: ScriptBody): boolean {
  const nodes = allNodes(body);
  const inner = new Set(nodes.flatMap((node) => (node.instruction === "Loop" ? node.label : [])));
  return nodes.some((node) => node.instruction === "Again" && !inner.has(node.label));
}
