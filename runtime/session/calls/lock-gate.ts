/**
 * Makes a role that takes no part in an acquire wait for the lock before it writes or calls inside the critical
 * section. Rule AURA1515 orders such steps for `acquire`, but not for a plain `call` of `takeLock`, or in scripts
 * generated before the rule. The scripts of the lock's players show which steps they are.
 */
import { ProtocolError } from "../../../dsl/errors.ts";
import { allNodes, bodiesIn } from "../../../dsl/projection/script.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { labelOf } from "../../event/addressed.ts";
import { completedStep, openedStep, readRecord } from "../../event/record.ts";
import { membersOf } from "../../event/session.ts";
import { iterationOf } from "../../interpreter/counts.ts";
import { nodeOf } from "../../interpreter/frames.ts";
import type { InterpreterState } from "../../interpreter/instruction.ts";
import { recentSessions } from "../../ledger/live.ts";
import { childSession } from "../../origin/child-session.ts";
import type { Task } from "../../task.ts";
import { abortWatch, startAgain } from "../../wait/aborts.ts";
import type { SessionWait } from "../../wait/aborts.ts";
import { waitFor } from "../../wait/watch.ts";
import { sessionDuration } from "../role/duration.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { GIVE_LOCK, TAKE_LOCK } from "./lock-protocols.ts";

type CallNode = Extract<ScriptNode, { readonly instruction: "RunSubProtocol" }>;

interface CriticalSection {
  readonly acquire: CallNode;
  /** Steps that occur only after the acquire. */
  readonly labels: ReadonlySet<string>;
  /** Those of them that run at most once per acquire. */
  readonly unrepeated: ReadonlySet<string>;
}

/** Waits before the step's action until the locks around it are held. Returns the error if they are not acquired. */
export type LockGate = (state: InterpreterState, label: string) => Task<ProtocolError | undefined>;

/** `undefined` if the role takes part in every acquire, which is the usual case. */
export function lockGate(
  env: RoleEnv,
  waitAt: (label: string) => SessionWait,
): LockGate | undefined {
  const sections = Object.values(env.scripts)
    .flatMap(sectionsOf)
    .filter(({ acquire }) => !Object.values(acquire.roles).includes(env.script.role));
  if (sections.length === 0) return undefined;
  return function* ({ frames, performed }, label) {
    const node = nodeOf(frames)?.instruction;
    if (node !== "WriteToLedger" && node !== "RunSubProtocol") return undefined;
    const done = iterationOf(performed, node === "WriteToLedger" ? "write" : "call", label);
    for (const section of sections.filter(({ labels }) => labels.has(label))) {
      const error = yield* awaitLock(
        section,
        section.unrepeated.has(label) ? done : 0,
        env,
        waitAt(label),
      );
      if (error !== undefined) return error;
    }
    return undefined;
  };
}

function sectionsOf({ steps }: Script): readonly CriticalSection[] {
  const all = allNodes(steps);
  if (!all.some((node) => isCallOf(GIVE_LOCK, node))) return [];
  const labelsOf = (nodes: readonly ScriptNode[]): readonly string[] =>
    nodes.flatMap(({ label }) => label ?? []);
  return [steps, ...all.flatMap(bodiesIn<ScriptNode>)].flatMap((body) =>
    body.flatMap((acquire, index) => {
      if (!isCallOf(TAKE_LOCK, acquire) || acquire.onAbort !== undefined) return [];
      const end = body.findLastIndex((node) => isCallOf(GIVE_LOCK, node));
      const inside = allNodes(body.slice(index + 1, end > index ? end : undefined));
      const outside = all.filter((node) => node.instruction !== "Return" && !inside.includes(node));
      const labels = labelsOf(inside).filter((label) => !labelsOf(outside).includes(label));
      const looped = labelsOf(
        allNodes<ScriptNode>(inside.filter((node) => node.instruction === "Loop")),
      );
      const unrepeated = labels.filter((label) => !looped.includes(label));
      return [{ acquire, labels: new Set(labels), unrepeated: new Set(unrepeated) }];
    }),
  );
}

function isCallOf(protocol: string, node: ScriptNode): node is CallNode {
  return node.instruction === "RunSubProtocol" && node.script.protocol === protocol;
}

/** Waits until this iteration of the section's acquire has succeeded; otherwise returns why not. */
function* awaitLock(
  section: CriticalSection,
  iteration: number,
  env: RoleEnv,
  wait: SessionWait,
): Task<ProtocolError | undefined> {
  const { ledger, session, time } = env;
  const { label, roles } = section.acquire;
  const missing = membersOf(session.participants, roles["holder"] ?? "");
  const aborted = abortWatch(wait);
  const end = yield* waitFor({
    ...aborted,
    // The nested session's id depends on params that this role may not know.
    listen: (wake) => ledger.subscribe(wake),
    check: () => (isAcquired(section, iteration, env) ? "held" : aborted.check()),
    deadline: time.epoch() + sessionDuration(env),
    atDeadline: () => {
      const what = `this step needs the lock of '${label}', which was not acquired in time`;
      return new ProtocolError({
        code: "Timeout",
        what,
        todo: startAgain,
        where: wait.place,
        missing,
      });
    },
    missing: () => missing,
  });
  return end === "held" ? undefined : end;
}

function isAcquired(
  { acquire, labels }: CriticalSection,
  iteration: number,
  { ledger, session, device }: RoleEnv,
): boolean {
  const players = Object.values(acquire.roles).flatMap((role) =>
    membersOf(session.participants, role),
  );
  const isEntered = ledger
    .events({ session: session.id, authors: [...new Set([...players, device.id])] })
    .some((event) => event.iteration >= iteration && labels.has(labelOf(event.step)));
  if (isEntered) return true;
  const ends = new Set(Object.keys(acquire.roles).map(completedStep));
  return recentSessions(ledger).some(({ id, protocol }) => {
    if (protocol !== TAKE_LOCK) return false;
    const [opened] = ledger.events({ session: id, step: openedStep }).map(readRecord);
    if (opened?.kind !== "opened") return false;
    const { params, digest } = opened.session;
    const call = { ...acquire, script: { protocol, digest }, iteration, params };
    if (childSession(session, call).id !== id) return false;
    return ledger.events({ session: id, authors: players }).some(({ step }) => ends.has(step));
  });
}
