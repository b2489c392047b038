/**
 * Decides whether a session's abort records end one running role, or only one of its waits. An end
 * record is the ledger event in which a device says that its role has completed or aborted. The
 * abort of a role that one device plays normally ends the session for everyone. The abort of one
 * member of a family, a role played by several devices, only means that its messages will not come.
 *
 * An abort normally counts once its causal past has arrived, unless its author has also completed
 * the role. On a server, a client's cancellation after the last step does not end the session.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ErrorPlace } from "../../../dsl/errors/errors.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { SessionCompleted, abortedStep, recordStep } from "../../event/record.ts";
import { isUnknownVersionRecord } from "../../event/unknown-version.ts";
import { ownEnd, recordsIn } from "../../ledger/role-records.ts";
import { checkBeforeRepeat } from "../../wait/aborts.ts";
import type { Aborts } from "../../wait/aborts.ts";
import { isOptionalRole } from "../role/required-roles.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { abortCauseOf } from "../role/abort-record.ts";
import { endsWithSteps, isLateCancellation } from "./server-rule.ts";

export class EndRecords {
  readonly #env: RoleEnv;
  /** The devices that play a role in the session. */
  readonly #players: ReadonlySet<string>;
  /**
   * The abort records that take effect: normally those whose causal past has arrived, and whose
   * author has not completed the role. They are cached, because every wait reads them after every
   * event.
   */
  #aborts: readonly SignedEvent[] | undefined;
  /** All abort records, including those whose causal past is incomplete. */
  #recorded: readonly SignedEvent[] | undefined;

  constructor(env: RoleEnv) {
    this.#env = env;
    const { participants } = env.session;
    this.#players = new Set(Object.values(participants).flat());
  }

  /**
   * Drops the cached aborts if this event can change them. Call it for each event of the session
   * that the ledger admits.
   */
  take({ type, step }: SignedEvent): void {
    const isAbort = type === this.#env.script.abort.name || recordStep(step)?.kind === "aborted";
    // On a server, any event can show that a recorded cancellation came after the last step.
    const mayBeLate = endsWithSteps(this.#env) && this.#recorded?.length !== 0;
    if (isAbort || mayBeLate || type === SessionCompleted.name) this.invalidate();
  }

  /** Drops the cached list of the session's aborts. */
  invalidate(): void {
    this.#aborts = undefined;
    this.#recorded = undefined;
  }

  /**
   * Returns the devices that have aborted, with `decided` set if that ends the session for this
   * role. The abort of a single-device role ends it for all, unless that role is the one awaited
   * and the wait is optional. A family member's abort only removes that member. A caller's abort
   * ends its callees.
   * @param outer the aborts of the calling session
   * @param from the role that is awaited
   * @param isOptional true if the wait can continue without that role
   */
  aborts(outer = NO_ABORTS, from = "", isOptional = false): Aborts {
    const events = this.#validAborts();
    if (events.length === 0) return outer.decided ? outer : NO_ABORTS;
    const authorsOf = (some: readonly SignedEvent[]) => some.map(({ author }) => author);
    const by = [...new Set([...authorsOf(events), ...(outer.decided ? outer.by : [])])].sort();
    const ofRole = events.filter(({ step }) => step === abortedStep(from));
    const toleratedAborts = isOptional ? ofRole.filter((event) => !this.#isServerAbort(event)) : [];
    const deciding = events.find(
      (event) =>
        this.#isOwn(event) ||
        (this.#isFromSingleDeviceRole(event) && !toleratedAborts.includes(event)),
    );
    // Choose the abort whose cause is reported: the one that ends this session, else the caller's
    // (`undefined`), else the awaited role's, else any.
    const ending = deciding ?? (outer.decided ? undefined : (ofRole[0] ?? events[0]));
    const endingCause = ending === undefined ? outer.cause : abortCauseOf(ending);
    const causes = events.flatMap((event) => abortCauseOf(event) ?? []);
    // If the abort only forwards another device's, report the first one with that reason and
    // detail.
    const cause =
      causes.find(
        ({ reason, detail }) =>
          endingCause?.isPassedOn === true &&
          reason === endingCause.reason &&
          detail === endingCause.detail,
      ) ?? endingCause;
    const decided = outer.decided || deciding !== undefined;
    const last = ofRole.at(-1);
    const hasLastTimedOut = last !== undefined && abortCauseOf(last)?.code === "Timeout";
    const aborts = { by, left: authorsOf(ofRole), hasLastTimedOut, decided, cause };
    const [first] = causes;
    return first === undefined
      ? aborts
      : { ...aborts, first: { author: first.author, reason: first.sentence } };
  }

  /**
   * Returns the aborts for the check at the role's end, with `decided` set only if a required peer
   * has aborted. A device that joins late then fails too, even if it has every event that it needs.
   * This role's own abort does not count.
   */
  finalAborts(): Aborts {
    const isEnd = (event: SignedEvent): boolean =>
      this.#isFromSingleDeviceRole(event) &&
      !this.#isOwn(event) &&
      !isOptionalRole(this.#env, roleOf(event));
    return {
      ...this.aborts(),
      decided: this.#validAborts().some(isEnd) && !ownEnd(this.#env).isCompleted,
    };
  }

  /**
   * Checks for an abort that must stop a running action: this role's own, or a single-device role's
   * for which `stops` is true. Returns `undefined` if there is none, or this role has completed.
   *
   * Unlike `aborts`, it accepts a record whose causal past is incomplete. Such a record is enough
   * to stop an action, but not to continue the script without its author.
   */
  recorded(stops: (abort: SignedEvent) => boolean): Aborts | undefined {
    const { monitor } = this.#env;
    const end = this.#recordedAborts().find(
      (event) =>
        (this.#isOwn(event) || (this.#isFromSingleDeviceRole(event) && stops(event))) &&
        (this.#isValid(event) || monitor.judge(event).status === "waiting"),
    );
    if (end === undefined || ownEnd(this.#env).isCompleted) return undefined;
    const aborts = this.aborts();
    if (aborts.decided) return aborts;
    return { by: [end.author], left: [], decided: true, cause: abortCauseOf(end) };
  }

  /**
   * Checks whether the abort is a client's that came after the last step of a session on a server,
   * and so does not end it.
   */
  isLate(abort: SignedEvent): boolean {
    return endsWithSteps(this.#env) && isLateCancellation(this.#env, abort);
  }

  #validAborts(): readonly SignedEvent[] {
    // Keep a family member's late abort. It cannot end the session, but only a wait that needs that
    // member, such as a quorum that has rejected another member's message.
    this.#aborts ??= this.#recordedAborts().filter(
      (event) =>
        this.#isValid(event) && !(this.#isFromSingleDeviceRole(event) && this.isLate(event)),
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

  /**
   * Recognises the server's abort of the outermost session. No role can complete after it, so none
   * may treat the server's optional message as merely absent.
   */
  #isServerAbort({ author }: SignedEvent): boolean {
    const { hosting, session } = this.#env;
    return author === hosting.rule.server && session.origin.kind === "opened";
  }

  /** Checks whether the abort belongs to a single-device role. */
  #isFromSingleDeviceRole(event: SignedEvent): boolean {
    return this.#env.session.participants[roleOf(event)] === event.author;
  }

  /**
   * Checks that the role may write to a slot, because no new event may follow its completion or
   * abort.
   * @throws ProtocolError `Aborted` if the role has ended and the slot is empty
   */
  requireOpen(step: string, iteration: number, where: ErrorPlace): void {
    if (!ownEnd(this.#env).hasEnded) return;
    const { ledger, session, device } = this.#env;
    if (ledger.events({ session: session.id, step, iteration, authors: [device.id] }).length > 0)
      return;
    throw new ProtocolError({
      code: "Aborted",
      reason: "Failed",
      what: "this device has already recorded the end of its role",
      todo: checkBeforeRepeat,
      where,
    });
  }

  /**
   * Checks whether an abort counts. Its causal past must be complete, so that this device's next
   * event can name it and peers can see why it acted. It does not count if its author also has a
   * completion record that the monitor accepts.
   */
  #isValid(abort: SignedEvent): boolean {
    const { ledger, session, monitor, past } = this.#env;
    const isKnown = (event: SignedEvent): boolean => {
      if (monitor.judge(event).status !== "waiting") return true;
      past.whenComplete(event, () => this.invalidate());
      return false;
    };
    if (!isKnown(abort)) return false;
    const valid = recordsIn(ledger, session.id, (versions) =>
      versions.find((event) => isKnown(event) && monitor.judge(event).status === "conforms"),
    );
    return !valid.endOf(roleOf(abort), abort.author).isCompleted;
  }
}

/** Returns the role that an end record belongs to. */
function roleOf({ step }: SignedEvent): string {
  return recordStep(step)?.role ?? "";
}

const NO_ABORTS: Aborts = Object.freeze({ by: [], left: [], decided: false });
