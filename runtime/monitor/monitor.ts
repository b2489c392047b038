/**
 * The run-time monitor of a session. It checks each event against the scripts (local types) of its
 * author's roles, given what the author had seen. For each role it tracks the interpreter states
 * that the role may be in, and an event conforms if one of them can write it. A verdict depends
 * only on the event and its causal past, so all devices reach the same one, whatever the order of
 * arrival. The exception is a date (`until`), which each device computes: an event that precedes it
 * is a violation only if its author has committed to the same date, and is otherwise *disputed*.
 *
 * Some facts are unobservable: the author's `accept` results and asynchronous schemas, a decision
 * that led to no event, a nested session's outcome, and when a role began to wait. The monitor
 * assumes whatever favours the author, so an honest device is never blamed.
 */
import type { Script, Stream } from "../../dsl/projection/script.ts";
import { addressedStep, labelOf } from "../event/addressed.ts";
import { SessionComputed, isComputedPayload, isComputedStep } from "../event/computed.ts";
import { CONTINUED, continuedStep } from "../event/continued.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { readSigned } from "../event/group-signed.ts";
import { isRuling } from "../event/race.ts";
import {
  SessionCompleted,
  SessionConfirmed,
  abortedStep,
  completedStep,
  confirmedStep,
  openedStep,
  readRecord,
  recordStep,
  validatePayload,
} from "../event/record.ts";
import { sealedEvent } from "../event/sealed.ts";
import { membersOf } from "../event/session.ts";
import type { Session } from "../event/session.ts";
import { isUnknownVersionRecord } from "../event/unknown-version.ts";
import { VOTE, votedLabel } from "../event/vote.ts";
import { usesParams } from "../interpreter/amount.ts";
import { iterationOf } from "../interpreter/counts.ts";
import type { ComputedDate } from "../interpreter/dates.ts";
import { start } from "../interpreter/interpreter.ts";
import { enterSegment, segmentEntries } from "../interpreter/segment.ts";
import { isRefused } from "../value/parse.ts";
import { awaitedIn } from "./awaited.ts";
import { explain } from "./explain.ts";
import {
  statesAfterSegment,
  localState,
  reachableStates,
  statesAfterWrite,
} from "./local-state.ts";
import type { LocalState, WriteInstruction } from "./local-state.ts";
import { localTypes } from "./local-types.ts";
import type { LocalTypes, ScriptsByRole, WriteStep } from "./local-types.ts";
import { pinBreach } from "./pins.ts";
import { violation } from "./rules.ts";
import type { Breach, Conformance } from "./rules.ts";
import { hasCommittedTo, seenWorldOf } from "./seen-world.ts";
import { nextPosition, inSlot, slotKey, mergeSeen, unseen } from "./seen.ts";
import type { AuthorEntry, ChainPosition, Seen } from "./seen.ts";
import type { Parser } from "../value/parse.ts";
import { prematureWinBreach, raceOf, rulingBreach } from "./rulings.ts";
import type { SeenWorld } from "./seen-world.ts";

export interface MonitorOptions {
  readonly session: Pick<
    Session,
    "id" | "participants" | "params" | "groupKey" | "segment" | "keys"
  > &
    Partial<Pick<Session, "origin">>;
  /** The scripts of all roles. Events of a role whose script is missing are not checked. */
  readonly scripts: ScriptsByRole;
  /** Looks up an event by hash. */
  readonly get: (hash: string) => SignedEvent | undefined;
  /**
   * The monitoring device's id, if it takes part. Its own events are not checked against the
   * scripts.
   */
  readonly self?: string;
  /** Set if the session was read from a ledger on which its params are withheld. */
  readonly lacksParams?: boolean;
  /**
   * @internal Returns the parser for an event's payload, which reads it as this device did before a
   * restart.
   */
  readonly parserOf?: (event: SignedEvent) => Parser;
  /** @internal Replaces the limit on the interpreter's steps between two events of an author. */
  readonly searchSteps?: () => number;
  /**
   * @internal Wraps the view of what an author had seen, to exclude states that the search would
   * otherwise allow.
   */
  readonly narrow?: (world: SeenWorld) => SeenWorld;
  /**
   * @internal Called for each step's event that conforms, with the states that its author's role
   * could reach before writing it.
   */
  readonly onStep?: (event: SignedEvent, states: readonly LocalState[]) => void;
}

/** An author's progress through one of its roles. */
export interface Progress {
  /**
   * The states that the role may be in. `undefined` if there were too many to track, and then any
   * order of steps is accepted.
   */
  readonly states: readonly LocalState[] | undefined;
  /** Hash of the completion or abort event that ended the role, if any. */
  readonly ended?: string;
}

type ProgressByRole = ReadonlyMap<string, Progress>;

/** The causal past of an event that is being judged. */
interface Past {
  /** The entry of the event's own author. */
  readonly own: AuthorEntry;
  /** Builds the view of that past for the search of the author's states. */
  readonly view: () => SeenWorld;
}

interface Judged {
  /** A summary of this event and its causal past: the last event of each author. */
  readonly known: Seen;
  readonly conformance: Conformance;
}

const conforms: Conformance = Object.freeze({ status: "conforms" });
const waiting: Conformance = Object.freeze({ status: "waiting" });

export class SessionMonitor {
  readonly #options: MonitorOptions;
  readonly #types: LocalTypes;
  /** The verdicts so far, by event hash. Only events whose causal past is complete have one. */
  readonly #judged = new Map<string, Judged>();
  /**
   * Each author's progress after each of its events, by the branch of its event chain (`line`) and
   * then by nonce. An author has one branch unless it has forked by reusing a nonce.
   */
  readonly #progress = new WeakMap<ChainPosition["line"], Map<number, ProgressByRole>>();
  /** For each disputed event, by its position, the date that it precedes. */
  readonly #disputed = new WeakMap<ChainPosition, ComputedDate>();

  constructor(options: MonitorOptions) {
    this.#options = options;
    this.#types = localTypes(options.session.participants, options.scripts);
  }

  /**
   * Checks whether the author's script allowed it to write this event. Returns `waiting` while part
   * of its causal past is missing.
   */
  judge(event: SignedEvent): Conformance {
    const toJudge = [event];
    for (let next = toJudge.at(-1); next !== undefined; next = toJudge.at(-1)) {
      const known = this.#judged.get(next.hash);
      const missing = known === undefined ? this.#unjudgedParents(next) : [];
      if (missing === undefined) return waiting;
      if (missing.length > 0) {
        toJudge.push(...missing);
        continue;
      }
      const judged = known ?? this.#judge(next);
      if (toJudge.length === 1) {
        // Cache the verdict only for an event that is on the ledger. Any other, such as one that a
        // group is asked to sign, is in no event's past.
        if (this.#options.get(event.hash) !== undefined) this.#judged.set(event.hash, judged);
        return judged.conformance;
      }
      this.#judged.set(next.hash, judged);
      toJudge.pop();
    }
    return waiting;
  }

  /**
   * Whether the author of `event` had seen exactly the second event for that author, step and
   * iteration, and so cannot have used a conflicting version. Also true if the author of `event`
   * has broken a rule or the second event's author has forked, because nothing more can be learned
   * then. False while part of the causal past is missing.
   */
  hasCounted(event: SignedEvent, { author, step, iteration, hash }: SignedEvent): boolean {
    if (this.judge(event).status === "waiting") return false;
    const known = this.#judged.get(event.hash)?.known;
    const { point, forked } = known?.get(author) ?? unseen;
    const isFaulty = known?.get(event.author)?.faulty === true;
    return isFaulty || forked || inSlot(point, slotKey(step, iteration)) === hash;
  }

  /**
   * Returns the devices for whose events `author` still waits, if it has seen `heads` and their
   * causal past. Empty while part of that past is missing.
   */
  awaitedBy(author: string, heads: readonly SignedEvent[]): readonly string[] {
    const { session } = this.#options;
    if (heads.some((head) => this.judge(head).status === "waiting")) return [];
    const seen = mergeSeen(heads.map(({ hash }) => this.#judged.get(hash)?.known));
    const roles = [...this.#progressAt(author, seen.get(author)?.point).values()];
    const from = roles.flatMap(({ states = [], ended }) => (ended === undefined ? states : []));
    const world = this.#viewOfPast(author, seen);
    return awaitedIn(from, world, session.participants);
  }

  /**
   * @internal Whether one of `heads`, with its causal past, shows that a peer's role has finished
   * waiting for this iteration of a step.
   */
  hasWaited(
    { role, device }: { readonly role: string; readonly device: string },
    { label, iteration }: { readonly label: string; readonly iteration: number },
    heads: readonly SignedEvent[],
  ): boolean {
    const isPast = (here: LocalState): boolean =>
      iterationOf(here.step.state.performed, "wait", label) > iteration ||
      (here.kind === "forked" && here.blocks.some((block) => block.every(isPast)));
    return heads.some((head) => {
      if (this.judge(head).status === "waiting") return false;
      const point = this.#judged.get(head.hash)?.known.get(device)?.point;
      return (
        point !== undefined &&
        this.#progressAt(device, point).get(role)?.states?.every(isPast) === true
      );
    });
  }

  /** Handles a retracted event. If it had been judged, discards all verdicts and returns `true`. */
  forget(hash: string): boolean {
    const isJudged = this.#judged.has(hash);
    if (isJudged) this.#judged.clear();
    return isJudged;
  }

  /**
   * Returns the event's parents that must be judged before it, or `undefined` if a parent is
   * missing or belongs to another session.
   */
  #unjudgedParents({ parents }: SignedEvent): readonly SignedEvent[] | undefined {
    const missing: SignedEvent[] = [];
    for (const hash of parents) {
      if (this.#judged.has(hash)) continue;
      const parent = this.#options.get(hash);
      if (parent === undefined || parent.session !== this.#options.session.id) return undefined;
      missing.push(parent);
    }
    return missing;
  }

  /** Checks one event against its author's scripts. Its parents must already have been judged. */
  #judge(event: SignedEvent): Judged {
    const { author, nonce, parents } = event;
    const seen = mergeSeen(parents.map((hash) => this.#judged.get(hash)?.known));
    const own = seen.get(author) ?? unseen;
    const misplaced = sequenceFault(own, nonce);
    if (misplaced !== undefined) {
      seen.set(author, { ...own, faulty: true });
      return { known: seen, conformance: violation(event, misplaced) };
    }
    const before = this.#progressAt(author, own.point);
    const isOwn = author === this.#options.self;
    const { result, waived } = isOwn
      ? { result: before, waived: undefined }
      : this.#advanceWithDates(event, before, seen, own);
    const breaksRule = "code" in result;
    const point = nextPosition(own.point);
    const { line } = point;
    const after = this.#progress.get(line) ?? new Map<number, ProgressByRole>();
    this.#progress.set(line, after.set(point.nonce, breaksRule ? before : result));
    const slot = slotKey(event.step, event.iteration);
    // Record only an author's first event for a step and iteration. If a second replaced it, the
    // verdict on a peer that saw only the first would depend on the order of judging.
    if (!breaksRule && inSlot(point, slot) === undefined) {
      line.slots.set(slot, { nonce, hash: event.hash });
    }
    seen.set(author, { point, forked: false, faulty: own.faulty || breaksRule });
    // The author's later events are disputed too, until the date has come on this device.
    const earlier = own.point && this.#disputed.get(own.point);
    const date = waived ?? (earlier && earlier.epoch > event.epoch ? earlier : undefined);
    if (date !== undefined) this.#disputed.set(point, date);
    if (breaksRule) return { known: seen, conformance: violation(event, result) };
    return {
      known: seen,
      conformance: date ? { status: "conforms", disputedDate: date.name } : conforms,
    };
  }

  /**
   * Advances the author past an event. If that breaks a rule, it tries again without the dates that
   * the author has not committed to. If that helps, `waived` is the latest of them.
   */
  #advanceWithDates(
    event: SignedEvent,
    before: ProgressByRole,
    seen: Seen,
    own: AuthorEntry,
  ): { readonly result: ProgressByRole | Breach; readonly waived?: ComputedDate | undefined } {
    const { session, scripts, get } = this.#options;
    const view = (): SeenWorld => this.#viewOfPast(event.author, seen);
    const strict = this.#advanceAuthor(event, before, { own, view });
    if (!("code" in strict) || !Object.values(scripts).some(({ dates }) => dates))
      return { result: strict };
    const waived: ComputedDate[] = [];
    const waives = (date: ComputedDate): boolean =>
      !hasCommittedTo(date, own, get, session.origin) && waived.push(date) > 0;
    const lenient = this.#advanceAuthor(event, before, {
      own,
      view: () => ({ ...view(), waives }),
    });
    if ("code" in lenient) return { result: strict };
    return { result: lenient, waived: waived.toSorted((a, b) => b.epoch - a.epoch)[0] };
  }

  /**
   * Returns the progress of the author's roles after its event at `point`, or at their start if it
   * has written nothing.
   */
  #progressAt(author: string, point: ChainPosition | undefined): ProgressByRole {
    const known =
      point === undefined ? undefined : this.#progress.get(point.line)?.get(point.nonce);
    return (
      known ??
      new Map(
        this.#types
          .of(author)
          .map(({ role, script }) => [role, this.#initialProgress(script, author)]),
      )
    );
  }

  /** Returns a role's possible states before its first event in this session. */
  #initialProgress(script: Script, self: string): Progress {
    // This script uses the params, which are withheld, so the counts and deadlines of its waits are
    // unknown. Accept any order of steps.
    const { segment, keys } = this.#options.session;
    // The same holds for a nested session's keys, which only its outermost caller's origin has.
    const lacksKeys = script.keys !== undefined && keys === undefined;
    if ((this.#options.lacksParams === true || lacksKeys) && usesParams(script))
      return { states: undefined };
    const first = start(script, { ...this.#options.session, self });
    if (segment === undefined) return { states: [localState(first, 0)] };
    // This session is a segment of an unbounded loop, so the role starts inside that loop.
    const stream = script.streams?.find(({ loop }) => loop === segment.loop);
    const state = { ...first.state, performed: {} };
    return {
      states:
        stream &&
        segmentEntries(script, stream).map((place) =>
          localState(enterSegment({ ...state, ...place }, stream, segment.index), 0),
        ),
    };
  }

  /**
   * Returns the author's progress after the event, or the rule that the event breaks. Records that
   * the runtime writes are checked first: a session's opening, hashes of computed values, a race's
   * result, a failover vote, and the end of a role or segment. Any other event must be a step of a
   * script.
   * @param before the author's progress before the event
   */
  #advanceAuthor(event: SignedEvent, before: ProgressByRole, past: Past): ProgressByRole | Breach {
    if (event.step === openedStep) return openingFault(event) ?? before;
    if (isComputedStep(event.step)) return this.#computedFault(event) ?? before;
    if (isRuling(event.step)) return this.#raceRecordFault(event, before, past) ?? before;
    const voted = votedLabel(event.step);
    if (voted !== undefined) return this.#voteFault(event, voted) ?? before;
    const record = this.#checkEndRecord(event);
    if (record !== undefined) {
      return "code" in record ? record : this.#endRole(event, record.role, before, past);
    }
    const leaving = event.type === CONTINUED ? this.#leaveSegment(event, before, past) : undefined;
    if (leaving !== undefined) return leaving;
    const label = labelOf(event.step);
    const writers = this.#types.of(event.author).filter(({ writes }) => writes.has(label));
    if (writers.length === 0) {
      if (!this.#types.isWhole(event.author)) return before;
      const what = `${event.author} plays no role that writes this step`;
      return { code: "NotItsStep", what };
    }
    const nodes: WriteStep[] = [];
    for (const { writes } of writers) nodes.push(...(writes.get(label) ?? []));
    const malformed = this.#contentFault(event, label, nodes);
    if (malformed !== undefined) return malformed;
    const earlier = inSlot(past.own.point, slotKey(event.step, event.iteration));
    if (earlier !== undefined) {
      const what = "it fills a slot that an earlier event of its author has filled";
      return { code: "Twice", what, contradicts: [earlier] };
    }
    const after = new Map(before);
    const advancedRoles: string[] = [];
    let breach: Breach | undefined;
    for (const { role, script } of writers) {
      const next = this.#advanceRole(
        event,
        before.get(role) ?? this.#initialProgress(script, event.author),
        past,
      );
      if ("code" in next) {
        breach ??= next;
        continue;
      }
      after.set(role, next);
      advancedRoles.push(role);
    }
    if (advancedRoles.length === 0 && breach !== undefined) return breach;
    // Two roles of this device could have written the step, so stop tracking the states of both.
    if (advancedRoles.length > 1)
      for (const role of advancedRoles) after.set(role, { states: undefined });
    return after;
  }

  /**
   * Returns a view of the events that the author had seen, which tells the search of its
   * interpreter states which waits it could pass.
   */
  #viewOfPast(author: string, seen: Seen): SeenWorld {
    const { session, get, narrow } = this.#options;
    const world = seenWorldOf({ session, seen, author, types: this.#types, get });
    return narrow?.(world) ?? world;
  }

  /**
   * Checks a race arbiter's record. The record does not change the role's states: the search reads
   * it from the causal past.
   */
  #raceRecordFault(event: SignedEvent, before: ProgressByRole, past: Past): Breach | undefined {
    const { author } = event;
    const race = raceOf(
      event,
      this.#types.of(author).map(({ script }) => script),
    );
    if (race === undefined)
      return this.#types.isWhole(author)
        ? { code: "NotItsStep", what: `${author} is not the arbiter of this race` }
        : undefined;
    // `race.first` is the arbiter's role.
    const { states, ended } = before.get(race.first) ?? {};
    if (ended !== undefined) return afterEndBreach(ended);
    return (
      rulingBreach(event, race, past.own.point) ??
      (states && prematureWinBreach(event, race, states, past.view()))
    );
  }

  /**
   * Checks the author and shape of a `SessionComputed` record, which holds hashes of values that
   * several roles compute. Only its receivers can compare the values.
   */
  #computedFault({ author, type, payload }: SignedEvent): Breach | undefined {
    if (this.#types.rolesOf(author).length === 0)
      return { code: "NotItsStep", what: `${author} plays no role in the session` };
    if (type === SessionComputed.name && isComputedPayload(payload)) return undefined;
    return { code: "MalformedPayload", what: "it is not a commitment to computed values" };
  }

  /**
   * Checks the author and shape of a vote on a `failover` step, whose writer can be replaced by
   * another member of its family. Any member may vote at any point, and the devices that count the
   * votes check the rest.
   */
  #voteFault({ author, type, payload }: SignedEvent, label: string): Breach | undefined {
    const isVoter = this.#types
      .of(author)
      .some(({ writes }) => writes.get(label)?.some((node) => node.failover) === true);
    if (!isVoter && this.#types.isWhole(author))
      return { code: "NotItsStep", what: `${author} has no vote on this step` };
    if (type === VOTE && typeof payload === "boolean") return undefined;
    return { code: "MalformedPayload", what: "it is not a vote" };
  }

  /**
   * Checks the record by which a role leaves a segment, one of the nested sessions in which an
   * unbounded loop runs. It must come between two iterations, and no step of the loop may follow it
   * in that segment. Returns `undefined` if the event is no such record.
   */
  #leaveSegment(
    event: SignedEvent,
    before: ProgressByRole,
    past: Past,
  ): ProgressByRole | Breach | undefined {
    for (const { role, script } of this.#types.of(event.author)) {
      const stream = script.streams?.find(({ loop }) => continuedStep(role, loop) === event.step);
      const progress = before.get(role);
      if (stream === undefined || progress === undefined) continue;
      const next = this.#advanceRole(event, progress, past, stream);
      return "code" in next ? next : new Map([...before, [role, next]]);
    }
    return undefined;
  }

  /**
   * Advances one role past an event. Returns the states that it may be in afterwards, or the broken
   * rule if none of its states can write the event.
   * @param leaving the unbounded loop, if the event is the record that the role leaves its current
   * segment
   */
  #advanceRole(
    event: SignedEvent,
    progress: Progress,
    past: Past,
    leaving?: Stream,
  ): Progress | Breach {
    if (progress.ended !== undefined) return afterEndBreach(progress.ended);
    if (progress.states === undefined) return progress;
    const world = past.view();
    const { states, isCut } = reachableStates(
      progress.states,
      world,
      this.#options.searchSteps?.(),
    );
    if (isCut) return { states: undefined };
    // A pin, which lists the events that count in a `collect`, can be in the right place and still
    // list invalid ones.
    const pinFaults: Breach[] = [];
    const matchesEvent = (write: WriteInstruction, since: number) => {
      if (!isWriteOf(write, event) || since > event.epoch) return false;
      const pins =
        write.pins &&
        pinBreach(event, write.pins, { judge: (each) => this.judge(each), ...this.#options });
      if (pins !== undefined) pinFaults.push(pins);
      return pins === undefined;
    };
    const after = leaving
      ? statesAfterSegment(states, leaving)
      : statesAfterWrite(states, matchesEvent, event.epoch);
    if (after.length > 0) {
      this.#options.onStep?.(event, states);
      return { states: after };
    }
    const [breach] = pinFaults;
    return breach ?? explain({ event, from: progress.states, world, isWriteOf });
  }

  /**
   * Validates a completion, confirmation or abort record, and returns its role. Returns `undefined`
   * for any other event.
   */
  #checkEndRecord(event: SignedEvent): { readonly role: string } | Breach | undefined {
    const { step, iteration, author } = event;
    const record = recordStep(step);
    if (record === undefined) return undefined;
    const { kind, role } = record;
    if (!this.#types.rolesOf(author).includes(role)) {
      return {
        code: "NotItsStep",
        what: `${author} does not play the role that this record names`,
      };
    }
    const script = this.#types.of(author).find((type) => type.role === role)?.script;
    const types = {
      completed: SessionCompleted,
      confirmed: SessionConfirmed,
      aborted: script?.abort,
    };
    const type = types[kind];
    // The abort event's type cannot be checked if this device lacks the script, or the author lacks
    // this version of it.
    if (type === undefined || isUnknownVersionRecord(event)) return { role };
    if (event.type !== type.name) {
      return { code: "WrongEvent", what: `it is a ${event.type}, not a ${type.name}` };
    }
    const valid = validatePayload(type, event.payload);
    if ("issue" in valid) return { code: "MalformedPayload", what: valid.issue };
    if (iteration > 0) {
      return {
        code: "TooManyTurns",
        what: "its end record has a nonzero iteration",
      };
    }
    return { role };
  }

  /**
   * Checks when a role's end record was written. A role may abort at any time before it completes,
   * and completes only at the end of its script. It may still complete after an abort, if
   * everything that it waited for arrived after all.
   */
  #endRole(
    event: SignedEvent,
    role: string,
    before: ProgressByRole,
    { own, view }: Past,
  ): ProgressByRole | Breach {
    const progress = before.get(role);
    if (progress === undefined) return before;
    const { step, hash } = event;
    const done = inSlot(own.point, slotKey(completedStep(role), 0));
    const earlier = done ?? inSlot(own.point, slotKey(step, 0));
    if (earlier !== undefined) return afterEndBreach(earlier);
    const endsRole = step !== confirmedStep(role);
    const after = endsRole ? new Map([...before, [role, { ...progress, ended: hash }]]) : before;
    if (step === abortedStep(role) || progress.states === undefined) return after;
    const world = view();
    const { states, isCut } = reachableStates(progress.states, world);
    const canReachScriptEnd = states.some(
      ({ step: { instruction }, since }) =>
        (instruction.kind === "Return" || instruction.kind === "EndOfBlock") &&
        since <= event.epoch,
    );
    if (canReachScriptEnd || isCut) return after;
    return explain({ event, from: progress.states, world, isWriteOf });
  }

  /**
   * Checks an event's type, receiver, payload and group signature against the nodes that write its
   * label. Returns a violation unless one of them accepts it.
   */
  #contentFault(
    event: SignedEvent,
    label: string,
    nodes: readonly WriteStep[],
  ): Breach | undefined {
    const { participants, groupKey } = this.#options.session;
    const typed = nodes.filter((node) => node.event.name === event.type);
    if (typed.length === 0) {
      const names = [...new Set(nodes.map((node) => node.event.name))].join(" or a ");
      return { code: "WrongEvent", what: `it is a ${event.type}, not a ${names}` };
    }
    const addressedNodes = typed.filter(({ toEach }) =>
      toEach === undefined
        ? event.step === label
        : membersOf(participants, toEach).some((to) => event.step === addressedStep(label, to)),
    );
    if (addressedNodes.length === 0) {
      const what = "it is not addressed to a receiver of the step";
      return { code: "WrongReceiver", what };
    }
    const validity = addressedNodes.map((node) => {
      if (node.sealedTo !== undefined) return readSigned(sealedEvent(node.event), event, groupKey);
      return readSigned(node.event, event, groupKey, this.#options.parserOf?.(event));
    });
    if (!validity.every(isRefused)) return undefined;
    const [fault] = validity.flatMap((each) => ("issue" in each ? [each] : []));
    const { code = "MalformedPayload", issue } = fault ?? { issue: "its schema refuses it" };
    return { code, what: issue };
  }
}

/** Returns the violation if an event does not directly follow its author's last one. */
function sequenceFault({ point, forked }: AuthorEntry, nonce: number): Breach | undefined {
  if (forked)
    return {
      code: "Forked",
      what: "it follows two events of its author with the same sequence number",
    };
  const next = point === undefined ? 0 : point.nonce + 1;
  if (nonce === next) return undefined;
  if (nonce < next) return { code: "Forked", what: "it reuses a sequence number" };
  return { code: "OutOfOrder", what: "its author's previous event is not in its causal past" };
}

function afterEndBreach(ended: string): Breach {
  const what = "its author had already ended this role";
  return { code: "AfterEnd", what, contradicts: [ended] };
}

function isWriteOf(write: WriteInstruction, { step, iteration, type }: SignedEvent): boolean {
  const { label, to, event } = write;
  const place = to === undefined ? label : addressedStep(label, to);
  return place === step && write.iteration === iteration && event.name === type;
}

/**
 * Checks an opening record. Any device may write one, but it must describe the session that it is
 * in.
 */
function openingFault(event: SignedEvent): Breach | undefined {
  if (readRecord(event).kind === "opened") return undefined;
  return { code: "MalformedPayload", what: "it describes a different session than its own" };
}
