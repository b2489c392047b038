/** Reads a session's abort and completion records, and decides what they mean for one role. */
import { ProtocolError } from "../../../dsl/errors.ts";
import type { ErrorPlace } from "../../../dsl/errors.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import {
  SessionCompleted,
  abortedStep,
  completedStep,
  confirmedStep,
  recordStep,
} from "../../event/record.ts";
import { isUnknownVersionRecord } from "../../event/unknown-version.ts";
import { startAgain } from "../../wait/aborts.ts";
import type { Aborts } from "../../wait/aborts.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { abortCauseOf } from "./abort-record.ts";
import type { Confirmation } from "./confirmation.ts";
import { endsWithSteps, isLateCancellation } from "./served.ts";

export class EndRecords {
  readonly #env: RoleEnv;
  readonly #players: ReadonlySet<string>;
  /** Cached, because every wait asks after every event. */
  #aborts: readonly SignedEvent[] | undefined;
  /** Also those whose past is incomplete. */
  #recorded: readonly SignedEvent[] | undefined;

  constructor(env: RoleEnv) {
    this.#env = env;
    const { participants } = env.session;
    this.#players = new Set(Object.values(participants).flat());
  }

  /** Call for each admitted event of the session. */
  take({ type, step }: SignedEvent): void {
    const isAbort = type === this.#env.script.abort.name || recordStep(step)?.kind === "aborted";
    // Any event can show that a cancellation came after the last step.
    const mayBeLate = endsWithSteps(this.#env) && this.#recorded?.length !== 0;
    if (isAbort || mayBeLate || type === SessionCompleted.name) this.invalidate();
  }

  /** Drops the cached aborts. */
  invalidate(): void {
    [this.#aborts, this.#recorded] = [undefined, undefined];
  }

  /**
   * The devices that have aborted, and whether that ends the session for this role. The abort of a single-device role
   * ends it for all. A family member's abort only removes that member. A caller's abort ends its callees.
   *
   * @param outer the aborts of the calling session
   * @param from the role that is awaited
   * @param isOptional whether the wait can continue without that role
   */
  aborts(outer = NO_ABORTS, from = "", isOptional = false): Aborts {
    const events = this.#validAborts();
    if (events.length === 0) return outer.decided ? outer : NO_ABORTS;
    const authorsOf = (some: readonly SignedEvent[]) => some.map(({ author }) => author);
    const by = [...new Set([...authorsOf(events), ...(outer.decided ? outer.by : [])])].sort();
    const ofRole = events.filter(({ step }) => step === abortedStep(from));
    const deciding = events.find(
      (event) =>
        this.#isOwn(event) || (this.#isDecisive(event) && !(isOptional && ofRole.includes(event))),
    );
    const ending = deciding ?? (outer.decided ? undefined : (ofRole[0] ?? events[0]));
    const last = ending === undefined ? outer.cause : abortCauseOf(ending);
    const causes = events.flatMap((event) => abortCauseOf(event) ?? []);
    const cause =
      causes.find(
        ({ reason, detail }) =>
          last?.isPassedOn === true && reason === last.reason && detail === last.detail,
      ) ?? last;
    const decided = outer.decided || deciding !== undefined;
    const aborts = { by, left: authorsOf(ofRole), decided, cause };
    const [first] = causes;
    return first === undefined
      ? aborts
      : { ...aborts, first: { author: first.author, reason: first.sentence } };
  }

  /**
   * The aborts, decided only if a required peer has ended the session. A device that joins late then fails too, even if
   * it has every event that it needs. This role's own abort does not count.
   */
  finalAborts(confirmation: Pick<Confirmation, "isOptional">): Aborts {
    const isEnd = (event: SignedEvent): boolean =>
      this.#isDecisive(event) && !this.#isOwn(event) && !confirmation.isOptional(roleOf(event));
    return { ...this.aborts(), decided: this.#validAborts().some(isEnd) && !this.isCompleted() };
  }

  /**
   * The aborts, if the ledger has this role's own, or one of a single-device role that `stops` it. The abort may have
   * overtaken earlier events: that is too early to continue without its author, but not too early to stop.
   */
  recorded(stops: (abort: SignedEvent) => boolean): Aborts | undefined {
    const { monitor } = this.#env;
    const end = this.#recordedAborts().find(
      (event) =>
        (this.#isOwn(event) || (this.#isDecisive(event) && stops(event))) &&
        (this.#counts(event) || monitor.judge(event).status === "waiting"),
    );
    if (end === undefined || this.isCompleted()) return undefined;
    const aborts = this.aborts();
    if (aborts.decided) return aborts;
    return { by: [end.author], left: [], decided: true, cause: abortCauseOf(end) };
  }

  /** Whether the abort came too late to end the session. */
  isLate(abort: SignedEvent): boolean {
    const env = this.#env;
    const isOutermost = env.session.origin.kind === "opened";
    return endsWithSteps(env) && isOutermost && isLateCancellation(env, abort);
  }

  #validAborts(): readonly SignedEvent[] {
    // A member's abort ends only a wait that needs it, such as a quorum that has rejected another's message.
    this.#aborts ??= this.#recordedAborts().filter(
      (event) => this.#counts(event) && !(this.#isDecisive(event) && this.isLate(event)),
    );
    return this.#aborts;
  }

  #recordedAborts(): readonly SignedEvent[] {
    const { ledger, session, script } = this.#env;
    this.#recorded ??= ledger
      .events({ session: session.id })
      .filter((event) => event.type === script.abort.name || isUnknownVersionRecord(event))
      .filter((event) => this.#players.has(event.author));
    return this.#recorded;
  }

  #isOwn({ author, step }: SignedEvent): boolean {
    const { device, script } = this.#env;
    return author === device.id && step === abortedStep(script.role);
  }

  /** Whether the abort is of a single-device role. */
  #isDecisive(event: SignedEvent): boolean {
    return this.#env.session.participants[roleOf(event)] === event.author;
  }

  /** Whether this device has written the completion of this role. */
  isCompleted(): boolean {
    return this.#hasWritten(completedStep(this.#env.script.role));
  }

  /** Whether an earlier run of this role has written its confirmation, completion or abort. */
  hasConfirmedOrEnded(): boolean {
    const { role } = this.#env.script;
    return [confirmedStep, completedStep, abortedStep].some((step) => this.#hasWritten(step(role)));
  }

  /**
   * No new event may follow a role's completion or abort.
   *
   * @throws ProtocolError `Aborted` if the role has ended and the slot is empty
   */
  requireOpen(step: string, iteration: number, where: ErrorPlace): void {
    const isOver = this.isCompleted() || this.#hasWritten(abortedStep(this.#env.script.role));
    if (!isOver || this.#hasWritten(step, iteration)) return;
    throw new ProtocolError({
      code: "Aborted",
      reason: "Failed",
      what: "this device has already recorded the end of its role",
      todo: startAgain,
      where,
    });
  }

  /** Whether this device has written an event in the slot. */
  #hasWritten(step: string, iteration = 0): boolean {
    const { ledger, session, device } = this.#env;
    const slot = { session: session.id, step, iteration, authors: [device.id] };
    return ledger.events(slot).length > 0;
  }

  /**
   * A completion overrides an abort of the same role and device, whichever came first. An abort counts only once its
   * past is complete: this device's next event must be able to name it, so that peers can see why it acted.
   */
  #counts(abort: SignedEvent): boolean {
    const { ledger, session, monitor, past } = this.#env;
    const isKnown = (event: SignedEvent): boolean => {
      if (monitor.judge(event).status !== "waiting") return true;
      past.whenComplete(event, () => this.invalidate());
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

/** The role that an end record belongs to. */
function roleOf({ step }: SignedEvent): string {
  return recordStep(step)?.role ?? "";
}

const NO_ABORTS: Aborts = Object.freeze({ by: [], left: [], decided: false });
