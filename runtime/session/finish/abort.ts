/**
 * Aborts a role, and makes all relevant aborts visible to its waits: its own, its callers' and its
 * peers'.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { abortedStep } from "../../event/record.ts";
import { ownEnd } from "../../ledger/role-records.ts";
import type { Aborts, SessionWait } from "../../wait/aborts.ts";
import { fire } from "../../wait/fire.ts";
import { concealed } from "../actions/own-error.ts";
import type { Notices } from "../observe/notices.ts";
import { nodesOf } from "../role/computed.ts";
import { isDispensableRole } from "../role/required-roles.ts";
import { blockAt, placeOf } from "../role/role-env.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { hidesAborts } from "../role/catch-up.ts";
import { isBetweenParties, isSealed } from "../sealing/offers.ts";
import { explainedByDates } from "../send/date-record.ts";
import type { EventWriter } from "../send/write.ts";
import { hasCommitPoint, hasOnceStep } from "../../monitor/local-types.ts";
import { takesActions } from "../actions/empty-message.ts";
import { abortRecord } from "../role/abort-record.ts";
import type { EndRecords } from "./end-records.ts";
import { isServer, serverState } from "./server-rule.ts";

interface AbortHooks {
  readonly records: EndRecords;
  readonly writer: EventWriter;
  readonly notices: Notices;
  /** Fired to stop the role's waits and its running `accept` functions. */
  readonly stopped: AbortController;
  /** Called just before the abort record is written, for records that must precede it. */
  readonly beforeRecord: () => void;
}

export class RoleAbort {
  readonly env: RoleEnv;
  /** The abort state of the calling session, whose abort also ends this one. */
  readonly caller: RoleAbort | undefined;
  /** The ids of this session and its callers. */
  readonly sessions: readonly string[];
  /** Signals that fire when this device stops its role in this session or in a caller. */
  readonly signals: readonly AbortSignal[];
  readonly #hooks: AbortHooks;
  #failure: ProtocolError | undefined;

  constructor(env: RoleEnv, hooks: AbortHooks, caller: RoleAbort | undefined) {
    this.env = env;
    this.caller = caller;
    this.sessions = [env.session.id, ...(caller?.sessions ?? [])];
    this.signals = [hooks.stopped.signal, ...(caller?.signals ?? [])];
    this.#hooks = hooks;
  }

  /** The error that this role aborted with. */
  get failure(): ProtocolError | undefined {
    return this.#failure;
  }

  /**
   * Checks whether the abort record must ask the other devices to write their own end records, even
   * if they are not running the session. Normally they write none, because a device does not resume
   * an aborted session. But roles with side effects read those records to decide on their `undo`.
   * The abort therefore asks in two cases:
   * - There is an `undo`, or a commit point (a message after which earlier side effects are never
   *   undone).
   * - In an outermost session that no server decides, a single-device role that every step can do
   *   without has timed out, and some role may have side effects. Nothing else would show that the
   *   awaited message is missing.
   */
  #asksForEnds({ code }: ProtocolError): boolean {
    const { effects, hosting, session, device, script } = this.env;
    if (effects.hasUndo || this.#hasCommitPoints()) return true;
    if (
      code !== "Timeout" ||
      hosting.rule.decider !== "peers" ||
      session.participants[script.role] !== device.id
    )
      return false;
    const scripts = Object.values(this.env.scripts);
    const mayHaveEffects = hasOnceStep(scripts) || takesActions(scripts);
    return this.caller === undefined && mayHaveEffects && isDispensableRole(this.env, script.role);
  }

  #hasCommitPoints(): boolean {
    const { caller, env } = this;
    return caller ? caller.#hasCommitPoints() : Object.values(env.scripts).some(hasCommitPoint);
  }

  /**
   * Writes the abort record, with the error and the blame so far.
   *
   * @returns the role's first error, which is the one that counts
   */
  abort(cause: ProtocolError): ProtocolError {
    if (this.#failure !== undefined) return this.#failure;
    const error = explainedByDates(cause, this.env);
    this.#failure = error;
    this.interrupt();
    const { writer, notices } = this.#hooks;
    // No record may follow a role's completion.
    if (ownEnd(this.env).isCompleted) return error;
    const { role, abort: event } = this.env.script;
    const step = error.where.step ?? abortedStep(role);
    notices.tellBlame(step);
    // Peers recognise an abort that is passed on by its sentence, so that must stay as it is.
    const shown = this.#forPeers(cause.code === "Aborted" ? cause : error);
    try {
      const record = abortRecord(shown, notices.blamed(), this.#asksForEnds(error));
      this.#hooks.beforeRecord();
      writer.writeRecord(abortedStep(role), event, record);
    } catch (failure) {
      // Ignore a failed write: a ledger that rejects this device's events rejects this one too, and
      // the caller needs the first error.
      if (!(failure instanceof ProtocolError)) throw failure;
    }
    notices.tell(step, { kind: "aborted", reason: error.message });
    return error;
  }

  /**
   * Returns the error as the abort record states it. Its text is concealed if the ledger is shared
   * between parties, and not by one account's devices, or if it may quote a sealed value.
   */
  #forPeers(error: ProtocolError): ProtocolError {
    const { env, caller } = this;
    // A crash interrupted the server's `save`, which may have succeeded. With any reason but
    // `OutcomeUnknown`, other roles would undo steps that may be in a saved result.
    if (caller === undefined && isServer(env) && serverState(env) === "unknown") {
      return new ProtocolError({
        code: "Aborted",
        reason: "OutcomeUnknown",
        what: "it failed after a call of save that was cut off and may have succeeded",
        todo: "Look for the saved result",
        where: error.where,
      });
    }
    return isBetweenParties(env.ledger) || mayQuoteSealed(error, env) ? concealed(error) : error;
  }

  /** Wakes the role's waits without writing a record, so that the role can resume after a restart. */
  interrupt(): void {
    fire(this.#hooks.stopped);
  }

  /**
   * Wraps a step's exception in a `ProtocolError` with its location. After an abort it returns the
   * first error, because later ones are only consequences.
   */
  errorAt(label: string, thrown: unknown): ProtocolError {
    if (this.#failure !== undefined) return this.#failure;
    const where = placeOf(this.env, label);
    if (thrown instanceof ProtocolError) {
      if (thrown.where.step !== undefined) return thrown;
      const { code, reason, detail, what, todo, blamed, missing } = thrown;
      return new ProtocolError({
        code,
        reason,
        detail,
        what,
        todo,
        blamed,
        missing,
        where,
        cause: thrown,
      });
    }
    return new ProtocolError({
      code: "ActionFailed",
      what: "an action of the protocol threw",
      todo: "See this error's cause, and fix the action",
      where,
      cause: thrown,
    });
  }

  /**
   * Returns the aborts that concern one of this role's waits. In the result, `decided` means that
   * they end the session for this role, and `left` lists the awaited role's devices that have
   * aborted. During a replay, other devices' aborts are normally hidden, because the role first
   * passed these steps without seeing them.
   * @param from the role that is awaited
   * @param isOptional true if the wait can continue without that role
   */
  aborts(from?: string, isOptional?: boolean): Aborts {
    // A segment (the nested session that runs some iterations of a stream) has the roles of its
    // caller, so an abort in the caller counts in the segment too.
    const base = this.env.session.segment && this.caller?.aborts(from, isOptional);
    if (base?.decided === true) return base;
    const aborts = this.#hooks.records.aborts(base ?? this.caller?.aborts(), from, isOptional);
    if (hidesAborts(this.env, aborts) && !this.signals.some(({ aborted }) => aborted))
      return { by: [], left: [], decided: false };
    const left =
      isOptional === true && base ? [...new Set([...aborts.left, ...base.left])] : aborts.left;
    const decided = aborts.decided || this.#failure !== undefined;
    return left === aborts.left && decided === aborts.decided
      ? aborts
      : { ...aborts, left, decided };
  }

  /** Returns the options that all waits at this step share. */
  waitAt(label: string, from?: string): SessionWait {
    const { env, sessions } = this;
    const block = blockAt(env, label);
    const signals = block ? [...this.signals, ...block.signals] : this.signals;
    return {
      ledger: env.ledger,
      sessions,
      signals,
      time: env.time,
      backlog: env.backlog,
      aborts: (isOptional) => this.aborts(from, isOptional),
      onWaiting: (condition) => this.#hooks.notices.waiting(condition),
      place: placeOf(env, label),
      isInRace: block !== undefined,
    };
  }
}

/**
 * Checks whether the error's text may quote a sealed (encrypted) value: it arose in a sealed step,
 * or in a call or session whose params may derive from one.
 */
function mayQuoteSealed({ where }: ProtocolError, { script, call }: RoleEnv): boolean {
  if (call?.hasSealedParams === true) return true;
  const nodes = where.protocol === script.protocol ? nodesOf(script, where.step ?? "") : [];
  const isPrivate = nodes.some(
    (node) => "sealed" in node || "sealedTo" in node || "script" in node,
  );
  return (isPrivate || nodes.length === 0) && isSealed([script]);
}
