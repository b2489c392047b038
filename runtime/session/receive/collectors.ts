/**
 * Manages a role's collectors, which validate incoming events. There is one for each *slot*,
 * meaning one iteration of one step, that the role waits for. This file also connects them to the
 * step's schema and to its `accept`, the application's check of a received payload. It gathers
 * their *blame*: accusations, with evidence, against the authors of invalid events.
 */
import { accepted, rejected, uncounted } from "../../../dsl/model/action.ts";
import type { AnyAccept, Awaitable, Contribution, Verdict } from "../../../dsl/model/action.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Blame } from "../../../dsl/errors/errors.ts";
import { addressedStep, labelOf } from "../../event/addressed.ts";
import { detached } from "../../event/detached.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { draftOf, readSigned, authorPayload } from "../../event/group-signed.ts";
import type { GroupEvent } from "../../event/group-signed.ts";
import { openPayload, sealedEvent } from "../../event/sealed.ts";
import { membersOf } from "../../event/session.ts";
import { getOrMake } from "../../get-or-make.ts";
import { iterationOf } from "../../interpreter/counts.ts";
import type { Alternative, Wanted } from "../../interpreter/instruction.ts";
import { allOf, andThen, settled, stored } from "../../task.ts";
import type { Task } from "../../task.ts";
import { anySignal } from "../../time/signals.ts";
import { awaited } from "../../value/parse.ts";
import { repeatWithoutBlamed } from "../../wait/aborts.ts";
import type { SessionWait } from "../../wait/aborts.ts";
import { actionContext } from "../actions/action-context.ts";
import { DeviceUse } from "../actions/device-use.ts";
import { rethrowAcceptError } from "../actions/own-error.ts";
import { watchReads } from "../actions/reads.ts";
import { needsRerun, noteAnswered, rerunCheck } from "../actions/rerun.ts";
import type { Views } from "../actions/views.ts";
import { replayOf } from "../journal/replay.ts";
import { journalVerdict, pureChecks, wasAccepted, wasUncounted } from "../journal/verdicts.ts";
import { blockAt, placeOf } from "../role/role-env.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { committedHashes } from "../send/computed-record.ts";
import type { Hashes } from "../send/computed-record.ts";
import { judgeOrStall } from "./accept-stall.ts";
import { differentReading, fairVerdict, withoutStalePayloadHash } from "./basis.ts";
import { BranchCollector } from "./branch-collector.ts";
import { asPin } from "./pins.ts";
import { withPublicReason } from "./sealed-verdict.ts";
import { StepCollector } from "./step-collector.ts";
import type { CollectorOptions, Reading } from "./step-collector.ts";
import { isNonHolderError } from "../../interpreter/shared-keys.ts";
import { withoutShare } from "../keys/shares.ts";

interface CollectorsHooks {
  /**
   * Tracks the role's Views: values that can differ between honest devices. An `accept` that reads
   * one blames nobody.
   */
  readonly views: Views;
  /** The signal that `accept` functions receive. It fires when the role stops. */
  readonly signal: AbortSignal;
  /** Returns the signals and aborts that end a wait at this step. */
  readonly waitAt: (label: string) => SessionWait;
}

export class Collectors {
  readonly #env: RoleEnv;
  readonly #views: Views;
  readonly #signal: AbortSignal;
  readonly #waitAt: CollectorsHooks["waitAt"];
  /**
   * If these collectors serve one batch of iterations of an unbounded loop, the collectors of the
   * steps before that loop. `earlier` falls back to them.
   */
  readonly #beforeStream: Collectors | undefined;
  /**
   * All collectors, by `slotKey`. The key of a `check` step's own collector has the prefix `look`.
   */
  readonly #byKey = new Map<string, StepCollector>();
  /** The collectors of `#byKey`, indexed by the step and iteration that they read. */
  readonly #bySlot = new Map<string, StepCollector[]>();
  /**
   * Each collector's latest `Wanted`: the description of the expected event, with the role's values
   * that `accept` receives.
   */
  readonly #wanted = new Map<string, Wanted>();
  /** The collectors of choices, indexed by the collector of each branch's first event. */
  readonly #branches = new Map<StepCollector, BranchCollector[]>();
  /** The collectors of the choices whose decider took two branches at once. */
  readonly #contradictory = new Set<BranchCollector>();
  /**
   * The collectors (validators of one step's incoming events) for values that all devices must
   * agree on.
   */
  readonly #agreed = new Set<StepCollector>();
  /** The collectors that blame a device. Empty in an honest session. */
  readonly #faulty = new Set<StepCollector>();
  /**
   * The payloads that were read, by slot and author: each as it was sent, and whether this device's
   * schema changed it.
   */
  readonly #payloads = new Map<
    string,
    { readonly wire: unknown; readonly isTransformed: boolean }
  >();
  #changes = 0;

  /**
   * Creates a role's set of event collectors, initially empty.
   * @param base if these collectors serve one segment (a batch of iterations) of an unbounded loop,
   * the collectors of the steps before that loop
   */
  constructor(env: RoleEnv, { views, signal, waitAt }: CollectorsHooks, base?: Collectors) {
    this.#beforeStream = base;
    this.#env = env;
    this.#views = views;
    this.#signal = signal;
    this.#waitAt = waitAt;
  }

  /**
   * Returns the collector for a wait, creating it on first use. A branch that was not taken is
   * waited for again later, and its event is judged with the values known by then.
   */
  of(wanted: Wanted, key = slotKey(wanted)): StepCollector {
    this.#wanted.set(key, wanted);
    this.#env.blocks.get(wanted.label)?.onLoss(() => this.#drop(key, wanted));
    const existing = this.#byKey.get(key);
    if (existing !== undefined) return existing;
    const { ledger, past, monitor, session, readings } = this.#env;
    const step = this.#stepOf(wanted);
    const { iteration } = wanted;
    const options: CollectorOptions = {
      ledger,
      past,
      monitor,
      session: session.id,
      step,
      iteration,
      event: wanted.event,
      isSealed: wanted.sealed === true,
      authors: membersOf(session.participants, wanted.from),
      read: (payload, author) => this.#read(wanted, payload, author),
      parserOf: (event) => readings.at(event),
      judge: (payload, author, hash) =>
        this.#judge(this.#wanted.get(key) ?? wanted, payload, author, hash),
      awaitVerdict: (hash, judge) => this.#awaitVerdict(wanted, hash, judge),
      flush: () => this.#env.secret.journal.flush(),
      onChange: (changed) => this.#changed(changed),
    };
    const { pins: first } = wanted;
    const collector = new StepCollector(
      first === undefined
        ? options
        : asPin(options, {
            session,
            readings,
            place: placeOf(this.#env, wanted.label),
            pins: () => this.#wanted.get(key)?.pins ?? first,
            check: (contribution, { collect }) => this.#judgePinned(contribution, collect),
          }),
    );
    this.#byKey.set(key, collector);
    const slot = slotKey({ label: step, iteration });
    this.#bySlot.set(slot, [...(this.#bySlot.get(slot) ?? []), collector]);
    return collector;
  }

  /**
   * Returns the collector for a `check` step, which looks for another step's event without waiting.
   * It reads the iteration `at`, or else the latest one that has an event.
   */
  ofLatest(wanted: Wanted, at?: number): StepCollector {
    const { ledger, session } = this.#env;
    const authors = membersOf(session.participants, wanted.from);
    const events = ledger.events({ session: session.id, step: this.#stepOf(wanted), authors });
    const iteration = at ?? events.reduce((latest, event) => Math.max(latest, event.iteration), 0);
    // Cache this collector under a separate key, because a later wait for the step has its own
    // `accept`.
    return this.of({ ...wanted, iteration }, `look ${slotKey({ ...wanted, iteration })}`);
  }

  /** Returns a collector for the first events of a choice's branches. */
  ofBranches(alternatives: readonly Alternative[]): BranchCollector {
    const { ledger, past, session } = this.#env;
    const branches = alternatives.map(({ branch, wanted, later }) => ({
      branch,
      wanted,
      later,
      collector: this.of(wanted),
    }));
    const collector = new BranchCollector({ ledger, past, session: session.id, branches });
    for (const branch of branches)
      getOrMake(this.#branches, branch.collector, () => []).push(collector);
    this.#changes += 1;
    this.#checkTwoBranches(collector);
    return collector;
  }

  /**
   * Passes an event to the collectors that validate its step and iteration. Call it for each
   * admitted event of the session.
   */
  take(event: SignedEvent): void {
    const slot = slotKey({ label: event.step, iteration: event.iteration });
    for (const collector of this.#bySlot.get(slot) ?? []) collector.take(event);
  }

  /**
   * Handles an event that the ledger has withdrawn, by judging its author's events for that step
   * and iteration again. If other verdicts depended on it, all steps are judged again.
   */
  retract({ step, iteration, author }: SignedEvent, hasDependents: boolean): void {
    if (hasDependents) for (const collector of this.#byKey.values()) collector.rebuild();
    const slot = slotKey({ label: step, iteration });
    for (const collector of this.#bySlot.get(slot) ?? []) collector.rebuild(author);
  }

  /**
   * Marks the step's value as one that all receivers must see alike, so that an equivocation in it
   * fails the session.
   */
  agree(wanted: Wanted): void {
    this.#agreed.add(this.of(wanted));
  }

  /**
   * Returns an error if an agreed value or a choice exists in two versions. The role must stop,
   * because honest devices may have built on the other version, and judging their events would
   * blame them.
   */
  equivocation(label: string): ProtocolError | undefined {
    if (this.#faulty.size + this.#contradictory.size === 0) return undefined;
    const agreed = [...this.#faulty].filter((collector) => this.#agreed.has(collector));
    const versions = agreed.flatMap((collector) => collector.equivocators());
    const blamed = [...versions, ...[...this.#contradictory].flatMap((each) => each.twoBranches())];
    if (blamed.length === 0) return undefined;
    const what =
      versions.length > 0
        ? "a device equivocated on a value that all must agree on"
        : "two branches of one choice were taken at once";
    const where = placeOf(this.#env, label);
    return new ProtocolError({ code: "Rejected", what, todo: repeatWithoutBlamed, where, blamed });
  }

  /** A counter that increases whenever the accepted events or the blame may have changed. */
  get changes(): number {
    return this.#changes;
  }

  /** Judges the events that came too late to count, so that their authors can still be blamed. */
  *judgeRemaining(): Task<void> {
    for (const collector of this.#byKey.values()) {
      try {
        yield* collector.judgeLate();
      } catch {
        // A late event that makes `accept` throw must not fail the session.
      }
    }
  }

  /** Returns the hashes of the events that the role has acted on. */
  counted(): readonly string[] {
    return [...this.#byKey.values()].flatMap((each) => [...each.counted]);
  }

  /**
   * Returns the role's accusations so far against the authors of received events, with evidence.
   */
  blamed(): readonly Blame[] {
    if (this.#faulty.size + this.#contradictory.size === 0) return [];
    const events = [...this.#faulty].flatMap((each) => each.blamed());
    return [...events, ...[...this.#contradictory].flatMap((each) => each.twoBranches())];
  }

  /**
   * Removes the collector of a step whose block has lost a race, so that its late events are not
   * judged.
   */
  #drop(key: string, wanted: Wanted): void {
    const collector = this.#byKey.get(key);
    if (collector === undefined) return;
    this.#changes += 1;
    for (const each of this.#branches.get(collector) ?? []) this.#contradictory.delete(each);
    for (const index of [this.#branches, this.#agreed, this.#faulty]) index.delete(collector);
    for (const index of [this.#byKey, this.#wanted]) index.delete(key);
    this.#bySlot.delete(slotKey({ ...wanted, label: this.#stepOf(wanted) }));
  }

  /**
   * Updates the sets of blaming and contradictory collectors after a collector's verdicts have
   * changed.
   */
  #changed(collector: StepCollector): void {
    this.#changes += 1;
    if (collector.isClean) this.#faulty.delete(collector);
    else this.#faulty.add(collector);
    for (const each of this.#branches.get(collector) ?? []) this.#checkTwoBranches(each);
  }

  /** Records whether the decider of a choice has taken two branches at once. */
  #checkTwoBranches(branches: BranchCollector): void {
    if (branches.twoBranches().length > 0) this.#contradictory.add(branches);
    else this.#contradictory.delete(branches);
  }

  /**
   * Returns the step's name on the ledger. It includes this device's id if the event is addressed
   * to this device alone.
   */
  #stepOf({ label, addressed }: Wanted): string {
    return addressed === undefined ? label : addressedStep(label, this.#env.device.id);
  }

  /**
   * Verifies, decrypts and parses a payload. If the session compares computed values (see
   * `basis.ts`) and the author's schema gave another value, the result is marked as uncounted.
   */
  #read(wanted: Wanted, payload: unknown, from: string): Awaitable<Reading> {
    const { session, device, rules, computed } = this.#env;
    const { event, sealed, iteration } = wanted;
    const step = this.#stepOf(wanted);
    const { account, id, groupKey } = session;
    const signed = {
      account,
      session: id,
      step,
      iteration,
      author: from,
      type: event.name,
      payload,
    };
    const parser = this.#env.readings.at(signed);
    const reading =
      sealed === undefined
        ? readSigned(event, signed, groupKey, parser)
        : readSigned(sealedEvent(event), signed, groupKey);
    let wire = event.authorization === "device" ? payload : authorPayload(payload);
    const sealedPlace = { session, step, iteration, event, from, to: device.id };
    const parsed =
      sealed === undefined || "issue" in reading
        ? awaited(reading)
        : openPayload(reading.value, sealedPlace, device, (each) => (wire = each), parser).then(
            awaited,
          );
    if (!rules.comparesResults) return parsed;
    return andThen(parsed, (valid) => {
      if ("issue" in valid) return valid;
      const isTransformed = computed.noteParsed(wanted.label, valid.value, wire);
      this.#payloads.set(`${slotKey(wanted)} ${from}`, { wire, isTransformed });
      return andThen(this.#authorHashes(wanted, from), (hashes) => {
        // The author recorded no hash of its parsed payload, so this device cannot tell whether
        // both parsed it alike.
        if (isTransformed && !("payload" in hashes)) computed.uncompared.add(wanted.label);
        return { value: valid.value, uncounted: differentReading(valid.value, hashes, this.#env) };
      });
    });
  }

  /**
   * Returns the hashes of computed values that the author recorded before its event for this step
   * and iteration.
   */
  #authorHashes(wanted: Wanted, author: string): Awaitable<Hashes> {
    const slot = { step: this.#stepOf(wanted), iteration: wanted.iteration };
    const { wire } = this.#payloads.get(`${slotKey(wanted)} ${author}`) ?? {};
    return andThen(committedHashes(slot, author, this.#env), (hashes) =>
      withoutStalePayloadHash(hashes, wire, this.#env),
    );
  }

  /**
   * Runs a wait's `accept` check on a payload, or replays its journalled verdict.
   * @param hash the event's hash; absent for an event that the group is only asked to sign
   */
  #judge(wanted: Wanted, payload: unknown, author: string, hash?: string): Awaitable<Verdict> {
    const { accept, label, only } = wanted;
    const env = this.#env;
    const equivocation = this.equivocation(wanted.label);
    if (equivocation !== undefined) throw equivocation;
    if (only !== undefined && only !== author) {
      // The choreography selects one family member to write this step, and the author is another.
      // Do not blame it, because it may honestly have computed another selection.
      return { accepted: false };
    }
    if (accept === undefined) return { accepted: true };
    const use = new DeviceUse(env, label);
    const run = (): Awaitable<Verdict> =>
      use.observe((onDeviceRead) =>
        this.#callAccept(accept, wanted, payload, { author, hash, onDeviceRead }),
      );
    // Journal no verdict for an unsigned draft, or for a built-in check that never varies.
    if (hash === undefined || pureChecks.has(accept)) return run();
    const { journal } = env.secret;
    const block = blockAt(env, label);
    const isAccepted = wasAccepted(journal, hash);
    const replay = isAccepted || wasUncounted(journal, hash) ? replayOf(env.secret) : undefined;
    if (replay === undefined) {
      const verdict = andThen(run(), (each) => (noteAnswered(env, hash, use), each));
      return journalVerdict(journal, hash, verdict, block !== undefined);
    }
    const stops = [this.#signal, ...(block?.signals ?? [])];
    // The journalled verdict stands. Call `accept` again only if it may keep state on `device`.
    const rerun = needsRerun(env, hash, use)
      ? rerunCheck({ env, replay, label, use }, run, stops)
      : undefined;
    return andThen(rerun, () => (isAccepted ? accepted : uncounted));
  }

  *#awaitVerdict(
    { label, accept }: Wanted,
    hash: string,
    judge: () => Awaitable<Verdict>,
  ): Task<Verdict> {
    // A discarded copy of the session would lose the verdict, and `accept` would be called again.
    if (accept !== undefined && !pureChecks.has(accept))
      yield* stored(this.#env.hosting.whenConfirmed?.());
    return yield* judgeOrStall(this.#env, { label, hash, judge, waitAt: this.#waitAt });
  }

  /**
   * Calls `accept` with its context. A rejection keeps its blame only if the author is known to
   * hold the same computed values.
   */
  #callAccept(
    accept: AnyAccept,
    wanted: Wanted,
    payload: unknown,
    {
      author,
      hash,
      onDeviceRead,
    }: { author: string; hash: string | undefined; onDeviceRead: () => void },
  ): Awaitable<Verdict> {
    const { performed } = wanted;
    const { rules, computed } = this.#env;
    // Returns the author's own payload in an earlier step, for the context's `earlier`. It reads
    // the iteration that preceded this wait, because a later one may have begun by the time a late
    // event is judged.
    const written = (label: string): unknown => {
      const key = slotKey({ label, iteration: iterationOf(performed, "wait", label) - 1 });
      return (
        this.#byKey.get(key) ??
        (this.#beforeStream && this.#beforeStream.#byKey.get(key))
      )?.written(author);
    };
    const known = {
      facts: wanted.facts,
      turns: wanted.turns,
      call: `accept ${slotKey(wanted)} ${author}`,
      onDeviceRead,
    };
    // Parse the author's payloads in earlier `collect` steps (the values that are arrays) in
    // advance, because `earlier` is synchronous and their schemas may not be.
    const collects = Object.keys(wanted.facts).filter((label) =>
      Array.isArray(wanted.facts[label]),
    );
    const reads = new Set<string>();
    const answer = andThen(allOf(collects.map(written)), (values) => {
      const earlier = (label: string): unknown => {
        reads.add(label);
        return detached(
          collects.includes(label) ? values[collects.indexOf(label)] : written(label),
        );
      };
      const lost = blockAt(this.#env, wanted.label)?.signals;
      const signal = (): AbortSignal => (lost ? anySignal([this.#signal, ...lost]) : this.#signal);
      const context = actionContext(this.#env, known, signal, { author, earlier });
      const labels = rules.comparesResults ? computed.valuesIn(wanted) : [];
      const watched = watchReads(context, new Set(labels.map(({ label }) => label)), (label) =>
        reads.add(label),
      );
      return this.#views.judge(accept, detached(payload), watched, (error) =>
        this.#verdictOnError(error, author, wanted.label),
      );
    });
    return andThen(answer, (given) => {
      if (given.accepted || given.reason === undefined) return given;
      const { isTransformed = false } = this.#payloads.get(`${slotKey(wanted)} ${author}`) ?? {};
      return andThen(this.#authorHashes(wanted, author), (hashes) => {
        const check = { wanted, payload, isTransformed, reads };
        const isCompared = rules.comparesResults && hash !== undefined;
        const fair = isCompared ? fairVerdict(given, check, hashes, this.#env) : given;
        const text = (): string => computed.describer.describe(payload).text;
        // A rejection's reason is published, so it must not quote a sealed payload.
        return wanted.sealed === true ? withPublicReason(fair, text) : fair;
      });
    });
  }

  /** Rethrows the error of an `accept`, unless its author sent what only a holder of a share can prove. */
  #verdictOnError(error: unknown, author: string, label: string): Verdict {
    if (isNonHolderError(error, author)) return uncounted;
    const safe = withoutShare(this.#env, label, error);
    return rethrowAcceptError(safe, author, placeOf(this.#env, label));
  }

  /**
   * Judges an event that the group is asked to sign. Returns `undefined` if the role has not
   * reached its step.
   */
  *judgeDraft({ step, iteration, author, type, payload }: GroupEvent): Task<Verdict | undefined> {
    const wanted = this.#wanted.get(slotKey({ label: labelOf(step), iteration }));
    if (wanted === undefined || this.#stepOf(wanted) !== step) return undefined;
    const reading = yield* settled(this.#read(wanted, draftOf(payload), author));
    if ("issue" in reading) return rejected("MalformedPayload", reading.issue);
    const isAuthorized =
      type === wanted.event.name &&
      membersOf(this.#env.session.participants, wanted.from).includes(author);
    if (!isAuthorized) return rejected("NotItsStep", "its author does not write this step");
    return yield* settled(this.#judge(wanted, reading.value, author));
  }

  /**
   * Returns this device's verdict on a contribution that a pin names. A pin is a broadcast that
   * fixes which events of a `collect` count for everyone.
   */
  #judgePinned(
    { author, payload, hash }: Contribution<unknown>,
    collect: Wanted,
  ): Awaitable<Verdict> {
    const key = slotKey(collect);
    const counted = this.#byKey.get(key)?.accepted() ?? [];
    if (counted.some((each) => each.hash === hash)) return accepted;
    return this.#judge(this.#wanted.get(key) ?? collect, payload, author, hash);
  }
}

export function slotKey({ label, iteration }: Pick<Wanted, "label" | "iteration">): string {
  return `${label} ${iteration}`;
}
