/**
 * The protocol context: performs the instructions of one role of a session on one device. It signs
 * and appends events, waits for those of others and judges them, runs the author's actions, and
 * writes how the role ended (specification, sections 2.3 and 3.4).
 */
import type { Awaitable } from "../../../dsl/action.ts";
import { ProtocolError } from "../../../dsl/errors.ts";
import type { Blame, ErrorPlace } from "../../../dsl/errors.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { Agreement } from "../finish/confirmation.ts";
import { CausalPast } from "../role/causal-past.ts";
import { EndRecords } from "../finish/end-records.ts";
import { Collectors } from "../receive/collectors.ts";
import type { Device } from "../../event/device.ts";
import type { Ending, Instruction, InstructionResult } from "../../interpreter/instruction.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";
import { SessionMonitor } from "../../monitor/monitor.ts";
import type { Drafts } from "../send/drafts.ts";
import type { Group } from "../send/group.ts";
import { Guards } from "./guards.ts";
import type { CallSite } from "./guards.ts";
import { stayForVetoes, vetoesAgainst } from "../finish/veto.ts";
import type { Observer } from "../observe/notices.ts";
import { Notices } from "../observe/notices.ts";
import {
  SessionCompleted,
  SessionConfirmed,
  abortRecord,
  abortedStep,
  completedStep,
  confirmedStep,
  openedStep,
  plainBlames,
} from "../../event/record.ts";
import { lastEpoch, startedAt, writeEvent } from "../send/write.ts";
import type { Session } from "../../event/session.ts";
import { say } from "../send/send.ts";
import type { Content } from "../send/send.ts";
import type { RoleSecret } from "../journal/secret.ts";
import { settled } from "../../task.ts";
import type { Task } from "../../task.ts";
import type { TimeSource } from "../../time/time-source.ts";
import { asProtocolError, cancelled, waitForOthers } from "../receive/quorum.ts";
import type { Aborts } from "../receive/quorum.ts";
import { Waits } from "../receive/step-waits.ts";
import type { Commitment } from "../finish/commitment.ts";
import { COMPARE_WITHIN, ResultCheck } from "../finish/result-check.ts";
import { Actions } from "../actions/actions.ts";
import { Received } from "../receive/received.ts";

export interface ContextOptions {
  readonly session: Session;
  readonly script: Script;
  /**
   * The scripts of all roles: each device's events are checked against those of the roles that it
   * plays, and at the end all are heard that wait for the same. Where not given, this role's alone.
   */
  readonly scripts?: ScriptsByRole;
  readonly device: Device;
  /** What the device brings to the session and keeps to itself; the choreography's `device`. */
  readonly inputs: unknown;
  readonly ledger: Ledger;
  readonly time: TimeSource;
  readonly observe?: Observer;
  /** Signs with the others what the account's group is to sign. */
  readonly group?: Group | undefined;
  /** Asks this role about events that the group is to sign. */
  readonly drafts?: Drafts;
  /** Gives the role up when it fires; a reason that is a text is on the ledger, for all to read. */
  readonly signal?: AbortSignal;
  /** The device goes off when it fires: nothing more is said. */
  readonly off?: AbortSignal;
  /** Keeps the result: a role that says it is done cannot lose it any more. */
  readonly save?: (result: unknown) => Awaitable<void>;
  /** No required wait times out before this epoch: see `Joining.untilExpiry`. */
  readonly waitUntil?: number | undefined;
  /** Epochs that a vetoer stays for an overdue sleeper. The simulator shortens it, since idle epochs cost heartbeats. */
  readonly maxVetoStay?: number;
  /** The session that this one is nested in: when it is given up, this one is too. */
  readonly around?: ProtocolContext;
  /** How `around` called this session. */
  readonly call?: CallSite;
}

type Of<Kind extends Instruction["kind"]> = Extract<Instruction, { readonly kind: Kind }>;
type Performable = Exclude<Instruction, Ending | Of<"RunSubProtocol" | "Fork">>;

export class ProtocolContext {
  readonly options: ContextOptions & { readonly secret: RoleSecret };
  readonly guards: Guards;
  readonly #past: CausalPast;
  readonly #monitor: SessionMonitor;
  readonly #collectors: Collectors;
  readonly #endRecords: EndRecords;
  readonly #agreement: Agreement;
  readonly #notices: Notices;
  readonly #waits: Waits;
  readonly #actions: Actions;
  readonly #received: Received;
  readonly #results: ResultCheck;
  readonly #givenUp = new AbortController();
  readonly #stops: (() => void)[];
  /** Sessions that were nested in this one, and ended well. */
  readonly #nested: ProtocolContext[] = [];
  /** The epoch of this device's last event since, in any of its roles. */
  #lastEpoch = 0;
  /** Label of the step that it came to last. */
  #step = openedStep;
  /** Why this role gave up. */
  #failure: ProtocolError | undefined;

  constructor(options: ProtocolContext["options"]) {
    const { ledger, session, script, device, inputs, secret } = options;
    // A clock can be behind after a restart: this device's session goes on from its own last event.
    const time = startedAt(options.time, lastEpoch(ledger, device.id, session.id));
    this.options = { ...options, time };
    const scripts = options.scripts ?? { [script.role]: script };
    const past = new CausalPast(ledger);
    const get = (hash: string) => ledger.get(hash);
    const monitor = new SessionMonitor({ session, scripts, get, self: device.id });
    const place = (label: string) => this.#place(label);
    const world = { ledger, session, script, device, past, monitor, time, secret };
    this.#past = past;
    this.#monitor = monitor;
    this.#collectors = new Collectors({ ...world, inputs, place, signal: this.#givenUp.signal });
    this.#endRecords = new EndRecords(world);
    this.#agreement = new Agreement({
      ...world,
      skipsAbsent: options.waitUntil !== undefined,
      scripts,
      device: device.id,
    });
    this.#notices = new Notices(this.options, this.#collectors);
    this.#waits = new Waits({
      waitUntil: options.waitUntil,
      ledger,
      session,
      time,
      place,
      collectors: this.#collectors,
      notices: this.#notices,
      agreement: this.#agreement,
      sessions: this.sessions(),
      givenUp: this.givenUp(),
      pause: secret.pause,
      aborts: (from, isOptional) => this.aborts(from, isOptional),
      vetoes: (label, family) => vetoesAgainst(label, this, family),
      ending: () => this.#endRecords.ending(this.#agreement),
    });
    const role = { ...world, inputs, place, notices: this.#notices, waits: this.#waits };
    const hasSealedParams = options.call?.hasSealedParams ?? false;
    this.#results = new ResultCheck({
      ...role,
      scripts,
      hasSealedParams,
      agreement: this.#agreement,
    });
    this.#actions = new Actions({ ...role, results: this.#results });
    this.#received = new Received({ ...role, collectors: this.#collectors });
    this.#stops = [
      ledger.subscribe((event) => this.#take(event), { session: session.id }),
      ledger.onRetract((event) => this.#lose(event), { session: session.id }),
    ];
    const collectors = this.#collectors;
    this.guards = new Guards(this.options, collectors, this.#waits);
    const left = options.drafts?.add({ ...world, self: device.id, scripts, collectors });
    if (left !== undefined) this.#stops.push(left);
    if (options.around === undefined) this.#obey(options);
  }

  /** Gives up when whoever runs the role says so; not where the device goes off: then it goes on later. */
  #obey({ signal, off }: Pick<ContextOptions, "signal" | "off">): void {
    const cancel = (): void => {
      if (off?.aborted === true) return this.#givenUp.abort();
      this.abort(cancelled(signal?.reason, this.#place(this.#step)));
    };
    if (signal?.aborted === true) cancel();
    for (const each of [signal, off]) {
      each?.addEventListener("abort", cancel);
      this.#stops.push(() => each?.removeEventListener("abort", cancel));
    }
  }

  /** Performs one instruction. What goes wrong on the way is a result, `Failed`. */
  *perform(instruction: Performable): Task<InstructionResult> {
    // Blocks of a fork run on until they ask for something; one that failed has ended the session.
    if (this.#failure !== undefined) return { kind: "Failed", error: this.#failure };
    const label = "wanted" in instruction ? instruction.wanted.label : instruction.label;
    try {
      if (this.#step === openedStep) this.#waits.requireOpen(label);
      this.#step = label;
      return yield* this.#perform(instruction);
    } catch (error) {
      return { kind: "Failed", error: this.#reasonFor(error, label) };
    }
  }

  /** What goes wrong once the role has given up is no reason of its own. */
  #reasonFor(error: unknown, label: string): ProtocolError {
    return this.#failure ?? asProtocolError(error, this.#place(label));
  }

  /**
   * Writes that the role is done, with whom it blames, once the others say that they go on from the same.
   *
   * @throws ProtocolError `Rejected` or `Disagreement` where they do not; the role has given up then. What `save` throws: then it has not
   *   ended, and can go on
   */
  *complete(result: unknown, label?: string): Task<void> {
    const { role } = this.options.script;
    const step = label ?? completedStep(role);
    const { around } = this.options;
    yield* this.#collectors.judgeTheRest();
    const commitment = yield* this.#commit(result, label);
    // A role that runs again has returned before: what it returned stands.
    const isRoot = around === undefined && !this.#endRecords.isCompleted();
    const reason = isRoot
      ? ((yield* this.#confirm(step, commitment)) ?? (yield* this.#stay(step)))
      : undefined;
    if (reason !== undefined) throw this.abort(reason);
    if (isRoot) yield* settled(this.options.save?.(result));
    if (around !== undefined) around.#nested.push(this);
    if (commitment !== undefined && !this.#endRecords.isCompleted())
      this.#writeConfirmed(commitment);
    this.#notices.tellBlame(step);
    const payload = { role, blamed: plainBlames(this.blamed()) };
    this.#write({ step: completedStep(role), event: SessionCompleted, payload });
    this.#notices.tell(step, { kind: "returned" });
    const { drafts, device, scripts } = this.options;
    if (scripts !== undefined) drafts?.retain({ ...this.options, self: device.id, scripts });
  }

  /** Stays while this role can still veto; returns why the session failed, if it did. */
  *#stay(step: string): Task<ProtocolError | undefined> {
    const failure = (): ProtocolError | undefined => this.#failure ?? this.#waits.over(step);
    return (yield* stayForVetoes(this.#ended(), this.#waits.waiting(step), failure)) ?? failure();
  }

  /** Fires when the role gives up, or one around it does. */
  givenUp(): readonly AbortSignal[] {
    return [this.#givenUp.signal, ...(this.options.around?.givenUp() ?? [])];
  }

  /**
   * Writes that the role gave up, why, and whom it blames.
   *
   * @returns why: the first reason is the one
   */
  abort(error: ProtocolError): ProtocolError {
    if (this.#failure !== undefined) return this.#failure;
    this.#failure = error;
    this.#givenUp.abort();
    const { script } = this.options;
    // A completion beats an abort, its own too: nothing follows it.
    if (this.#endRecords.isCompleted()) return error;
    const step = error.where.step ?? abortedStep(script.role);
    this.#notices.tellBlame(step);
    try {
      const payload = abortRecord(error, this.blamed());
      this.#write({ step: abortedStep(script.role), event: script.abort, payload });
    } catch (failure) {
      // A ledger that refuses this device's events refuses this one too. The caller is to see the
      // first error, not the last.
      if (!(failure instanceof ProtocolError)) throw failure;
    }
    this.#notices.tell(step, { kind: "aborted", reason: error.message });
    return error;
  }

  /** Everyone who is to blame so far, with evidence. */
  blamed(): readonly Blame[] {
    return this.#notices.blamed();
  }

  /**
   * Who gave the session up, and whether that ends it for this role, which waits for another.
   *
   * @param isOptional whether it can go on without the other
   */
  aborts(from?: string, isOptional?: boolean): Aborts {
    const aborts = this.#endRecords.aborts(this.options.around?.aborts(), from, isOptional);
    return { ...aborts, decided: aborts.decided || this.#failure !== undefined };
  }

  /** The session's id, and those of the sessions around it. */
  sessions(): readonly string[] {
    const { session, around } = this.options;
    return [session.id, ...(around?.sessions() ?? [])];
  }

  /** Lets go of the ledger; a nested session that has ended well does so with the one around it. */
  close(): void {
    const { around } = this.options;
    if (around !== undefined && around.#nested.includes(this)) return;
    for (const nested of this.#nested.splice(0)) nested.close();
    this.#past.close();
    for (const stop of this.#stops) stop();
  }

  #take(event: SignedEvent): void {
    const isOwn = event.author === this.options.device.id;
    if (isOwn) this.#lastEpoch = Math.max(this.#lastEpoch, event.epoch);
    this.#endRecords.take(event);
    this.#collectors.take(event);
  }

  /** An event was taken back: what rested on it is judged anew, from what the ledger has now. */
  #lose(event: SignedEvent): void {
    const { hash } = event;
    const [isPast, isJudged] = [this.#past.forget(hash), this.#monitor.forget(hash)];
    this.#endRecords.rebuild();
    this.#collectors.lose(event, isPast || isJudged);
  }

  /**
   * Why the others do not end with the same, as far as they say so in time; else `undefined`. What nested
   * sessions ended with is part of it: they do not keep this one waiting before.
   */
  *#confirm(label: string, commitment: Commitment | undefined): Task<ProtocolError | undefined> {
    const ended = this.#ended();
    const judge = function* (): Task<void> {
      for (const each of ended) yield* each.#collectors.judgeTheRest();
    };
    const divided = () =>
      this.#failure ??
      ended.map((each) => each.#collectors.divided(label)).find((one) => one !== undefined);
    yield* judge();
    const reason = divided();
    if (reason !== undefined) return reason;
    if (this.#agreement.hasNews || commitment !== undefined) this.#writeConfirmed(commitment);
    const since = this.options.time.epoch();
    const unheard = () => ended.flatMap((each) => each.#unheard());
    const deadline = Math.max(...ended.map((each) => each.#agreement.deadline));
    const sessions = [...new Set(ended.flatMap((each) => each.sessions()))];
    const wait = { ...this.#waits.waiting(label), sessions, members: [], deadline };
    const others = { ...wait, count: unheard().length, unheard, judge, divided };
    return (yield* waitForOthers(others)) ?? (yield* this.#compare(others, since));
  }

  /** Waits briefly for the others' commitments, here and in nested sessions, and compares them with this role's. */
  *#compare(
    wait: Parameters<typeof waitForOthers>[0],
    since: number,
  ): Task<ProtocolError | undefined> {
    const checks = this.#ended().map((each) => each.#results);
    const judge = function* (): Task<void> {
      yield* wait.judge();
      for (const check of checks) yield* check.read();
    };
    const unheard = () =>
      this.#endRecords.ending(this.#agreement).decided
        ? []
        : checks.flatMap((check) => check.unheard());
    // An offline peer must not turn a finished session into an expired one.
    const deadline = Math.min(
      since + COMPARE_WITHIN,
      (this.options.session.expires ?? Infinity) - 1,
    );
    const reason = yield* waitForOthers({
      ...wait,
      deadline,
      judge,
      unheard,
      count: unheard().length,
    });
    return (
      reason ??
      checks.map((check) => check.verdict(wait.place)).find((error) => error !== undefined)
    );
  }

  /** Makes the journal durable before the role's last records, and commits to its agreed values. */
  *#commit(result: unknown, label: string | undefined): Task<Commitment | undefined> {
    try {
      yield* this.options.secret.journal.flush();
      return yield* this.#results.commit(result, label);
    } catch (error) {
      throw this.abort(this.#reasonFor(error, label ?? this.#step));
    }
  }

  #writeConfirmed(commitment: Commitment | undefined): void {
    const { role } = this.options.script;
    this.#write({
      step: confirmedStep(role),
      event: SessionConfirmed,
      payload: { role, ...commitment },
    });
  }

  /** This session and those that were nested in it, to any depth. */
  #ended(): readonly ProtocolContext[] {
    return [this, ...this.#nested.flatMap((each) => each.#ended())];
  }

  #unheard(): readonly string[] {
    const blamed = new Set(this.blamed().map(({ device }) => device));
    const now = this.options.time.epoch();
    return this.#agreement.unheard(now).filter((device) => !blamed.has(device));
  }

  *#perform(instruction: Performable): Task<InstructionResult> {
    const { ledger, session, device } = this.options;
    switch (instruction.kind) {
      case "Compute":
        return yield* this.#actions.run(instruction);
      case "WriteToLedger": {
        const wait = this.#waits.waiting(instruction.label);
        const write = (content: Content): SignedEvent => this.#write(content);
        const written = yield* say(instruction, { ...this.options, wait, write });
        this.#notices.tell(instruction.label, { kind: "wrote", event: instruction.event.name });
        return { kind: "Written", payload: written };
      }
      case "AwaitEvent": {
        const [event] = yield* this.#received.events(instruction, 1);
        return { kind: "Event", event };
      }
      case "AwaitThreshold": {
        const events = yield* this.#received.events(instruction, instruction.count);
        return { kind: "CollectedEvents", events };
      }
      case "AwaitBranch":
        return { kind: "Chosen", branch: yield* this.#waits.branch(instruction) };
      case "AwaitAbort":
        return { kind: "Failed", error: yield* this.#waits.abort(instruction) };
      case "GetLedgerState": {
        const nonce = ledger.nextNonce(device.id, session.id);
        const state = { epoch: this.options.time.epoch(), nonce, heads: ledger.heads(session.id) };
        return { kind: "LedgerState", state };
      }
      case "GetCurrentEpoch":
        return { kind: "CurrentEpoch", epoch: this.options.time.epoch() };
      case "WaitEpochs":
        yield* this.#waits.sleep(instruction);
        return { kind: "Acknowledged" };
      case "CheckForEvent": {
        const events = yield* this.#received.look(instruction);
        return instruction.collected === true
          ? { kind: "CollectedEvents", events }
          : { kind: "Event", event: events[0] };
      }
    }
  }

  #write({ step, event, payload, label, iteration = 0 }: Content): SignedEvent {
    const { ledger, device, session } = this.options;
    const place = this.#place(label ?? step);
    if (label !== undefined) this.#endRecords.requireOpen(step, iteration, place);
    const counted = () => this.#collectors.counted();
    const slot = { ledger, past: this.#past, counted, device, session, step, iteration };
    const nonce = ledger.nextNonce(device.id, session.id);
    const epoch = Math.max(this.options.time.epoch(), this.#lastEpoch);
    const written = writeEvent({ event, payload, epoch, place, ...slot });
    // One that was written before names nothing that was counted since.
    if (written.nonce >= nonce) this.#agreement.written();
    return written;
  }

  #place(step: string): ErrorPlace {
    const { script, device } = this.options;
    return { protocol: script.protocol, step, role: script.role, device: device.id };
  }
}
