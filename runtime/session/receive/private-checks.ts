/**
 * Coordinates quorums that a role checks with a private `accept`: one passed in its `actions`,
 * which the other roles cannot see. That check can reject a contribution that the others count.
 * Their own quorum therefore does not show that the step is over, and members must keep
 * contributing. For example, a step needs two of three bids, and the buyer's private check rejects
 * the first. After two bids the bidders see a quorum, but the buyer still needs the third.
 *
 * Such a role announces these steps in a record when it starts. After each, it writes a *tally*: a
 * record of the contributions that it counted, which tells the others that it needs no more.
 */
import type { Script } from "../../../dsl/projection/script.ts";
import { isComputedPayload } from "../../event/computed.ts";
import { membersOf } from "../../event/session.ts";
import { leading, nodeAfter } from "../../interpreter/frames.ts";
import type { InterpreterState, Wanted } from "../../interpreter/instruction.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import type { EventsWait } from "../../interpreter/wait-rule.ts";
import { recordsIn } from "../../ledger/role-records.ts";
import type { Task } from "../../task.ts";
import { abortWatch } from "../../wait/aborts.ts";
import type { SessionWait } from "../../wait/aborts.ts";
import { waitFor } from "../../wait/watch.ts";
import type { Watch } from "../../wait/watch.ts";
import type { Receiver } from "../role/receivers.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { hasTally, tallyStep, writeEntries } from "../send/tally.ts";
import type { EventWriter } from "../send/write.ts";
import { quorumWatch } from "./quorum.ts";
import type { QuorumWait } from "./quorum.ts";

/**
 * The label in the step name of the record that announces a role's private checks. It cannot
 * collide with a step's label, which begins with a capital letter.
 */
const CHECKS = "checks";

/**
 * Records on the ledger which quorums this role checks with an `accept` that the other roles cannot
 * see. Call it when the outermost role starts: the record covers its calls, which other roles may
 * enter much earlier.
 */
export function announceChecks(env: RoleEnv, writer: EventWriter): void {
  const { ledger, session, script, device } = env;
  const checked = checkedSteps(script);
  if (checked.length === 0) return;
  const step = tallyStep(script.role, CHECKS);
  const isWritten = ledger.events({ session: session.id, step, authors: [device.id] }).length > 0;
  if (!isWritten) writeEntries({ env, writer }, step, checked);
}

/**
 * Lists the quorums that this role collects from another role and checks with a private `accept`,
 * including those of its calls. Each entry has the step's path, such as `Stay.Bid`, and the
 * collecting role's name in that step's session.
 */
function checkedSteps(script: Script, prefix = ""): readonly (readonly [string, string])[] {
  return scriptFacts(script).nodes.flatMap((node) => {
    if (node.instruction === "RunSubProtocol")
      return checkedSteps(node.script, `${prefix}${node.label}.`);
    const isQuorum = node.instruction === "AwaitThreshold" && node.atLeast !== "all";
    return isQuorum && "isPrivatelyChecked" in node && node.from !== script.role
      ? [[prefix + node.label, script.role] as const]
      : [];
  });
}

/**
 * Returns the roles, each with its device, that have announced a private `accept` for this step.
 * Announcements are in the outermost session, and map each step's path to the collecting role.
 */
function checkersOf(env: RoleEnv, label: string): readonly Receiver[] {
  let root = env;
  let path = label;
  for (let from = env.call?.from; from !== undefined; from = root.call?.from) {
    root = from.env;
    path = `${from.label}.${path}`;
  }
  const { id, segment, participants } = root.session;
  return Object.keys(participants)
    .flatMap((role) =>
      env.ledger.events({ session: segment?.of ?? id, step: tallyStep(role, CHECKS) }),
    )
    .flatMap(({ author, payload }) => {
      // The record reuses the format of commitments, so its entries are in the field `hashes`.
      const role = isComputedPayload(payload) ? payload.hashes[path] : undefined;
      const plays = role !== undefined && Object.hasOwn(env.session.participants, role);
      return plays && membersOf(env.session.participants, role).includes(author)
        ? [{ role, device: author }]
        : [];
    });
}

/**
 * Checks whether other roles wait for this role's tally of the step: its record of the
 * contributions that it counted.
 */
export function owesTally(env: RoleEnv, label: string): boolean {
  return checkersOf(env, label).some(
    ({ role, device }) => role === env.script.role && device === env.device.id,
  );
}

/**
 * Returns the other collecting roles that may still need contributions, whatever this role has
 * counted.
 */
export function stillCollecting(env: RoleEnv, { label, iteration }: Wanted): readonly Receiver[] {
  return checkersOf(env, label).filter(
    (each) =>
      each.role !== env.script.role &&
      !hasTally(env, each, label, iteration) &&
      !recordsIn(env.ledger, env.session.id).endOf(each.role, each.device).hasEnded,
  );
}

/**
 * Returns a watch that ends when a member's contribution is not needed any more: the quorum is met
 * and no role with a private `accept` is still collecting, or the deadline has passed, or the step
 * has failed.
 */
export function contributionWatch(
  env: RoleEnv,
  wanted: Wanted,
  quorum: QuorumWait,
): Watch<unknown, unknown> {
  const watch = quorumWatch(quorum);
  const isMet = (): boolean => quorum.collector.count >= quorum.need;
  const isNeeded = (): boolean =>
    stillCollecting(env, wanted).length > 0 && !quorum.scope.aborts().decided;
  return {
    ...watch,
    check: () => (isMet() && isNeeded() ? undefined : watch.check()),
    atDeadline: () => (isMet() ? watch.check() : watch.atDeadline()),
  };
}

/** A collect that this role has just finished. */
interface Collected {
  readonly wait: EventsWait;
  readonly state: InterpreterState;
  /** The epoch at which this role began to wait for the contributions. */
  readonly since: number;
}

/**
 * Keeps a role in a collect until the role whose message it awaits next has finished that collect
 * too. Otherwise that message's deadline would run while its sender still waits for further
 * members.
 */
export function* awaitCollectors(
  env: RoleEnv,
  { wait: { wanted, within, date, notBefore }, state, since }: Collected,
  waitAt: () => SessionWait,
): Task<void> {
  const missing = (): readonly string[] =>
    stillCollecting(env, wanted)
      .filter(({ role }) => nextStepWaitsFor(state, role))
      .map(({ device }) => device);
  if (missing().length === 0) return;
  const scope = waitAt();
  const end = Math.max(date?.() ?? since + within, notBefore?.() ?? 0);
  yield* waitFor({
    ...abortWatch(scope),
    check: () => missing().length === 0 || scope.aborts().decided || undefined,
    deadline: env.keepDeadline(`tally ${wanted.label} ${wanted.iteration}`, end),
    atDeadline: () => true,
    kind: "EventMatching",
    need: 1,
    missing,
    onWaiting: scope.onWaiting,
  });
}

/** Checks whether this role's next step, in every branch, waits for a message from `role`. */
function nextStepWaitsFor({ frames }: InterpreterState, role: string): boolean {
  const next = nodeAfter(frames);
  const firsts = next === undefined ? [] : leading([next]);
  return (
    firsts.length > 0 &&
    firsts.every((node) => node.instruction === "AwaitEvent" && node.from === role)
  );
}
