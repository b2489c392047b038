/** A signed event as a moment in the lane of the role that wrote it. */
import { addresseeOf } from "../../runtime/event/addressed.ts";
import { clockedStep, isClockStep } from "../../runtime/event/commit.ts";
import { computedStep, isComputedStep } from "../../runtime/event/computed.ts";
import { isRulingOf, wonStep } from "../../runtime/event/race.ts";
import { openedStep, recordStep } from "../../runtime/event/record.ts";
import type { SessionRecord } from "../../runtime/event/record.ts";
import { printable } from "../../runtime/event/show.ts";
import { votedLabel } from "../../runtime/event/vote.ts";
import type { ReceiptEvent } from "../../runtime/index.ts";
import { valueInWords } from "../../runtime/receipt/words.ts";
import { timeText } from "./model.ts";
import type { Lane, Moment, ShownStep } from "./model.ts";
import { payloadText, withDurations } from "./reworded.ts";
import { partyName, withNames } from "./signed-lanes.ts";

export interface SignedScene {
  readonly lanes: Lane[];
  readonly steps: readonly ShownStep[];
  /** By the event's hash. */
  readonly records: ReadonlyMap<string, SessionRecord>;
  /** The epoch of the first event. */
  readonly start: number;
  readonly epochMs: number;
}

type Deed = Pick<Moment, "text"> & Partial<Moment>;

export function momentOf(event: ReceiptEvent, scene: SignedScene): Moment {
  const { lanes, steps, start } = scene;
  const lane = laneOf(event.author, lanes, writersOf(event.step, steps));
  const { more = "", ...deed } =
    messageOf(event, scene) ?? rulingOf(event, steps) ?? recordOf(event, scene);
  const epoch = event.epoch - start;
  return { epoch, lane, kind: "wrote", step: "", ...deed, more: withNames(more, lanes) };
}

/** The device's lane in one of these roles, or its first. One that has no role gets a lane of its own. */
export function laneOf(device: string, lanes: Lane[], roles: readonly string[] = []): number {
  const own = lanes.filter((lane) => lane.device === device);
  const found = own.find(({ role }) => roles.includes(role)) ?? own[0];
  return found === undefined ? lanes.push({ device, role: "" }) - 1 : lanes.indexOf(found);
}

function messageOf(event: ReceiptEvent, scene: SignedScene): Deed | undefined {
  const step = stepOf(event.step, scene.steps);
  if (step === undefined) return undefined;
  const [{ label }, addressee] = [step, addresseeOf(event.step)];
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

function rulingOf(
  { step, says, turn }: ReceiptEvent,
  steps: readonly ShownStep[],
): Deed | undefined {
  const { label = "", parts = [] } = raceOf(step, steps) ?? {};
  const block = parts.find((part) => says === valueInWords({ block: part.label }))?.label;
  if (block === undefined) return undefined;
  if (step !== wonStep(label)) return { step: label, text: `records that ${block} has timed out` };
  return {
    step: label,
    slot: { label, turn },
    winner: block,
    text: `records that ${block} has won`,
  };
}

function raceOf(record: string, steps: readonly ShownStep[]): ShownStep | undefined {
  return steps.find(({ label, stride }) => stride !== undefined && isRulingOf(record, label));
}

function recordOf(
  { step, says, hash, author }: ReceiptEvent,
  { records, start, epochMs, lanes }: SignedScene,
): Deed {
  const [record, voted, kind] = [records.get(hash), votedLabel(step), recordStep(step)?.kind];
  if (
    step === openedStep &&
    lanes.some((lane) => lane.device === author && lane.isOnServer === true)
  )
    return { kind: "did", text: "begins", more: "the server has opened the session" };
  if (step === openedStep) return { kind: "did", text: "opens the session" };
  if (isClockStep(step)) return { kind: "did", text: "keeps track of commit points" };
  if (isComputedStep(step)) return { kind: "did", text: "commits to its computed values" };
  if (continuingRole(step) !== undefined) return { kind: "did", text: "continues the stream" };
  if (kind === "confirmed") return { kind: "returned", text: "confirms the end" };
  if (kind === "completed") return { kind: "returned", text: "completes" };
  const more =
    record?.kind === "aborted"
      ? withDurations(printable(record.reason), start, epochMs)
      : payloadText(says);
  if (kind === "aborted") return { kind: "gave up", text: "aborts", more };
  if (voted !== undefined) return { step: voted, text: `votes on whether ${voted} counts`, more };
  return { text: `sends ${step}`, more };
}

function writersOf(step: string, steps: readonly ShownStep[]): readonly string[] | undefined {
  const message = clockedStep("past", step) ?? clockedStep("commit", step);
  if (message !== undefined) return writersOf(message, steps);
  if (isComputedStep(step)) return writersOf(step.slice(computedStep("").length), steps);
  const role = recordStep(step)?.role ?? continuingRole(step);
  return role === undefined
    ? (raceOf(step, steps) ?? stepOf(votedLabel(step) ?? step, steps))?.from
    : [role];
}

function continuingRole(step: string): string | undefined {
  return /^continued\.([^.]+)\./.exec(step)?.[1];
}

/** The step of an event that is for one device of a family ends in its name. */
function stepOf(step: string, steps: readonly ShownStep[]): ShownStep | undefined {
  const device = addresseeOf(step);
  const label = device === undefined ? step : step.slice(0, -device.length - 1);
  return steps.find((each) => each.label === label);
}
