/** The run that a receipt tells of: what devices signed, and what each had seen by then. */
import { membersOf } from "../../runtime/event/session.ts";
import { addresseeOf } from "../../runtime/event/addressed.ts";
import { recordStep } from "../../runtime/event/record.ts";
import { votedLabel } from "../../runtime/event/vote.ts";
import type { Receipt, ReceiptEvent } from "../../runtime/index.ts";
import { warningsOf } from "../../runtime/receipt/warnings.ts";
import { inferredWaits } from "./inferred-waits.ts";
import { flatSteps } from "./model.ts";
import type { Lane, Moment, ShownRun, ShownStep } from "./model.ts";

export function runOfReceipt(receipt: Receipt, steps: readonly ShownStep[]): ShownRun {
  const { participants, events, faults, session, outcome } = byEpoch(receipt);
  const lanes = Object.keys(participants).flatMap((role) =>
    membersOf(participants, role).map((device): Lane => ({ device, role })),
  );
  const all = flatSteps(steps);
  // A real clock has counted for long.
  const start = Math.min(...events.map(({ epoch }) => epoch));
  const said = events.map((event) =>
    momentOf({ ...event, epoch: event.epoch - start }, lanes, all),
  );
  const arrows = events.flatMap(({ author, after }, to) =>
    after
      .filter((number) => events[number - 1]?.author !== author)
      .map((number) => ({ from: number - 1, to })),
  );
  const epoch = said.at(-1)?.epoch ?? 0;
  const blamed = faults.map(({ device, what, events: shown, saidBy }): Moment => {
    const source =
      saidBy.length === 0 ? "it signed both itself" : `claimed by ${saidBy.join(", ")}`;
    return {
      epoch,
      lane: laneOf(device, lanes),
      kind: "blamed",
      step: events[(shown.at(-1) ?? 0) - 1]?.step ?? "",
      text: `is to blame: ${what}`,
      more: source,
      evidence: shown.map((number) => number - 1),
    };
  });
  const moments = [...said, ...blamed];
  const waits = inferredWaits({ lanes, moments }, steps).map((wait) =>
    outcome.status === "open" ? wait : { to: said.length - 1, ...wait },
  );
  const title = `session ${session.slice(0, 12)}, as its devices signed it`;
  const broken = warningsOf(receipt).map((doubt) => `Not fully verified: ${doubt}`);
  return { title, lanes, moments, arrows, waits, broken };
}

/** Its events in the order of time, but none before one that its author had seen. */
function byEpoch(receipt: Receipt): Receipt {
  const timed: { event: ReceiptEvent; number: number; epoch: number }[] = [];
  for (const event of receipt.events) {
    const seen = event.after.map((number) => timed[number - 1]?.epoch ?? 0);
    timed.push({ event, number: timed.length + 1, epoch: Math.max(event.epoch, ...seen) });
  }
  timed.sort((a, b) => a.epoch - b.epoch);
  const places = new Map(timed.map(({ number }, at) => [number, at + 1]));
  const moved = (numbers: readonly number[]) => numbers.flatMap((each) => places.get(each) ?? []);
  return {
    ...receipt,
    events: timed.map(({ event }) => ({ ...event, after: moved(event.after) })),
    faults: receipt.faults.map((fault) => ({ ...fault, events: moved(fault.events) })),
  };
}

function momentOf(event: ReceiptEvent, lanes: Lane[], steps: readonly ShownStep[]): Moment {
  const { author, epoch, says, turn } = event;
  const record = recordStep(event.step);
  const label = labelOf(event);
  const step = steps.find((each) => each.label === label);
  const isOf = ({ device, role }: Lane): boolean =>
    device === author &&
    (record === undefined ? (step?.from.includes(role) ?? true) : role === record.role);
  const lane = lanes.some(isOf) ? lanes.findIndex(isOf) : laneOf(author, lanes);
  if (record === undefined && step !== undefined) {
    const to = addresseeOf(event.step);
    const text = to === undefined ? `sends ${label}` : `sends ${label} to ${to}`;
    const written = { slot: { label, turn }, ...(to !== undefined && { addressee: to }) };
    return { epoch, lane, kind: "wrote", step: label, text, more: says, ...written };
  }
  const voted = votedLabel(event.step);
  if (voted !== undefined)
    return {
      epoch,
      lane,
      kind: "wrote",
      step: voted,
      text: `votes on whether ${voted} counts`,
      more: says,
    };
  const kind = record === undefined ? "wrote" : record.kind === "aborted" ? "gave up" : "returned";
  return { epoch, lane, kind, step: "", text: says, more: "" };
}

/** The label that the choreography has: what is for one device of a family ends in its name. */
function labelOf({ step }: Pick<ReceiptEvent, "step">): string {
  const device = addresseeOf(step);
  return device === undefined ? step : step.slice(0, -device.length - 1);
}

/** The first lane of a device; one that has no role gets a lane of its own. */
function laneOf(device: string, lanes: Lane[]): number {
  const found = lanes.findIndex((lane) => lane.device === device);
  return found >= 0 ? found : lanes.push({ device, role: "" }) - 1;
}
