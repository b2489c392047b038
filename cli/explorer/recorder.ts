/**
 * Records a simulation's progress notices as a run for the explorer: a *lane* for each device and
 * role, a *moment* for each action, and the arrows and waits between them. This code runs both in
 * the CLI and in the page's worker.
 */
import type { ProtocolError } from "../../dsl/errors/errors.ts";
import { UNTIL_CANCELLED } from "../../dsl/model/stream.ts";
import type { SignedEvent } from "../../runtime/event/envelope.ts";
import type { Notice } from "../../runtime/session/observe/notices.ts";
import { readRecord } from "../../runtime/event/record.ts";
import { eventInWords } from "../../runtime/receipt/words.ts";
import type { Onlooker } from "../../runtime/simulator/index.ts";
import { durationText } from "../output/duration.ts";
import { stepDisplayName } from "./cast.ts";
import type { Cast, PlayedRole } from "./cast.ts";
import type { Arrow, Lane, Moment, ShownRun, ShownWait } from "./model.ts";
import { payloadText } from "./reworded.ts";

/** A wait whose end (`to`) is filled in later. */
type OpenWait = { -readonly [Key in keyof ShownWait]: ShownWait[Key] };

export class Recorder implements Onlooker {
  readonly #cast: Cast;
  readonly #lanes: Lane[] = [];
  readonly #moments: Moment[] = [];
  readonly #arrows: Arrow[] = [];
  readonly #waits: OpenWait[] = [];
  /** The current wait of each lane (one device in one role), by lane index. */
  readonly #openWaits = new Map<number, OpenWait>();
  /**
   * The index of the moment at which each event was sent, under three keys: its hash, "SESSION STEP
   * AUTHOR" for the latest send, and "SESSION STEP AUTHOR ITERATION".
   */
  readonly #sendMoments = new Map<string, number>();
  /** The number of iterations of each step that each lane (one device in one role) has received. */
  readonly #receiveCounts = new Map<string, number>();

  constructor(cast: Cast) {
    this.#cast = cast;
  }

  /** Notes that `session` is the nested call with the given path, such as `Stay.Appeal`. */
  call(session: string, path: string): void {
    this.#cast.enter(session, path);
  }

  /**
   * Records an action or a wait of a role. `written` is the event that the role sent, if any.
   * Notices from other protocols are ignored.
   */
  notice(given: Notice, written?: SignedEvent, iteration: number = written?.iteration ?? 0): void {
    const part = this.#cast.partOf(given);
    if (part === undefined) return;
    const notice = { ...given, step: stepDisplayName(part, given.step) };
    if (notice.kind === "waiting") this.#recordWait(part, notice);
    else this.#recordMoment(part, notice, written, iteration);
  }

  /** Records an error about compensation, such as a failed `undo`. Other errors are ignored. */
  error(epoch: number, device: string, error: ProtocolError): void {
    const { protocol = "", role = "", step = "" } = error.where;
    const part = this.#cast.partOf({ protocol, role });
    const description = this.#cast.reportOf(error);
    if (part === undefined || description === undefined) return;
    const lane = this.#laneOf(device, part.role);
    this.#endWait(lane);
    this.#moments.push({
      epoch,
      lane,
      step: stepDisplayName(part, step),
      more: "",
      ...description,
    });
  }

  /** Records the start or end of an injected fault, which `text` describes. */
  fault(epoch: number, device: string, text: string): void {
    const deviceLanes = this.#lanes.flatMap((lane, at) => (lane.device === device ? [at] : []));
    if (deviceLanes.length === 0) deviceLanes.push(this.#laneOf(device, ""));
    // A power loss stops all of a device's roles, so it appears in each lane and ends its wait. Any
    // other fault appears once, in the device's newest lane, and the waits continue.
    const isPowerLoss = text === "loses power";
    for (const lane of isPowerLoss ? deviceLanes : deviceLanes.slice(-1)) {
      if (isPowerLoss) this.#endWait(lane);
      this.#moments.push({ epoch, lane, kind: "fault", step: "", text, more: "" });
    }
  }

  /**
   * Returns the recorded run.
   * @param devices sets the order of the lanes, so that two runs being compared line up
   */
  run(devices: readonly string[]): Omit<ShownRun, "title" | "broken"> {
    const lanes = this.#lanes.toSorted(
      (a, b) => devices.indexOf(a.device) - devices.indexOf(b.device) || (a.role < b.role ? -1 : 1),
    );
    const sortedIndexes = this.#lanes.map((lane) => lanes.indexOf(lane));
    const withSortedLane = <T extends Moment | ShownWait>(each: T): T => ({
      ...each,
      lane: sortedIndexes[each.lane] ?? 0,
    });
    return {
      lanes,
      moments: this.#moments.map(withSortedLane),
      arrows: this.#arrows,
      waits: this.#waits.map(withSortedLane),
    };
  }

  /**
   * Records a notice as a moment, which ends its lane's wait. A receive also gets an arrow from
   * each send.
   */
  #recordMoment(
    part: PlayedRole,
    notice: Exclude<Notice, { kind: "waiting" }>,
    written: SignedEvent | undefined,
    iteration: number,
  ): void {
    const description = this.#cast.wordsOf(notice);
    if (description === undefined) return;
    const { session, step, device, epoch } = notice;
    const lane = this.#laneOf(device, part.role);
    const sendKey = (author: string): string => `${session} ${step} ${author}`;
    const before = this.#moments.at(-1);
    const repeatsSend =
      before?.lane === lane && before.text === description.text && notice.kind === "wrote";
    // Show the messages to all members of a family as a single send.
    if (repeatsSend && written === undefined) return;
    this.#endWait(lane);
    const at = this.#moments.length;
    const more = written === undefined ? (description.more ?? "") : contentOf(written);
    const moment = { epoch, lane, step, ...description, more };
    if (notice.kind === "wrote") {
      // Drop the call path, because injected faults target the label that the event has in its own
      // session.
      const label = step.slice(stepDisplayName(part, "").length);
      this.#moments.push({ ...moment, slot: { label, turn: iteration } });
      this.#sendMoments.set(sendKey(device), at);
      if (written)
        this.#sendMoments.set(written.hash, at).set(`${sendKey(device)} ${iteration}`, at);
    } else if (notice.kind === "blamed") {
      const evidence = notice.blame.evidence.flatMap((hash) => this.#sendMoments.get(hash) ?? []);
      this.#moments.push({ ...moment, evidence });
    } else this.#moments.push(moment);
    if (notice.kind !== "received") return;
    const receiverKey = `${sendKey(device)} ${notice.role}`;
    const turn = this.#receiveCounts.get(receiverKey) ?? 0;
    this.#receiveCounts.set(receiverKey, turn + 1);
    for (const author of notice.from) {
      const from =
        this.#sendMoments.get(`${sendKey(author)} ${turn}`) ??
        this.#sendMoments.get(sendKey(author));
      if (from !== undefined) this.#arrows.push({ from, to: at });
    }
  }

  /** Records that one device's role begins to wait, unless it is already in the same wait. */
  #recordWait(part: PlayedRole, notice: Extract<Notice, { kind: "waiting" }>): void {
    const { device, have, need, deadline } = notice;
    const missing = this.#cast.sendersIn(notice);
    // A wait for the end of a stream has only a nominal deadline, which is not shown.
    const until = deadline < UNTIL_CANCELLED ? deadline : undefined;
    const lane = this.#laneOf(device, part.role);
    const step = this.#cast.awaitedIn(notice);
    const before = this.#openWaits.get(lane);
    const isSame = before?.step === step && before.missing.join() === missing.join();
    // Keep showing a wait inside a race's block, which is more informative than the wait for the
    // winner.
    if (isSame || (before !== undefined && this.#cast.isRace(notice.step))) return;
    this.#endWait(lane);
    const from = Math.max(this.#moments.length - 1, 0);
    const at = notice.step;
    const wait: OpenWait = { lane, from, step, at, missing, have, need, until };
    this.#waits.push(wait);
    this.#openWaits.set(lane, wait);
  }

  #endWait(lane: number): void {
    const wait = this.#openWaits.get(lane);
    if (wait !== undefined) wait.to = this.#moments.length;
    this.#openWaits.delete(lane);
  }

  /**
   * Finds or creates the lane for a device's role. A fault can create a lane before the device
   * plays any role, and the device's first role then takes over that lane.
   */
  #laneOf(device: string, role: string): number {
    const found = this.#lanes.findIndex(
      (lane) => lane.device === device && [role, ""].includes(lane.role),
    );
    const at = found >= 0 ? found : this.#lanes.length;
    this.#lanes[at] = this.#cast.laneOf(device, role);
    return at;
  }
}

function contentOf(event: SignedEvent): string {
  const record = readRecord(event);
  return record.kind === "cooldown"
    ? `everyone waits for ${durationText(record.until - event.epoch)}`
    : payloadText(eventInWords(event));
}
