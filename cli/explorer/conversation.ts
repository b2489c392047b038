/**
 * Computes the rows (*moments*) and arrows of the explorer's sequence diagram from a session's
 * signed events. Each column (*lane*) is one device in one role. An event's *number* is its
 * position in the list, from 1, and its `after` lists the numbers of its causal parents.
 */
import type { ReceiptEvent } from "../../runtime/index.ts";
import { callOf } from "../output/receipt-calls.ts";
import { nameOf } from "./model.ts";
import type { Arrow, Moment } from "./model.ts";
import { momentOf } from "./signed-moment.ts";
import type { SignedScene } from "./signed-moment.ts";

interface Conversation {
  readonly moments: readonly Moment[];
  readonly arrows: readonly Arrow[];
  /** For each event, the index of its moment in `moments`. */
  readonly places: readonly number[];
}

/**
 * Builds the diagram of a session between devices. Each event gets an arrow from each of its causal
 * parents by another author.
 */
export function diagramOfDevices(
  events: readonly ReceiptEvent[],
  scene: SignedScene,
): Conversation {
  const arrows = events.flatMap(({ author, after }, to) =>
    after
      .filter((number) => events[number - 1]?.author !== author)
      .map((number) => ({ from: number - 1, to })),
  );
  const moments = events.map((event) => momentOf(event, scene));
  return { moments, arrows, places: [...events.keys()] };
}

/**
 * Builds the diagram of a session hosted by a server. The server's roles share one chain of events,
 * so causal parents do not show who sent to whom.
 * Instead, each message gets an arrow to each receiver. Between two roles of the server, the arrow
 * leads to an extra "receives" row. Otherwise it leads to the receiver's first event that causally
 * follows the message, if there is one.
 */
export function diagramOfServedRoles(
  events: readonly ReceiptEvent[],
  scene: SignedScene,
): Conversation {
  const moments: Moment[] = [];
  const arrows: Arrow[] = [];
  // Arrows that have no target yet: the message's author, event number and row, and the receiver's
  // lane.
  const pendingArrows = new Set<{ author: string; number: number; from: number; lane: number }>();
  const pasts = vectorClocks(events);
  const endedLanes = new Set<number>();
  const places = events.map((event, at) => {
    const moment = momentOf(event, scene);
    const from = moments.push(moment) - 1;
    const sender = scene.lanes[moment.lane];
    if (moment.kind === "aborted" || moment.kind === "returned") endedLanes.add(moment.lane);
    for (const sent of pendingArrows) {
      if (sent.lane !== moment.lane || (pasts[at]?.get(sent.author) ?? 0) < sent.number) continue;
      arrows.push({ from: sent.from, to: from });
      pendingArrows.delete(sent);
    }
    for (const lane of receiverLanes(moment, event, scene).filter(
      (each) => !endedLanes.has(each),
    )) {
      if (sender?.isOnServer === true && scene.lanes[lane]?.isOnServer === true)
        arrows.push({ from, to: moments.push(receiveMoment(moment, lane, nameOf(sender))) - 1 });
      else pendingArrows.add({ author: event.author, number: at + 1, from, lane });
    }
    return from;
  });
  return { moments, arrows, places };
}

/**
 * Returns the "receives" row for a message between two roles of the server. If the message ends a
 * race between parallel blocks, the row names the winning block.
 */
function receiveMoment({ epoch = 0, step, winner }: Moment, lane: number, sender: string): Moment {
  const text = winner === undefined ? `receives ${step}` : `continues with the winner, ${winner}`;
  return { epoch, lane, kind: "heard", step, text, more: `from ${sender}` };
}

/** Returns the indexes of the lanes that receive the event's message. */
function receiverLanes(
  { slot, lane, addressee }: Moment,
  event: ReceiptEvent,
  scene: SignedScene,
): number[] {
  const { lanes, steps } = scene;
  const roles = steps.find(({ label }) => label === slot?.label)?.to ?? [];
  // A call with `each` runs one session per member of a role family, so only that session's
  // participants can be receivers.
  const call = callOf(scene, event);
  const players = call && Object.values(call.participants).flat();
  return lanes.flatMap(({ device, role }, at) =>
    at !== lane &&
    roles.includes(role) &&
    device === (addressee ?? device) &&
    players?.includes(device) !== false
      ? at
      : [],
  );
}

/**
 * Computes a vector clock for each event: the number of each author's latest event in its causal
 * past.
 */
function vectorClocks(events: readonly ReceiptEvent[]): readonly ReadonlyMap<string, number>[] {
  const pasts: Map<string, number>[] = [];
  for (const { author, after } of events) {
    const past = new Map([[author, pasts.length + 1]]);
    for (const [other, number] of after.flatMap((parent) => [...(pasts[parent - 1] ?? [])]))
      past.set(other, Math.max(number, past.get(other) ?? 0));
    pasts.push(past);
  }
  return pasts;
}
