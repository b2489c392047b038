/**
 * Decides a message's `status` in the history, and which roles may see it. A message has *counted*
 * if a receiver continued with it, and not if it was rejected or came too late.
 *
 * The ledger holds the message in either case. A host records what its own roles have counted
 * (`step-counts.ts`). For any other receiver, this file infers it from later events.
 * A message that has counted can still be discarded, if its block loses a race or the optional call
 * around it fails; `finality.ts` decides that.
 *
 * A *family* is a role played by several devices, and a *collect* waits for its members' messages.
 */
import type { MessageStatus } from "../../../dsl/application/history.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { recordsIn } from "../../ledger/role-records.ts";
import type { Message, Receiver } from "./message.ts";
import { hasAborted, finalityInOwnRaces, finalityOf } from "./finality.ts";
import { hasCounted, hasEndedWait, stepCountOf } from "./step-counts.ts";
import type { StepCount } from "./step-counts.ts";

/** A host's knowledge of its own roles, beyond the ledger. */
export interface HostKnowledge {
  /** The host's devices. `stepCounts` records which messages their roles have counted. */
  readonly devices: readonly string[];
  readonly stepCounts: () => readonly StepCount[];
  /**
   * The source of `stepCounts`. Counts `rebuilt` by a replay lack the lost race blocks and failed
   * calls, which a replay skips.
   */
  readonly origin: "stored" | "rebuilt";
}

/** A role of the outermost session, on one device. */
export interface Viewer {
  readonly role: string;
  readonly device: string;
}

/**
 * The outcome of a receiver's wait for a message.
 *
 * - `counted`: the receiver continued with the message.
 * - `uncounted`: it continued without the message, or the message is faulty.
 * - `passed`: the ledger shows that the wait is over, but not whether it used the message.
 * - `open`: the wait is not known to have ended.
 */
type WaitOutcome = "counted" | "uncounted" | "passed" | "open";

export function statusOf(message: Message, host: HostKnowledge): MessageStatus {
  const finality = finalityOf(message);
  if (finality === "discarded") return finality;
  const status = receiversStatus(message, host);
  return status === "counted" && finality === "provisional" ? finality : status;
}

/** Checks whether the viewer sends the message or waits for it. */
export function concerns(message: Message, viewer: Viewer): boolean {
  return isAuthor(message, viewer) || receiverFor(message, viewer) !== undefined;
}

/**
 * Checks whether the history may show a message to a viewer. An author always knows it. A receiver
 * knows it once it has counted it, or may have. A receiver on another host is assumed to know every
 * valid message sent to it, except its own family's contributions to a collect.
 */
export function isKnownTo(message: Message, viewer: Viewer, host: HostKnowledge): boolean {
  if (isAuthor(message, viewer)) return true;
  const receiver = receiverFor(message, viewer);
  if (receiver === undefined) return false;
  const outcome = outcomeOf(message, receiver, viewer.device, host);
  if (outcome === "counted" || outcome === "passed") return true;
  // A member must not see the others' contributions while it can still choose its own.
  if (isFaulty(message) || (receiver.isCollecting && receiver.role === message.role)) return false;
  if (!host.devices.includes(viewer.device)) return true;
  // A replay skips failed calls and the blocks that lost a race, so assume that the role had
  // continued with their messages.
  return host.origin === "rebuilt" && finalityOf(message) === "discarded";
}

function isAuthor({ event, scope, role }: Message, viewer: Viewer): boolean {
  return event.author === viewer.device && scope.outerRole(role) === viewer.role;
}

function receiverFor({ scope, receivers }: Message, viewer: Viewer): Receiver | undefined {
  return receivers.find(
    ({ role, devices }) => scope.outerRole(role) === viewer.role && devices.includes(viewer.device),
  );
}

/**
 * Combines the receivers' outcomes into a status. It is `disputed` if one role counted the message
 * and others, which can do without it, did not. It is `sent` while the outcome is open. A member
 * nearly always counts its own contribution, so the author's family decides only if no other role
 * receives it.
 */
function receiversStatus(message: Message, host: HostKnowledge): MessageStatus {
  const others = message.receivers.filter(({ role }) => role !== message.role);
  const deciders = others.length > 0 ? others : message.receivers;
  if (deciders.length === 0) return "counted";
  const outcomes = deciders.map((each) => roleOutcome(message, each, host));
  const having = (outcome: WaitOutcome): readonly Receiver[] =>
    deciders.filter((_, at) => outcomes[at] === outcome);
  const isCounted = outcomes.includes("counted");
  const notCounting = having("uncounted");
  if (notCounting.length > 0)
    return isCounted && notCounting.every(({ isPartial }) => isPartial) ? "disputed" : "uncounted";
  const isOwn = ({ devices }: Receiver): boolean =>
    devices.some((device) => host.devices.includes(device));
  const open = having("open").filter(isOwn);
  if (isCounted) return open.length === 0 ? "counted" : "sent";
  const isOver = open.length > 0 && open.every(({ role }) => hasAborted(message.scope, role));
  return isOver || isFaulty(message) ? "uncounted" : "sent";
}

/**
 * Returns the outcome for a receiving role. A family has counted a message if any of its members
 * has.
 */
function roleOutcome(message: Message, receiver: Receiver, host: HostKnowledge): WaitOutcome {
  const outcomes = new Set<WaitOutcome>();
  for (const device of receiver.devices)
    if (outcomes.add(outcomeOf(message, receiver, device, host)).has("counted")) return "counted";
  return outcomes.has("uncounted") ? "uncounted" : outcomes.has("passed") ? "passed" : "open";
}

/**
 * Returns the outcome of one device's wait for a message: from the host's own counts if it has
 * them, and otherwise as far as the ledger shows.
 */
function outcomeOf(
  message: Message,
  receiver: Receiver,
  device: string,
  host: HostKnowledge,
): WaitOutcome {
  const { role, isPartial } = receiver;
  const { event, scope, node } = message;
  const { ledger, monitor } = scope;
  const { session, author, iteration } = event;
  if (ledger.equivocation(event).length > 0) return "uncounted";
  const { label } = node;
  const stepCount = stepCountOf(host.stepCounts(), { session, role, label });
  if (stepCount !== undefined && hasEndedWait(stepCount, device, iteration))
    return hasCounted(stepCount, author, iteration) ? "counted" : "uncounted";
  const hasPassed =
    recordsIn(ledger, session).endOf(role, device).hasReturned ||
    monitor.hasWaited({ role, device }, { label, iteration }, scope.heads);
  if (!hasPassed) return "open";
  if (isFaulty(message) || finalityInOwnRaces(message).includes("discarded")) return "uncounted";
  return !isPartial || wasNeeded(message, receiver, device) ? "counted" : "passed";
}

/**
 * Checks whether a receiver must have counted the message, because it continued when only as many
 * messages existed as it needs. For example, a quorum of 2 that had seen exactly 2 has counted
 * both.
 */
function wasNeeded(message: Message, { role, need }: Receiver, device: string): boolean {
  if (need === 0) return false;
  const { event, scope, node } = message;
  const { ledger, monitor } = scope;
  const { session, step, iteration } = event;
  const isPassedAt = (heads: readonly SignedEvent[]): boolean =>
    monitor.hasWaited({ role, device }, { label: node.label, iteration }, heads);
  const sent = ledger.events({ session, step, iteration });
  if (sent.length === need && isPassedAt(scope.heads)) return true;
  // Look only at the causal past of the receiver's next event, so that messages that arrived later
  // cannot change the status.
  const next =
    ledger.events({ session, authors: [device] }).find((own) => isPassedAt([own])) ??
    recordsIn(ledger, session).endOf(role, device).completion;
  if (next === undefined) return false;
  const seen = new Set([next.hash]);
  for (const hash of seen) {
    const earlier = ledger.get(hash);
    if (earlier === undefined) return false;
    if (earlier.session === session) for (const parent of earlier.parents) seen.add(parent);
  }
  return seen.has(event.hash) && sent.filter(({ hash }) => seen.has(hash)).length === need;
}

/** Checks whether the message violates the protocol, or is part of an equivocation. */
function isFaulty({ event, scope: { ledger, monitor } }: Message): boolean {
  return monitor.judge(event).status === "violates" || ledger.equivocation(event).length > 0;
}
