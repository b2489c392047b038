/**
 * Converts a signed event to a *moment*, a row of the explorer's diagram, in the *lane* (column) of
 * the role that wrote it. An event is either a protocol message, the decision of a race, or one of
 * the runtime's own records, such as an opening or an abort.
 */
import { addresseeOf } from "../../runtime/event/addressed.ts";
import { clockedStep, isClockStep } from "../../runtime/event/commit.ts";
import {
  callsStep,
  progressStep,
  computedStep,
  isComputedStep,
  KEY_STEP,
} from "../../runtime/event/computed.ts";
import { isRulingOf, wonStep } from "../../runtime/event/race.ts";
import { openedStep, recordStep } from "../../runtime/event/record.ts";
import type { SessionRecord } from "../../runtime/event/record.ts";
import { printable } from "../../runtime/event/show.ts";
import { votedLabel } from "../../runtime/event/vote.ts";
import type { ReceiptEvent } from "../../runtime/index.ts";
import { valueInWords } from "../../runtime/receipt/words.ts";
import { callOf, ownStep } from "../output/receipt-calls.ts";
import type { ReceiptCall } from "../output/receipt-calls.ts";
import { timeText } from "./model.ts";
import type { Lane, Moment, ShownCall, ShownStep } from "./model.ts";
import { payloadText, withDurations } from "./reworded.ts";
import { partyName, withNames } from "./signed-lanes.ts";

/** The facts about a session that are needed to describe any of its events. */
export interface SignedScene {
  /** The diagram's columns. A lane is appended for each author that has none. */
  readonly lanes: Lane[];
  /** All steps, including those inside calls. */
  readonly steps: readonly ShownStep[];
  /** The sessions of the nested calls. */
  readonly calls: readonly ReceiptCall[];
  /** The decoded record of each event, by the event's hash. */
  readonly records: ReadonlyMap<string, SessionRecord>;
  /** The epoch of the first event. */
  readonly start: number;
  /** The length of an epoch in milliseconds. */
  readonly epochMs: number;
}

/** The fields of a moment that depend on the kind of event. `momentOf` supplies the rest. */
type MomentParts = Pick<Moment, "text"> & Partial<Moment>;

/**
 * Converts an event to a row of the diagram. If its author has no lane yet, this adds one to
 * `scene.lanes`.
 */
export function momentOf(event: ReceiptEvent, scene: SignedScene): Moment {
  const { lanes, start } = scene;
  const call = callOf(scene, event);
  const own = { ...event, step: ownStep(event, call) };
  const eventSession = sessionOfCall(call, scene.steps);
  const lane = laneOf(
    event.author,
    lanes,
    possibleAuthorRoles(own.step, eventSession) ?? eventSession.players,
  );
  const { more = "", ...description } =
    describeMessage(own, eventSession, scene) ??
    describeRaceDecision(own, eventSession) ??
    (call && describeCallRecord(own, call, scene)) ??
    describeRuntimeRecord(own, eventSession, scene);
  const epoch = event.epoch - start;
  const step = call?.step ?? "";
  return { epoch, lane, kind: "wrote", step, ...description, more: withNames(more, lanes) };
}

/** The session that an event belongs to: the top-level one or a nested call. */
interface EventSession {
  /** The call path that prefixes the names of the session's steps, such as `Stay.`. */
  readonly prefix: string;
  /** The session's own steps, labelled without the call path (`prefix`). */
  readonly steps: readonly ShownStep[];
  /**
   * For a call: the top-level role that plays each of the callee's roles. `players` lists those
   * top-level roles.
   */
  readonly roles?: ShownCall["roles"] | undefined;
  readonly players?: readonly string[] | undefined;
}

function sessionOfCall(call: ReceiptCall | undefined, all: readonly ShownStep[]): EventSession {
  const prefix = call === undefined ? "" : `${call.step}.`;
  const steps = all
    .filter(({ label }) => label.startsWith(prefix) && !label.includes(".", prefix.length))
    .map((step) => ({ ...step, label: step.label.slice(prefix.length) }));
  const { called, from } = all.find(({ label }) => label === call?.step) ?? {};
  return { prefix, steps, roles: called?.roles, players: from };
}

/**
 * Returns the index of the device's lane for one of `roles`, or else of its first lane. Adds a lane
 * if the device has none.
 */
export function laneOf(device: string, lanes: Lane[], roles: readonly string[] = []): number {
  const own = lanes.filter((lane) => lane.device === device);
  const found = own.find(({ role }) => roles.includes(role)) ?? own[0];
  return found === undefined ? lanes.push({ device, role: "" }) - 1 : lanes.indexOf(found);
}

/** Describes a protocol message, or returns `undefined` for another event. */
function describeMessage(
  event: ReceiptEvent,
  { prefix, steps }: EventSession,
  scene: SignedScene,
): MomentParts | undefined {
  const step = stepOf(event.step, steps);
  if (step === undefined) return undefined;
  const label = prefix + step.label;
  const addressee = addresseeOf(event.step);
  const record = scene.records.get(event.hash);
  const more =
    record?.kind === "cooldown"
      ? `everyone waits for ${timeText(scene, record.until - event.epoch)}`
      : payloadText(event.says);
  const sent = { step: label, slot: { label, turn: event.turn }, more };
  if (addressee === undefined) return { ...sent, text: `sends ${label}` };
  const receiver = partyName(addressee, scene.lanes, step.to);
  return { ...sent, addressee, text: `sends ${label} to ${receiver}` };
}

/**
 * Describes a record that a race's block has won or lost, or returns `undefined` for another event.
 */
function describeRaceDecision(
  { step, says, turn }: ReceiptEvent,
  { prefix, steps }: EventSession,
): MomentParts | undefined {
  const { label: race = "", parts = [] } = raceDecidedBy(step, steps) ?? {};
  const label = prefix + race;
  const block = parts.find((part) => says === valueInWords({ block: part.label }))?.label;
  if (block === undefined) return undefined;
  if (step !== wonStep(race)) return { step: label, text: `records that ${block} has lost` };
  return {
    step: label,
    slot: { label, turn },
    winner: block,
    text: `records that ${block} has won`,
  };
}

function raceDecidedBy(record: string, steps: readonly ShownStep[]): ShownStep | undefined {
  return steps.find(({ label, stride }) => stride !== undefined && isRulingOf(record, label));
}

/**
 * Describes the record of a call's start or end. Neither finishes the role, which continues in the
 * caller.
 */
function describeCallRecord(
  event: ReceiptEvent,
  call: ReceiptCall,
  scene: SignedScene,
): MomentParts | undefined {
  const iteration = call.turn === 0 ? "" : `in iteration ${call.turn + 1}`;
  if (event.step === openedStep)
    return { kind: "did", text: `opens the call ${call.step}`, more: iteration };
  const kind = recordStep(event.step)?.kind;
  if (kind === undefined) return undefined;
  const verb = { confirmed: "confirms the end of", completed: "completes", aborted: "aborts" }[
    kind
  ];
  return {
    kind: "did",
    text: `${verb} the call ${call.step}`,
    more: abortReason(event, scene) ?? iteration,
  };
}

function abortReason(
  { hash }: ReceiptEvent,
  { records, start, epochMs }: SignedScene,
): string | undefined {
  const record = records.get(hash);
  return record?.kind === "aborted"
    ? withDurations(printable(record.reason), start, epochMs)
    : undefined;
}

/**
 * Describes one of the runtime's own records, which it recognizes by their step names. An unknown
 * event is shown as a plain send. Besides a session's opening and a role's completion or abort,
 * these are:
 * - a vector clock of side effects, which tells which of them a commit point makes final
 * - a role's count of completed calls, by which a receipt's checker notices missing ones
 * - the hashes of locally computed values, which receivers compare with their own
 * - the continuation of a stream (an unbounded loop) in a new session
 * - a confirmation: the role has reached its end, and waits for the others to confirm too
 * - a vote on whether a broadcast with `failover` counts, although its sender may have failed
 */
function describeRuntimeRecord(
  event: ReceiptEvent,
  { prefix }: EventSession,
  scene: SignedScene,
): MomentParts {
  const { step, says, author } = event;
  const { lanes } = scene;
  const voted = votedLabel(step);
  const kind = recordStep(step)?.kind;
  if (
    step === openedStep &&
    lanes.some((lane) => lane.device === author && lane.isOnServer === true)
  )
    return { kind: "did", text: "begins", more: "the server has opened the session" };
  if (step === openedStep) return { kind: "did", text: "opens the session" };
  if (step === KEY_STEP) return { kind: "did", text: "stores the session's key" };
  if (isClockStep(step)) return { kind: "did", text: "keeps track of commit points" };
  const summed = roleOfSummary(step);
  if (summed !== undefined && step === callsStep(summed))
    return { kind: "did", text: "counts its completed calls" };
  if (summed !== undefined) return { kind: "did", text: "states its progress in the loop" };
  if (isComputedStep(step)) return { kind: "did", text: "commits to its computed values" };
  if (continuingRole(step) !== undefined) return { kind: "did", text: "continues the stream" };
  if (kind === "confirmed") return { kind: "returned", text: "confirms the end" };
  if (kind === "completed") return { kind: "returned", text: "completes" };
  const more = abortReason(event, scene) ?? payloadText(says);
  if (kind === "aborted") return { kind: "aborted", text: "aborts", more };
  if (voted !== undefined)
    return { step: prefix + voted, text: `votes on whether ${prefix}${voted} counts`, more };
  return { text: `sends ${prefix}${step}`, more };
}

/**
 * Returns the top-level roles that may have written an event with this step name, if that is known.
 * This selects the lane for a device with several roles. A runtime record's name contains either
 * its role or the step that it accompanies.
 */
function possibleAuthorRoles(
  step: string,
  eventSession: EventSession,
): readonly string[] | undefined {
  const { steps, roles } = eventSession;
  // A vector clock record has the same author as the message that it precedes.
  const message = clockedStep("past", step) ?? clockedStep("commit", step);
  if (message !== undefined) return possibleAuthorRoles(message, eventSession);
  const role = recordStep(step)?.role ?? continuingRole(step) ?? roleOfSummary(step);
  if (role === undefined && isComputedStep(step))
    return possibleAuthorRoles(step.slice(computedStep("").length), eventSession);
  return role === undefined
    ? (raceDecidedBy(step, steps) ?? stepOf(votedLabel(step) ?? step, steps))?.from
    : [roles?.[role] ?? role];
}

/**
 * Returns the role named in a record that counts its completed calls or states its progress in a
 * loop, or `undefined` for another step.
 */
function roleOfSummary(step: string): string | undefined {
  const role = step.split(".")[1] ?? "";
  return /^[a-z]/.test(role) && [callsStep(role), progressStep(role)].includes(step)
    ? role
    : undefined;
}

/**
 * Returns the role named in a record that continues a stream (an unbounded loop) in a new session,
 * or `undefined` for another step.
 */
function continuingRole(step: string): string | undefined {
  return /^continued\.([^.]+)\./.exec(step)?.[1];
}

/**
 * Finds the step that an event belongs to. An event addressed to one member of a family has that
 * device's name as a suffix.
 */
function stepOf(step: string, steps: readonly ShownStep[]): ShownStep | undefined {
  const device = addresseeOf(step);
  const label = device === undefined ? step : step.slice(0, -device.length - 1);
  return steps.find((each) => each.label === label);
}
