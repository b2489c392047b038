/** How a session ends: the records on the ledger, as one role of one device looks at them. */
import { ProtocolError } from "../../../dsl/errors.ts";
import type { ErrorPlace } from "../../../dsl/errors.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import type { Device } from "../../event/device.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import type { SessionMonitor } from "../../monitor/monitor.ts";
import type { Agreement } from "./confirmation.ts";
import type { CausalPast } from "../role/causal-past.ts";
import { SessionCompleted, abortedStep, completedStep, recordStep } from "../../event/record.ts";
import type { Session } from "../../event/session.ts";
import { isUnknownVersionRecord } from "../../event/unknown-version.ts";
import { abortPayload, fits } from "../../schema.ts";
import { restart } from "../receive/quorum.ts";
import type { Aborts } from "../receive/quorum.ts";

export interface EndRecordsOptions {
  readonly ledger: Ledger;
  readonly session: Session;
  readonly script: Script;
  readonly device: Device;
  readonly monitor: SessionMonitor;
  readonly past: CausalPast;
}

export class EndRecords {
  readonly #options: EndRecordsOptions;
  readonly #players: ReadonlySet<string>;
  /** The aborts that count; to be found out anew where absent. Every wait asks at every event. */
  #counting: readonly SignedEvent[] | undefined;

  constructor(options: EndRecordsOptions) {
    this.#options = options;
    const { participants } = options.session;
    this.#players = new Set(Object.values(participants).flat());
  }

  /** An event of the session is here. */
  take({ type, step }: SignedEvent): void {
    const isAbort =
      type === this.#options.script.abort.name || recordStep(step)?.kind === "aborted";
    if (isAbort || type === SessionCompleted.name) this.rebuild();
  }

  /** Which aborts count is to be found out anew, from the ledger. */
  rebuild(): void {
    this.#counting = undefined;
  }

  /**
   * Who gave the session up, and whether that ends it for this role. Whoever plays a `one` role
   * decides for all: its abort ends the session. The abort of a family's member means that the member
   * is gone, and the others go on while they are enough. What ends the session around ends this one.
   *
   * @param from the role that is waited for
   * @param isOptional whether one can go on without it
   */
  aborts(outer = nobody, from = "", isOptional = false): Aborts {
    const events = this.#given();
    if (events.length === 0) return outer.decided ? outer : nobody;
    const authorsOf = (some: readonly SignedEvent[]) => some.map(({ author }) => author);
    const by = [...new Set([...authorsOf(events), ...(outer.decided ? outer.by : [])])].sort();
    const ofRole = events.filter(({ step }) => step === abortedStep(from));
    const decided =
      outer.decided ||
      events.some((event) => this.#isOwn(event)) ||
      events.some((event) => this.#isDecisive(event) && !(isOptional && ofRole.includes(event)));
    const [{ author, payload } = { author: "", payload: undefined }] = events;
    const aborts = { by, left: authorsOf(ofRole), decided };
    return fits(abortPayload, payload)
      ? { ...aborts, first: { author, reason: payload.reason } }
      : aborts;
  }

  /**
   * The same, and whether it ends the session for good: others have ended with it, so that a device that comes late
   * ends so, too, though it lacks nothing. What this role said itself before is no reason.
   */
  ending(agreement: Pick<Agreement, "isOptional">): Aborts {
    const isEnd = (event: SignedEvent): boolean =>
      this.#isDecisive(event) && !this.#isOwn(event) && !agreement.isOptional(roleOf(event));
    return { ...this.aborts(), decided: this.#given().some(isEnd) && !this.isCompleted() };
  }

  #given(): readonly SignedEvent[] {
    const { ledger, session, script } = this.#options;
    this.#counting ??= ledger
      .events({ session: session.id })
      .filter((event) => event.type === script.abort.name || isUnknownVersionRecord(event))
      .filter((event) => this.#players.has(event.author) && this.#counts(event));
    return this.#counting;
  }

  #isOwn({ author, step }: SignedEvent): boolean {
    const { device, script } = this.#options;
    return author === device.id && step === abortedStep(script.role);
  }

  /** Whether it is the word of a role that one device plays, which is the whole session's. */
  #isDecisive(event: SignedEvent): boolean {
    return this.#options.session.participants[roleOf(event)] === event.author;
  }

  /** Whether this role of this device has said that it is done. */
  isCompleted(): boolean {
    return this.#hasWritten(completedStep(this.#options.script.role));
  }

  /**
   * Nothing new can follow the record that this role of this device has ended, well or not.
   *
   * @throws ProtocolError `Aborted` where the slot is not filled, and the record is there
   */
  requireOpen(step: string, iteration: number, where: ErrorPlace): void {
    const isOver = this.isCompleted() || this.#hasWritten(abortedStep(this.#options.script.role));
    if (!isOver || this.#hasWritten(step, iteration)) return;
    throw new ProtocolError({
      code: "Aborted",
      what: "this device has already recorded the end of its role",
      todo: restart,
      where,
    });
  }

  /** Whether this device has filled the slot. */
  #hasWritten(step: string, iteration = 0): boolean {
    const { ledger, session, device } = this.#options;
    const slot = { session: session.id, step, iteration, authors: [device.id] };
    return ledger.events(slot).length > 0;
  }

  /**
   * A completion of the same role by the same device beats its abort, whichever came first. And what
   * a device acts on must be in the past of what it writes next, so that others can tell why: an
   * abort whose own past is not here cannot be.
   */
  #counts(abort: SignedEvent): boolean {
    const { ledger, session, monitor, past } = this.#options;
    const isKnown = (event: SignedEvent): boolean => {
      if (monitor.judge(event).status !== "waiting") return true;
      past.whenWhole(event, () => this.rebuild());
      return false;
    };
    if (!isKnown(abort)) return false;
    const done = completedStep(roleOf(abort));
    const slot = { session: session.id, step: done, iteration: 0, authors: [abort.author] };
    return !ledger
      .events(slot)
      .some((event) => isKnown(event) && monitor.judge(event).status === "conforms");
  }
}

/** The role that a record of its end is of. */
function roleOf({ step }: SignedEvent): string {
  return recordStep(step)?.role ?? "";
}

const nobody: Aborts = Object.freeze({ by: [], left: [], decided: false });
