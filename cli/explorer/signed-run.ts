/**
 * Converts a receipt, the signed transcript of a session, to a run for the explorer. It shows what
 * each device signed and what it had seen by then, as *moments* (rows) in *lanes* (one column per
 * party and role).
 */
import { readEvents } from "../../hosts/wire/ledger.ts";
import { fromHex } from "../../runtime/crypto/hash.ts";
import { readRecord } from "../../runtime/event/record.ts";
import type { Receipt, ReceiptEvent, ReceiptFault } from "../../runtime/index.ts";
import { decryptWith } from "../../runtime/receipt/keys.ts";
import { isServed, serverSignatures } from "../output/served-parties.ts";
import { diagramOfDevices, diagramOfServedRoles } from "./conversation.ts";
import { inferredWaits } from "./inferred-waits.ts";
import { withCalledSteps } from "./model.ts";
import type { Lane, Moment, ShownRun, ShownStep } from "./model.ts";
import { partyName, signedLanes, withServerRoleNames, withNames } from "./signed-lanes.ts";
import type { UserNames } from "./signed-lanes.ts";
import { laneOf } from "./signed-moment.ts";
import type { SignedScene } from "./signed-moment.ts";

/**
 * Builds the diagram of a receipt's events, infers the waits between them, and appends a row for
 * each device that is blamed.
 * @param userOf gives the names to show instead of generated party ids
 */
export function runOfReceipt(
  receipt: Receipt,
  steps: readonly ShownStep[],
  userOf?: UserNames,
): ShownRun {
  const { participants, events, faults, session, outcome } = sortedByEpoch(receipt);
  const scene = sceneOf(receipt, withCalledSteps(steps), userOf);
  const { lanes, epochMs } = scene;
  const buildDiagram = isServed(participants) ? diagramOfServedRoles : diagramOfDevices;
  const { moments: eventMoments, arrows, places } = buildDiagram(events, scene);
  const inferred = inferredWaits({ lanes, moments: eventMoments }, steps);
  // The earliest step whose wait ended in an abort. A party with several roles that is blamed
  // without evidence is shown in this step's sending role.
  const abortedAtStep = scene.steps.find(({ label }) =>
    inferred.some(({ at, to }) => at === label && eventMoments[to ?? -1]?.kind === "aborted"),
  );
  const namedMoments = eventMoments.map((moment) =>
    moment.kind === "aborted"
      ? { ...moment, more: withServerRoleNames(moment.more, lanes, abortedAtStep?.from) }
      : moment,
  );
  const blameMoments = faults.map((fault): Moment => {
    const evidence = fault.events.flatMap((number) => places[number - 1] ?? []);
    const proof = eventMoments[evidence.at(-1) ?? -1];
    const roles =
      scene.steps.find(({ label }) => label === proof?.step)?.from ?? abortedAtStep?.from;
    const place = {
      epoch: eventMoments.at(-1)?.epoch ?? 0,
      lane: laneOf(fault.device, lanes, roles),
    };
    return { ...place, step: proof?.step ?? "", evidence, ...blameOf(fault, lanes) };
  });
  // In a session that has ended, a wait without a known end stops at the last event.
  const waits = inferred.map((wait) =>
    outcome.status === "open" ? wait : { to: eventMoments.length - 1, ...wait },
  );
  const [signers = "each participant signed its own events"] = serverSignatures(participants);
  const title = `session ${session.slice(0, 12)}; ${signers}`;
  const broken = receipt.doubts.map((doubt) => `Not fully verified: ${withNames(doubt, lanes)}`);
  return {
    title,
    lanes,
    moments: [...namedMoments, ...blameMoments],
    arrows,
    waits,
    broken,
    epochMs,
  };
}

/** Returns the earliest epoch in a receipt, from which the run's times are measured. */
export function startOf({ events }: Receipt): number {
  return events.reduce((first, { epoch }) => Math.min(first, epoch), Infinity);
}

/**
 * Collects the lanes, decoded records and time base that are needed to describe the receipt's
 * events.
 */
function sceneOf(receipt: Receipt, steps: readonly ShownStep[], userOf?: UserNames): SignedScene {
  const { proof } = receipt;
  const signed = decryptWith(readEvents(proof.events.map((hex) => fromHex(hex))), proof.keys);
  const records = new Map(signed.map((event) => [event.hash, readRecord(event)]));
  const opening = [...records.values()]
    .filter((record) => record.kind === "opened")
    .find(({ session }) => session.id === receipt.session);
  const order = steps.flatMap(({ from, to }) => [...from, ...to]);
  const lanes = signedLanes(receipt.participants, order, userOf);
  return {
    lanes,
    steps,
    records,
    calls: receipt.calls ?? [],
    start: startOf(receipt),
    epochMs: opening?.session.epochMs ?? 1000,
  };
}

/**
 * Words the row that blames a device. A fault without accusers (`saidBy`) is proved by two
 * conflicting events that the device signed.
 */
function blameOf(
  { what, saidBy }: ReceiptFault,
  lanes: readonly Lane[],
): Pick<Moment, "kind" | "text" | "more"> {
  const accusers = saidBy.map((id) => partyName(id, lanes)).join(", ");
  const more = saidBy.length === 0 ? "it signed both itself" : `claimed by ${accusers}`;
  return { kind: "blamed", text: `is to blame: ${what}`, more };
}

/**
 * Sorts a receipt's events by epoch, keeping each event after its causal parents, and renumbers the
 * references to them.
 */
function sortedByEpoch(receipt: Receipt): Receipt {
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
