/**
 * Decides whether to keep the side effect of an action that computed an optional message, one that
 * the session can continue without. The effect is kept if a receiver has *counted* the message,
 * that is, continued with it, and otherwise undone. On request, receivers list the messages that
 * they counted in ledger records called *tallies*.
 */
import { addressedStep } from "../../event/addressed.ts";
import { membersOf } from "../../event/session.ts";
import { voteStep } from "../../event/vote.ts";
import { majorityOf } from "../../interpreter/wait-rule.ts";
import { recordsIn } from "../../ledger/role-records.ts";
import type { RoleEnd } from "../../ledger/role-records.ts";
import { consensusState } from "../receive/votes.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import type { Finishing } from "../finish/complete.ts";
import type { Site } from "../journal/effect.ts";
import { receiversOf } from "../role/receivers.ts";
import type { Receiver, Receivers } from "../role/receivers.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { REQUEST, tallyStep, writeNote } from "../send/tally.ts";
import type { DecisionOrMissing } from "./decision.ts";

/** The role that wrote a message. */
export interface Author extends Pick<RoleEnv, "ledger" | "device" | "past"> {
  readonly session: Pick<RoleEnv["session"], "id" | "participants">;
  readonly script: Pick<RoleEnv["script"], "role">;
}

/** One message of this device, in one iteration of its step. */
export interface Message {
  readonly label: string;
  /**
   * The event's step name: the label, plus the addressee if each member of a family gets its own
   * message.
   */
  readonly step: string;
  readonly iteration: number;
  /**
   * The receivers that may count the message, that is, continue with it. It is `"vote"` if the
   * author's family votes on it instead, and `undefined` if it always counts.
   */
  readonly receivers: Receivers;
}

/** Returns the message whose payload the action computes, if any. */
export function messageOf(
  env: RoleEnv,
  { call, to }: Pick<Site, "call" | "to">,
): Message | undefined {
  const [purpose, label = "", iteration] = call.split(" ");
  if (purpose !== "payload") return undefined;
  const step = to === undefined ? label : addressedStep(label, to);
  return { label, step, iteration: Number(iteration), receivers: receiversOf(env, label, to) };
}

/**
 * Writes the record that asks the other roles for their tallies.
 */
export function requestTallies(role: Finishing): void {
  writeNote(role, REQUEST);
}

/** Returns this device's event for the message, if it has been written. */
export function eventOf(env: Author, { step, iteration }: Message): SignedEvent | undefined {
  return recordOf(env, env.device.id, step, iteration);
}

/**
 * Returns `keep` once a receiver has counted the message, and `undo` once none can. Until then, it
 * lists the devices whose records are missing.
 */
export function messageVerdict(env: Author, message: Message): DecisionOrMissing {
  const { receivers } = message;
  if (receivers === undefined) return { decision: "keep", missing: [] };
  if (receivers === "vote") return voteVerdict(env, message);
  const counts = receivers.map((receiver) => hasCounted(env, message, receiver));
  if (counts.includes(true)) return { decision: "keep", missing: [] };
  const missing = receivers.flatMap(({ device }, at) => (counts[at] === undefined ? device : []));
  return { decision: missing.length === 0 ? "undo" : undefined, missing };
}

/**
 * Checks whether a receiver has counted the optional message, that is, continued with it. Returns
 * `undefined` while it still may.
 */
function hasCounted(
  env: Author,
  message: Message,
  { role, device }: Receiver,
): boolean | undefined {
  const sent = eventOf(env, message);
  const tally = recordOf(env, device, tallyStep(role, message.label), message.iteration);
  if (tally !== undefined) return sent !== undefined && tallyLists(tally, sent);
  const { afterLastStep: end, hasEnded, isCompleted } = endOf(env, role, device);
  if (end === undefined) return undefined;
  if (sent === undefined || !env.past.isBefore(sent.hash, end.hash)) return false;
  if (!hasEnded) return undefined;
  // The receiver has ended with the message in its causal past, but without a tally, the record of
  // the messages that it used. Assume that it used the message if it was not asked for tallies in
  // time, or completed in a session stored by an earlier release, which wrote none.
  const request = recordOf(env, env.device.id, REQUEST);
  if (request === undefined || request.nonce > sent.nonce) return true;
  return isCompleted && recordOf(env, device, tallyStep(role)) === undefined;
}

/** Checks whether the tally, which maps authors to event hashes, lists the event. */
function tallyLists({ payload }: SignedEvent, { author, hash }: SignedEvent): boolean {
  return Reflect.get(Object(Reflect.get(Object(payload), "hashes")), author) === hash;
}

/**
 * Decides whether to keep the side effect behind a message with `failover`, for which the author's
 * family votes on whether it arrived in time.
 */
function voteVerdict(env: Author, { label, iteration }: Message): DecisionOrMissing {
  const family = membersOf(env.session.participants, env.script.role);
  const voteOf = (member: string, round: number): unknown =>
    recordOf(env, member, voteStep(label, round), iteration)?.payload;
  const consensus = consensusState(
    (round) =>
      family.map((each) => voteOf(each, round)).filter((vote) => typeof vote === "boolean"),
    true,
    { size: family.length, majority: majorityOf(family) },
  );
  if ("outcome" in consensus) return { decision: consensus.outcome ? "keep" : "undo", missing: [] };
  // If the vote has no outcome, no role has continued with the message.
  const missing = family.filter((member) => !endOf(env, env.script.role, member).hasEnded);
  return { decision: missing.length === 0 ? "undo" : undefined, missing };
}

/** Returns the ledger's records of how a role ended on a device. */
function endOf(env: Author, role: string, device: string): RoleEnd {
  return recordsIn(env.ledger, env.session.id, (versions) => soleVersion(env, versions)).endOf(
    role,
    device,
  );
}

/**
 * Returns an author's event for a step, once its causal past has arrived, unless the author has
 * equivocated.
 */
function recordOf(
  env: Author,
  author: string,
  step: string,
  iteration = 0,
): SignedEvent | undefined {
  return soleVersion(
    env,
    env.ledger.events({ session: env.session.id, step, iteration, authors: [author] }),
  );
}

/**
 * Returns the only event of a slot (one author, step and iteration), once its causal past has
 * arrived. Returns `undefined` if the author has equivocated.
 */
function soleVersion(
  { past }: Author,
  [event, other]: readonly SignedEvent[],
): SignedEvent | undefined {
  return event !== undefined && other === undefined && past.isComplete(event) ? event : undefined;
}
