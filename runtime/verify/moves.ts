/**
 * Enumerates a device's possible moves at a position in its script, for the model checker. Each
 * move has conditions on which devices have written which slots (event names), and a function that
 * computes the next position.
 *
 * A condition requires that from `least` to `most` of the devices in `among` have written one of
 * `slots`, and none of `without` before it. A family is a role played by several devices.
 *
 * For example, a required wait for the chair's `Result` has three moves: receive it, if the chair
 * has written it; fail, if a device has aborted the session; and time out, if the model allows
 * that. A *shared decision* is one that every device derives from the same values. The model runs
 * no action, so the first device picks any outcome, and writes a slot that binds the others to it.
 */
import type { Contribution } from "../../dsl/model/action.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import { addressedStep } from "../event/addressed.ts";
import { blocksOf } from "../event/race.ts";
import { membersOf } from "../event/session.ts";
import type { InstructionResult, RaceRun, Wanted } from "../interpreter/instruction.ts";
import { authorsOf, majorityOf, quorumOf } from "../interpreter/wait-rule.ts";
import { awaitsInterrupt } from "../interpreter/wait-times.ts";
import type { Condition } from "./condition.ts";
import { callQuorum } from "./each.ts";
import { activePlaces, allPlaces, followedBlocks } from "./place.ts";
import type { Pending, Place, PlacePath, Standing } from "./place.ts";
import { shortConditions } from "./short-wait.ts";
import {
  abortSlot,
  eventSlot,
  heldSlot,
  playersOf,
  symbolicPayload,
  voteSlot,
} from "./move-runner.ts";
import type { Act, MoveRunner } from "./move-runner.ts";
import { modelInputError } from "./model-setting.ts";
import type { StepMeaning, ModelSetting } from "./model-setting.ts";

/** A move whose successor state has not been computed yet. */
export interface PlannedMove {
  readonly when: readonly Condition[];
  /** Set if the move is a timeout that is taken only when no device has an ordinary move. */
  readonly isLate?: true;
  /** Set if the move is the timeout of a required wait. */
  readonly isTimeout?: true;
  readonly act?: Act;
  /** The branch that the move takes, as `protocol: choice: branch`. */
  readonly branch?: string;
  /**
   * The slot (event name) of the decision that the move makes, if the devices share that decision.
   */
  readonly decides?: string;
  /** Performs the move on the device's root position, and returns the next one. */
  readonly go: (runner: MoveRunner, place: Place) => Place;
}

type Waiting = Pending<"AwaitEvent" | "AwaitThreshold">;

/** Lists the model checker's possible moves for the device named `self`. */
export class Planner {
  readonly #setting: ModelSetting;
  readonly #self: string;

  constructor(setting: ModelSetting, self: string) {
    this.#setting = setting;
    this.#self = self;
  }

  /**
   * Returns the device's next moves, from all active positions in its scripts.
   * @param isMinimal if true, and any wait can time out at any moment, omits timeouts inside the
   * blocks of a race that another role decides. They add no behaviour: the role can instead leave
   * that block idle, and time out at the race or once the block has won
   */
  plansIn(place: Place, written: ReadonlySet<string>, isMinimal: boolean): readonly PlannedMove[] {
    const all = allPlaces(place);
    const isReduced = isMinimal && this.#setting.timeouts === "any";
    const followed = isReduced ? all.flatMap((each) => followedBlocks(each.place)) : [];
    return all.flatMap((located) => {
      const {
        inner,
        winner,
        state: { pending },
      } = located.place;
      if (pending?.kind === "Fork" && pending.race && winner === undefined)
        return this.#raceMoves(located, pending.race);
      if (inner.length > 0) return this.#abandonCallMoves(located);
      const plans = this.#plansAt(located, written);
      return followed.includes(located.place)
        ? plans.filter((plan) => plan.isTimeout !== true)
        : plans;
    });
  }

  /**
   * Returns the move that selects a family member, if this device has made the same selection
   * before and so has only one possible outcome.
   */
  repeatedSelection(place: Place, written: ReadonlySet<string>): PlannedMove | undefined {
    return activePlaces(place)
      .flatMap((located) => {
        const { pending } = located.place.state;
        const isSelection = pending?.kind === "Compute" && pending.names !== undefined;
        return isSelection ? this.#computeMoves(located, pending) : [];
      })
      .find(({ decides }) => decides !== undefined && written.has(decides));
  }

  #plansAt(located: Standing, written: ReadonlySet<string>): readonly PlannedMove[] {
    const { path, place } = located;
    const { pending } = place.state;
    const answers = (result: InstructionResult) => (runner: MoveRunner, all: Place) =>
      runner.answer(all, path, result);
    switch (pending?.kind) {
      case "WriteToLedger":
        return [{ when: [], go: (runner, all) => runner.write(all, path) }];
      case "Compute":
        return this.#computeMoves(located, pending);
      case "AwaitEvent":
      case "AwaitThreshold":
        if ("failover" in pending) return this.#failoverMoves(located, pending);
        return [
          ...this.#waitMoves(located, pending, written),
          ...this.#failureMoves(located, pending),
        ];
      case "AwaitBranch":
        return [
          ...this.#branchMoves(located, pending),
          ...(awaitsInterrupt(pending) ? this.#abortMoves(located) : this.#failureMoves(located)),
        ];
      case "AwaitAbort": {
        const among = membersOf(place.state.session.participants, pending.from);
        const when = [{ slots: [abortSlot(place.session)], among, least: 1 }];
        const text = `sees that ${pending.from} aborted`;
        const go = answers({ kind: "Failed", error: modelError("Aborted", text) });
        return [{ when, act: { kind: "does", text }, go }, ...this.#failureMoves(located)];
      }
      case "WaitEpochs": {
        const act = {
          kind: "does",
          label: place.session + pending.label,
          text: `finishes sleeping at ${pending.label}`,
        } as const;
        const wakeUp = { when: [], act, go: answers({ kind: "Acknowledged" }) };
        return [wakeUp, ...this.#abortMoves(located), ...this.#vetoMoves(located, pending)];
      }
      case "CheckForEvent":
        return this.#checkMoves(located, pending);
      case "RunSubProtocol":
        return [this.#acquireMove(located, pending), ...this.#failureMoves(located)];
      // Final instructions have no moves, and `MoveRunner` runs the purely local ones.
      case "EndOfBlock":
      case "Return":
      case "Abort":
      case "Fork":
      case "GetLedgerState":
      case "GetCurrentEpoch":
      case undefined:
        return [];
    }
  }

  /**
   * Returns the moves of a race between parallel blocks that has no winner yet. The deciding role,
   * `node.first`, records any block that it has seen end. That is a separate move, so several
   * blocks can have ended by then, and the role can crash in between. The other roles wait for the
   * record while their blocks continue.
   */
  #raceMoves(located: Standing, race: RaceRun): readonly PlannedMove[] {
    const { path, place } = located;
    const { node, wanted } = race;
    const { role, protocol } = place.state.script;
    const among = this.#slotAndAuthors(wanted, place).members;
    const label = place.session + node.label;
    const slotOf = (block: string): string => eventSlot(place.session, { ...wanted, to: block });
    const recorded = (block: string): PlannedMove => ({
      when: [],
      act: { kind: "writes", label, winner: block, text: `records that ${block} has won` },
      branch: `${protocol}: ${node.label}: ${block}`,
      go: (runner, all) => {
        runner.written.add(slotOf(block));
        return runner.win(all, path, race, block);
      },
    });
    const learnt = (block: string): PlannedMove => ({
      when: [{ slots: [slotOf(block)], among, least: 1 }],
      act: {
        kind: "reads",
        label,
        text: `learns that ${block} has won`,
        heard: { slot: slotOf(block), among },
      },
      go: (runner, all) => runner.win(all, path, race, block),
    });
    if (role !== node.first)
      return [...blocksOf(node.label).map(learnt), ...this.#failureMoves(located)];
    const ended = Object.keys(node.blocks).filter(
      (_, at) => place.inner[at]?.state.pending?.kind === "EndOfBlock",
    );
    return [...ended.map(recorded), ...this.#abortMoves(located)];
  }

  /**
   * Returns the moves that abandon a nested session at its next wait, because the caller's session
   * has ended or timed out.
   */
  #abandonCallMoves(located: Standing): readonly PlannedMove[] {
    const { place } = located;
    const { pending } = place.state;
    const isBusy = allPlaces(place).some(({ place: { state, inner } }) => {
      const kind = state.pending?.kind;
      return inner.length === 0 && (kind === "WriteToLedger" || kind === "Compute");
    });
    if (pending?.kind !== "RunSubProtocol" || isBusy) return [];
    return [
      ...this.#abortMoves(located),
      ...this.#atDeadline(this.#callDeadlineMoves(located, pending.label)),
    ];
  }

  /**
   * Returns the move in which the deadline passes for a call with `each`, which runs one nested
   * session for each member of a family.
   */
  #callDeadlineMoves(located: Standing, label: string): readonly PlannedMove[] {
    const { path, place } = located;
    const quorum = callQuorum(place.state);
    if (quorum === undefined) return [];
    const at = place.session + label;
    if (!quorum.isOptional)
      return [this.#failingMove(located, [], "Timeout", `times out at ${at}`)];
    const act = { kind: "does", label: at, text: `continues without a quorum of ${at}` } as const;
    const result = { kind: "SubProtocol", result: 0 } as const;
    return [{ when: [], act, go: (runner, all) => runner.answer(all, path, result) }];
  }

  /**
   * Returns the moves in which a step ends before this device has computed its own event: the
   * others reach the quorum of a `collect`, or the deadline of an optional step passes. `open` is
   * set only for such steps.
   */
  #missedCollectMoves(
    { path, place }: Standing,
    { open }: Pending<"Compute">,
  ): readonly PlannedMove[] {
    if (open === undefined) return [];
    const { step, wait } = open;
    const act = {
      kind: "does",
      label: place.session + step,
      text: `has no answer for ${place.session}${step}`,
    } as const;
    const go = (runner: MoveRunner, all: Place) => runner.answer(all, path, { kind: "Overtaken" });
    if (wait === undefined) return this.#atDeadline([{ when: [], act, go }]);
    const { wanted, count, onTimeout } = wait;
    const { slot, members } = this.#slotAndAuthors(wanted, place);
    const among = members.filter((member) => member !== this.#self);
    const late = onTimeout === undefined ? [] : this.#atDeadline([{ when: [], act, go }]);
    return [{ when: [{ slots: [slot], among, least: count }], act, go }, ...late];
  }

  /**
   * Returns the model's assumptions about a computation. The selection of a family member is a
   * shared decision that depends on all given facts.
   */
  #meaningOf({ names, purpose, label, facts }: Pending<"Compute">, protocol: string): StepMeaning {
    const meaning = this.#setting.meaning(protocol, label);
    if (names === undefined) return meaning;
    const selector = purpose === "writer" ? meaning.selector : undefined;
    return { from: Object.keys(facts), ...present({ selector }) };
  }

  /**
   * Returns the moves of a computation: one for each family member that it can select (`names` is
   * set), one for each branch that it can choose (`firsts` is set), or else a single one. A
   * decision that all devices derive from the same facts, the values of earlier steps, writes a
   * slot, which prevents the others from deciding differently.
   */
  #computeMoves(located: Standing, pending: Pending<"Compute">): readonly PlannedMove[] {
    const { path, place } = located;
    const { state, session } = place;
    const { protocol } = state.script;
    const { label, firsts } = pending;
    const decided = (branch: string) => (runner: MoveRunner, all: Place) =>
      runner.answer(all, path, { kind: "Computed", value: branch });
    const {
      from,
      picks,
      selector = `${pending.purpose} ${label}`,
    } = this.#meaningOf(pending, protocol);
    // No other device may have decided differently. For the selection of a member, that includes
    // this device, which can reach the same selection twice.
    const boundDevices = this.#setting.players
      .map(({ name }) => name)
      .filter((name) => name !== this.#self || pending.names !== undefined);
    const turns = pending.turns.filter(({ loop }) =>
      this.#setting.sharesLoop(protocol, label, loop),
    );
    const plans = (values: readonly string[], branchOf: (value: string) => string) =>
      values.map((value): PlannedMove => {
        const branch = branchOf(value);
        const act = {
          kind: "does",
          label: session + label,
          text: `chooses ${branch}${pending.purpose === "receiver" ? " as the receiver" : ""}`,
        } as const;
        const way = { act, branch: `${protocol}: ${label}: ${branch}` };
        if (from === undefined) return { ...way, when: [], go: decided(branch) };
        const slotFor = (each: string) =>
          decisionSlot(selector, { ...pending, turns }, from, session, each);
        const slots = values.filter((each) => each !== value).map(slotFor);
        const go = (runner: MoveRunner, all: Place) => {
          runner.written.add(slotFor(value));
          return decided(branch)(runner, all);
        };
        const when = [{ slots, among: boundDevices, least: 0, most: 0 }];
        return { ...way, when, decides: slotFor(value), go };
      });
    if (pending.names !== undefined) return plans(pending.names, (member) => member);
    if (firsts === undefined) {
      const go = (runner: MoveRunner, all: Place) =>
        runner.answer(all, path, runner.computed(pending, protocol, session));
      const own = this.#missedCollectMoves(located, pending);
      // Emit no trace entry here: the computation only decides to contribute, and the write follows
      // in the same move.
      if (own.length > 0) return [{ when: [], go }, ...own];
      return [
        { when: [], act: { kind: "does", label: session + label, text: `computes ${label}` }, go },
      ];
    }
    const branches = branchesAt(place, label);
    if (picks === undefined) return plans(branches, (branch) => branch);
    const other = branches.find((branch) => branch !== picks);
    if (branches.length !== 2 || other === undefined || !branches.includes(picks)) {
      throw modelInputError(
        `'${label}' must have two branches, one of them ${picks}`,
        "Name a branch",
      );
    }
    // With `picks`, the shared decision selects a contributor, and each device's branch follows
    // from whether it was selected.
    const candidates = (from ?? []).flatMap((each) => contributorsTo(pending.facts[each]));
    return plans(candidates, (picked) => (picked === this.#self ? picks : other));
  }

  /**
   * Returns the moves that complete a wait. If the model tracks the step's value, each set of
   * authors that can end the wait gets its own moves. Otherwise only their number matters. An
   * optional wait can also end below its quorum, at its deadline or once the quorum is out of
   * reach.
   */
  #waitMoves(
    { path, place }: Standing,
    pending: Waiting,
    written: ReadonlySet<string>,
  ): readonly PlannedMove[] {
    const { wanted } = pending;
    const { slot } = this.#slotAndAuthors(wanted, place);
    const quorum = quorumOf(pending, place.state.session.participants);
    const { authors: members, need, isOptional } = quorum;
    const slots = { slot, left: abortSlot(place.session), isChecked: wanted.accept !== undefined };
    const hasContributed = members.includes(this.#self) && written.has(slot);
    const answer = (authors: readonly string[] | undefined): PlannedMove["go"] => {
      const events = (authors ?? []).map((author) => eventOf(slot, author));
      const event = authors === undefined ? eventOf("", "") : events[0];
      const result: InstructionResult =
        pending.kind === "AwaitEvent"
          ? { kind: "Event", event }
          : { kind: "CollectedEvents", events };
      return (runner, all) => runner.answer(all, path, result);
    };
    const name = `${place.session}${wanted.label}`;
    const reads = { kind: "reads", label: name, text: `receives ${name}` } as const;
    if (!this.#setting.isTracked(wanted.label)) {
      const go = answer(undefined);
      const act = { ...reads, heard: { slot, among: members } };
      // A later step pins this collect, that is, broadcasts which contributions count. It needs to
      // know that the quorum was reached, but not which devices formed it.
      const needsQuorumSize = isOptional && this.#setting.isPinned(wanted.label);
      const met = needsQuorumSize ? answer(Array.from({ length: need }, () => "")) : go;
      const enough = { when: [{ slots: [slot], among: members, least: need }], act, go: met };
      if (!isOptional) return [enough];
      const belowQuorum = shortConditions(quorum, slots).map((each) => ({ when: [each], act, go }));
      return [enough, ...belowQuorum, ...this.#atDeadline([{ when: [], act, go }])];
    }
    const sets = subsets(members).filter((set) => !hasContributed || set.includes(this.#self));
    return sets.flatMap((set) => {
      const go = answer(set);
      const rest = members.filter((member) => !set.includes(member));
      const act = { ...reads, heard: { slot, among: set } };
      const allWritten = { slots: [slot], among: set, least: set.length };
      if (set.length >= need) return [{ when: [allWritten], act, go }];
      if (!isOptional) return [];
      const belowQuorum = shortConditions(quorum, slots, set).map((each) => ({
        when: [allWritten, each],
        act,
        go,
      }));
      const othersSilent = { slots: [slot], among: rest, least: 0, most: 0 };
      // A last-resort timeout comes after all deliveries, so it sees every written event. Any other
      // timeout may miss some.
      const mustIncludeAllWritten = this.#setting.timeouts === "late";
      const late = this.#atDeadline([
        { when: mustIncludeAllWritten ? [allWritten, othersSilent] : [allWritten], act, go },
      ]);
      return [...belowQuorum, ...late];
    });
  }

  /**
   * Returns the moves of a step with `failover`, in which a family votes on whether an optional
   * event counts. The vote is modelled as one shared decision, which needs a majority at the step.
   *
   * The event can count if it was written, and can be skipped if its wait can time out or its
   * author has aborted. With `--timeouts any`, a member can time out before it learns the outcome.
   * Otherwise a majority that has reached the step finishes the vote, even if its members then
   * crash.
   */
  #failoverMoves(located: Standing, pending: Waiting): readonly PlannedMove[] {
    const { path, place } = located;
    const { wanted } = pending;
    const { participants } = place.state.session;
    const { slot, members } = this.#slotAndAuthors(wanted, place);
    const family = membersOf(participants, wanted.from);
    const voters = { slots: [voteSlot(place.session, wanted)], among: family };
    const need = majorityOf(family);
    const among = this.#setting.players.map(({ name }) => name);
    const decided = (counts: boolean) => JSON.stringify(["voted", slot, counts]);
    const label = place.session + wanted.label;
    const outcome = (counts: boolean, ...when: readonly Condition[]): PlannedMove => ({
      when: [
        ...when,
        { ...voters, least: need },
        { slots: [decided(!counts)], among, least: 0, most: 0 },
      ],
      act: counts
        ? { kind: "reads", label, text: `receives ${label}`, heard: { slot, among: members } }
        : { kind: "does", label, text: `learns that a majority timed out at ${label}` },
      go: (runner, all) => {
        runner.written.add(decided(counts));
        const event = counts ? eventOf(slot, members[0] ?? "") : undefined;
        return runner.answer(all, path, { kind: "Event", event });
      },
    });
    const step = { slot, left: abortSlot(place.session), isChecked: wanted.accept !== undefined };
    const whenNoMajority =
      this.#setting.timeouts === "late" ? [{ ...voters, least: 0, most: need - 1 }] : [];
    // Aborts after the decision do not count as missing voters, because their votes remain on the
    // ledger.
    const without = [decided(true), decided(false)];
    const gone = { slots: [step.left], without, among: family, least: family.length - need + 1 };
    return [
      outcome(true, { slots: [slot], among: members, least: 1 }),
      outcome(false, { slots: [decided(false)], among, least: 1, most: among.length }),
      ...shortConditions(quorumOf(pending, participants), step).map((each) => outcome(false, each)),
      ...this.#atDeadline([
        outcome(false),
        this.#failingMove(located, whenNoMajority, "Timeout", "times out"),
      ]),
      ...this.#abortMoves(located, pending),
      this.#failingMove(located, [gone], "Aborted", "sees that too many members aborted"),
    ];
  }

  /**
   * Returns the moves that receive another role's choice. If the decider is iterations ahead and
   * has started several branches, the first that it wrote counts.
   */
  #branchMoves({ path, place }: Standing, pending: Pending<"AwaitBranch">): readonly PlannedMove[] {
    const { label, alternatives } = pending;
    const slots = alternatives.map(({ wanted }) => this.#slotAndAuthors(wanted, place).slot);
    return alternatives.map(({ branch, wanted }) => {
      const { slot, members } = this.#slotAndAuthors(wanted, place);
      const without = slots.filter((each) => each !== slot);
      const text = `receives ${place.session}${wanted.label}`;
      return {
        when: [{ slots: [slot], without, among: members, least: 1 }],
        act: {
          kind: "reads",
          label: place.session + wanted.label,
          text,
          heard: { slot, among: members },
        },
        branch: `${place.state.script.protocol}: ${label}: ${branch}`,
        go: (runner, all) => {
          const chosen = runner.answer(all, path, { kind: "Chosen", branch });
          return this.#deliverBranchEvent(
            runner,
            chosen,
            path,
            symbolicPayload(slot, members[0] ?? ""),
          );
        },
      };
    });
  }

  /** Passes the event that announced a branch to the branch's first wait. */
  #deliverBranchEvent(
    runner: MoveRunner,
    all: Place,
    path: PlacePath,
    branchPayload: string,
  ): Place {
    const at = activePlaces(all).find((each) => each.path.join() === path.join());
    if (at === undefined) return all;
    const { pending } = at.place.state;
    const isBranchEvent = (wanted: Wanted): boolean => {
      const { slot, members } = this.#slotAndAuthors(wanted, at.place);
      return symbolicPayload(slot, members[0] ?? "") === branchPayload;
    };
    if (pending?.kind === "AwaitBranch") {
      const way = pending.alternatives.find(({ wanted }) => isBranchEvent(wanted));
      if (way === undefined) return all;
      const chosen = runner.answer(all, path, { kind: "Chosen", branch: way.branch });
      return this.#deliverBranchEvent(runner, chosen, path, branchPayload);
    }
    if (pending?.kind !== "AwaitEvent" || !isBranchEvent(pending.wanted)) return all;
    const { slot, members } = this.#slotAndAuthors(pending.wanted, at.place);
    const isTracked = this.#setting.isTracked(pending.wanted.label);
    const event = isTracked ? eventOf(slot, members[0] ?? "") : eventOf("", "");
    return runner.answer(all, path, { kind: "Event", event });
  }

  /**
   * Returns the moves of a check that does not wait: one for each subset of the events that may
   * have arrived.
   */
  #checkMoves(
    { path, place }: Standing,
    pending: Pending<"CheckForEvent">,
  ): readonly PlannedMove[] {
    const { label, wanted, collected } = pending;
    const { slot, members } = this.#slotAndAuthors(wanted, place);
    const sets = this.#setting.isTracked(label) ? subsets(members) : [[]];
    return sets.map((set) => {
      const events = set.map((author) => eventOf(slot, author));
      const result: InstructionResult =
        collected === true
          ? { kind: "CollectedEvents", events }
          : { kind: "Event", event: events[0] };
      const when = [{ slots: [slot], among: set, least: set.length }];
      const act = {
        kind: "does",
        label: place.session + label,
        text: `checks ${label}`,
      } as const;
      return { when, act, go: (runner, all) => runner.answer(all, path, result) };
    });
  }

  /**
   * Returns the move that enters a call under a lock, enabled while no device outside the call
   * holds that lock.
   */
  #acquireMove({ path, place }: Standing, pending: Pending<"RunSubProtocol">): PlannedMove {
    const { takes = "" } = this.#setting.meaning(place.state.script.protocol, pending.label);
    const party = playersOf(pending, place.state);
    const among = this.#setting.players
      .map(({ name }) => name)
      .filter((name) => !party.includes(name));
    const when = [{ slots: [heldSlot(takes)], among, least: 0, most: 0 }];
    return { when, go: (runner, all) => runner.acquire(all, path) };
  }

  /**
   * Returns the moves that fail a wait, by an abort or a timeout. A wait for an interrupt has no
   * deadline.
   */
  #failureMoves(located: Standing, pending?: Waiting): readonly PlannedMove[] {
    if (pending !== undefined && (pending.onTimeout !== undefined || awaitsInterrupt(pending)))
      return this.#abortMoves(located, pending);
    const late = this.#atDeadline([
      { ...this.#failingMove(located, [], "Timeout", "times out"), isTimeout: true },
    ]);
    return [...this.#abortMoves(located, pending), ...late];
  }

  /**
   * Returns the moves in which a family vetoes the session during a sleep. Each vetoing member
   * aborts on its own.
   */
  #vetoMoves(located: Standing, { veto, label }: Pending<"WaitEpochs">): readonly PlannedMove[] {
    if (veto === undefined) return [];
    const { session, state } = located.place;
    // A family that does not sleep stays in the session and can veto from wherever it is.
    if (!this.#setting.performs(state.script.protocol, veto.by, label)) {
      return [this.#failingMove(located, [], "Aborted", `is vetoed by ${veto.by}`)];
    }
    const among = membersOf(state.session.participants, veto.by);
    const when = [{ slots: [abortSlot(session)], among, least: veto.atLeast }];
    const own = among.includes(this.#self)
      ? [this.#failingMove(located, [], "Aborted", "vetoes the session")]
      : [];
    return [this.#failingMove(located, when, "Aborted", "sees the vetoes"), ...own];
  }

  /**
   * Returns the moves that fail a wait because the session was aborted, or too many of the awaited
   * members have aborted.
   */
  #abortMoves(located: Standing, pending?: Waiting): readonly PlannedMove[] {
    const { place } = located;
    const { participants } = place.state.session;
    const slots = [abortSlot(place.session)];
    const waited = pending === undefined ? undefined : this.#slotAndAuthors(pending.wanted, place);
    const members = waited?.members ?? [];
    const isOptional = pending?.onTimeout !== undefined;
    const among = Object.values(participants)
      .flatMap((players) => (typeof players === "string" ? [players] : []))
      .filter((one) => one !== this.#self && !(isOptional && members.includes(one)));
    // A device that receives an abort also has all earlier events of its author.
    const left = { slots, without: waited === undefined ? [] : [waited.slot] };
    const decided = { ...left, among, least: 1 };
    const over = this.#failingMove(located, [decided], "Aborted", "receives an abort");
    if (pending === undefined || waited === undefined || isOptional) return [over];
    // The model assumes that an event counts if a required wait needs it.
    const step = { slot: waited.slot, left: abortSlot(place.session), isChecked: false };
    const belowQuorum = shortConditions(quorumOf(pending, participants), step).map((gone) =>
      this.#failingMove(located, [gone], "Aborted", "sees that too many members aborted"),
    );
    return [over, ...belowQuorum];
  }

  /** Returns a move that fails the current instruction under the given conditions. */
  #failingMove(
    { path, place }: Standing,
    when: PlannedMove["when"],
    code: "Timeout" | "Aborted",
    why: string,
  ): PlannedMove {
    const result = { kind: "Failed", error: modelError(code, why) } as const;
    const at = place.state.pending;
    const label = at !== undefined && "wanted" in at ? at.wanted.label : "";
    const text = label === "" ? why : `${why} at ${place.session}${label}`;
    const act = { kind: "does", label: place.session + label, text } as const;
    return { when, act, go: (runner, all) => runner.answer(all, path, result) };
  }

  /**
   * Applies the model's `timeouts` setting to moves that happen at a deadline: drops them, keeps
   * them, or marks them as late.
   */
  #atDeadline(plans: readonly PlannedMove[]): readonly PlannedMove[] {
    switch (this.#setting.timeouts) {
      case "none":
        return [];
      case "any":
        return plans;
      case "late":
        return plans.map((plan) => ({ ...plan, isLate: true }));
    }
  }

  /** Returns the slot of the awaited event, and the devices that can write it. */
  #slotAndAuthors(wanted: Wanted, { state, session }: Place) {
    const { label, iteration, addressed } = wanted;
    const step = addressed === undefined ? label : addressedStep(label, this.#self);
    const members = authorsOf(wanted, state.session.participants);
    return { slot: eventSlot(session, { label: step, iteration }), members };
  }
}

function modelError(code: "Timeout" | "Aborted", what: string): ProtocolError {
  return new ProtocolError({
    code,
    reason: code === "Aborted" ? "Failed" : code,
    what,
    todo: "Start a new session",
  });
}

/**
 * Returns the slot (the model's event name) that records a shared decision, so that all devices
 * that decide from the same values agree.
 */
function decisionSlot(
  decision: string,
  { turns, facts }: Pending<"Compute">,
  from: readonly string[],
  session: string,
  value: string,
): string {
  const known = from.map((each) => facts[each] ?? null);
  return JSON.stringify(["decided", session, decision, turns, known, value]);
}

function branchesAt({ state }: Place, label: string): readonly string[] {
  const frame = state.frames.at(-1);
  const node = frame?.body[frame.index];
  if (node?.instruction === "Branch") return Object.keys(node.branches);
  throw modelInputError(`'${label}' makes a decision but is not a choice`, "Run aura generate");
}

function eventOf(slot: string, author: string): Contribution<unknown> {
  return { author, payload: symbolicPayload(slot, author), hash: "" };
}

/** Returns the authors of the contributions in a collect's value. */
function contributorsTo(fact: unknown): readonly string[] {
  if (!Array.isArray(fact)) return [];
  return fact.flatMap((each: unknown) => {
    const isOne = typeof each === "object" && each !== null && "author" in each;
    return isOne && typeof each.author === "string" ? [each.author] : [];
  });
}

/** Returns all subsets of `members`, including the empty set. */
export function subsets(members: readonly string[]): readonly (readonly string[])[] {
  const [first, ...others] = members;
  if (first === undefined) return [[]];
  const without = subsets(others);
  return [...without, ...without.map((set) => [first, ...set])];
}
