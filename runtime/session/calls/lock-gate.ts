/**
 * Scripts generated before rule AURA1515 can have a role outside an `acquire` that writes or calls
 * inside the critical section. The lock players' scripts show such steps, so the role waits for the lock.
 */
import { ProtocolError } from "../../../dsl/errors.ts";
import { allNodes, bodiesIn } from "../../../dsl/projection/script.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { completedStep, openedStep, readRecord } from "../../event/record.ts";
import { childSession, membersOf } from "../../event/session.ts";
import type { ContextOptions } from "../run/context.ts";
import type { Task } from "../../task.ts";
import { lookUntil, lookingForAbort, startAgain } from "../receive/quorum.ts";
import type { SessionWait } from "../receive/quorum.ts";
import { sessionDuration } from "../role/duration.ts";
import { GIVE_LOCK, TAKE_LOCK } from "./session-locks.ts";
import { recentSessions } from "../../ledger/live.ts";

type CallNode = Extract<ScriptNode, { readonly instruction: "RunSubProtocol" }>;

export interface CriticalSection {
  readonly acquire: CallNode;
  /** Steps that occur only after the acquire. */
  readonly labels: ReadonlySet<string>;
  /** Those of them that run at most once per acquire. */
  readonly unrepeated: ReadonlySet<string>;
}

/** The critical sections whose acquire this role takes no part in. */
export function foreignSections({
  script,
  scripts = {},
}: ContextOptions): readonly CriticalSection[] {
  return Object.values(scripts)
    .flatMap(sectionsOf)
    .filter(({ acquire }) => !Object.values(acquire.roles).includes(script.role));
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
export function* awaitLock(
  section: CriticalSection,
  iteration: number,
  options: ContextOptions,
  wait: SessionWait,
): Task<ProtocolError | undefined> {
  const { ledger, session, time } = options;
  const { label, roles } = section.acquire;
  const missing = membersOf(session.participants, roles["holder"] ?? "");
  const aborted = lookingForAbort(wait);
  let stop = (): void => undefined;
  try {
    const end = yield* lookUntil({
      ...aborted,
      // The nested session's id depends on params that this role may not know.
      listen: (hear) => void (stop = ledger.subscribe(hear)),
      look: () => (isAcquired(section, iteration, options) ? "held" : aborted.look()),
      deadline: time.epoch() + sessionDuration(options),
      late: () => {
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
  } finally {
    stop();
  }
}

function isAcquired(
  { acquire, labels }: CriticalSection,
  iteration: number,
  { ledger, session, device }: ContextOptions,
): boolean {
  const players = Object.values(acquire.roles).flatMap((role) =>
    membersOf(session.participants, role),
  );
  const isEntered = ledger
    .events({ session: session.id, authors: [...new Set([...players, device.id])] })
    .some((event) => event.iteration >= iteration && labels.has(event.step.split(".", 1)[0] ?? ""));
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
