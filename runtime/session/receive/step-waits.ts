/**
 * Implements the waits that a script asks for, with their deadlines: for events, for a branch, for
 * an abort and for time. Each wait has a *slot*, a name made of its step and iteration, under which
 * its deadline is journalled.
 * A deadline comes with `awaited`, a description of the wait that lets a server extend it for its
 * outages and *stalls* (pauses in which a failed action waits for an operator's retry). A *collect*
 * is a step in which the members of a family each contribute an event.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { UNTIL_CANCELLED } from "../../../dsl/model/stream.ts";

import type { Instruction, OpenStep } from "../../interpreter/instruction.ts";
import { authorsOf, dependsOnTiming, quorumOf } from "../../interpreter/wait-rule.ts";
import type { EventsWait } from "../../interpreter/wait-rule.ts";
import type { Task } from "../../task.ts";
import { nowOf } from "../../time/time-source.ts";
import { abortWatch, abortedError, vetoError, reachDevices } from "../../wait/aborts.ts";
import type { Aborts, SessionWait } from "../../wait/aborts.ts";
import { endOf, waitFor } from "../../wait/watch.ts";
import type { Watch } from "../../wait/watch.ts";
import { lostKey } from "../journal/lost-blocks.ts";
import type { Notices } from "../observe/notices.ts";
import { awaitedOnServer, pausedByStalls } from "../role/awaited.ts";
import { deadlineFor, dueAt } from "../role/deadline.ts";
import { contributedOnServer, requiredOnServer } from "../role/overdue.ts";
import type { RaceBlock } from "../role/race-block.ts";
import { receiversOf } from "../role/receivers.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { blockAt, countedName } from "../role/role-env.ts";
import { slotKey } from "./collectors.ts";
import type { Collectors } from "./collectors.ts";
import { contributionWatch, stillCollecting } from "./private-checks.ts";
import { quorumWatch } from "./quorum.ts";
import type { Contributions, QuorumWait } from "./quorum.ts";
import { awaitReply } from "./reply.ts";
import type { ReplyLimit } from "./reply.ts";
import { rootBlockers } from "./silent.ts";

interface StepWaitsHooks {
  /** Gather and validate the incoming events, with one collector for each step and iteration. */
  readonly collectors: Collectors;
  /** Reports progress and blame to the role's observer. */
  readonly notices: Notices;
  /** Returns the options of a wait at this step, for events of the role `from`. */
  readonly waitAt: (label: string, from?: string) => SessionWait;
  /**
   * Returns the aborts of `family` that veto this role's cooldown, a `wait` step with `vetoedBy`.
   */
  readonly vetoes: (label: string, family: string) => Aborts;
  /**
   * Called when the role continues with events that all devices must agree on. Until `deadline`,
   * peers can object that they hold other versions of them.
   */
  readonly onAgreed: (events: Contributions, deadline: number) => void;
}

/**
 * The epochs in which peers can object to an agreed event, if its wait has no fixed length to use
 * instead: the wait lasts until a date, or as long as a race or a stream (an unbounded loop).
 */
const OBJECT_WITHIN = 60;

type InstructionOf<Kind extends Instruction["kind"]> = Extract<
  Instruction,
  { readonly kind: Kind }
>;

export class StepWaits {
  readonly #env: RoleEnv;
  readonly #hooks: StepWaitsHooks;
  /**
   * The deadlines of the steps that this role contributes to, by slot. Each is fixed when the
   * role's action starts, so that the wait after the action does not begin anew.
   */
  readonly #deadlines = new Map<string, number>();
  /** The number of sleeps that this role has begun, by label. */
  readonly #sleeps = new Map<string, number>();
  /**
   * The total epochs of this role's sleeps, and of its optional waits that ended without all their
   * events. Peers check that this much time has passed before they accept the role's later events.
   */
  #epochsWaited = 0;
  /**
   * The latest date that one of this role's sleeps or optional waits has waited out. `hurry` counts
   * from no earlier than this.
   */
  #passedDate = 0;

  constructor(env: RoleEnv, hooks: StepWaitsHooks) {
    this.#env = env;
    this.#hooks = hooks;
  }

  /** Waits for a step's events until its quorum or its deadline, and returns those that count. */
  *events(instruction: EventsWait): Task<Contributions> {
    const { collectors, notices, onAgreed } = this.#hooks;
    const { wanted, within } = instruction;
    const wait = this.quorumWait(instruction);
    const events = yield* this.#awaitQuorum(wanted.label, wait);
    notices.tell(wanted.label, { kind: "received", from: events.map(({ author }) => author) });
    // Every honest receiver must end this wait with the same events, so an equivocation among them
    // fails the session.
    if (!dependsOnTiming(wait) && wanted.addressed === undefined) {
      collectors.agree(wanted);
      const { time, session } = this.#env;
      const epochs =
        within < UNTIL_CANCELLED && instruction.date === undefined
          ? within
          : OBJECT_WITHIN * (session.pace ?? 1);
      onAgreed(events, time.epoch() + epochs);
    }
    return events;
  }

  /**
   * Waits for the arbiter's record of a race's winner, on which all roles of the race must agree.
   */
  *record(instruction: EventsWait, race: string): Task<Contributions> {
    const { collectors, onAgreed, waitAt } = this.#hooks;
    const { wanted, within } = instruction;
    const wait = { ...this.quorumWait(instruction), scope: waitAt(race, wanted.from) };
    const events = yield* this.#awaitQuorum(race, wait);

    collectors.agree(wanted);
    onAgreed(events, this.#env.time.epoch() + within);
    return events;
  }

  /**
   * Waits for another role's choice, and returns its branch. The branch's own first wait then finds
   * the event.
   */
  *branch(instruction: InstructionOf<"AwaitBranch">): Task<string> {
    const { label, from, alternatives } = instruction;
    const { collectors, waitAt } = this.#hooks;
    const collector = collectors.ofBranches(alternatives);
    const limit = this.#waitLimit(
      `branch ${label} ${alternatives.map(({ wanted }) => wanted.iteration).join()}`,
      instruction,
      alternatives.map(({ wanted }) => wanted.label),
      false,
    );
    yield* this.#awaitQuorum(label, {
      scope: waitAt(label, from),
      authors: authorsOf(instruction, this.#env.session.participants),
      need: 1,
      isOptional: false,
      collector,
      ...limit,
      equivocation: () => collectors.equivocation(label),
    });
    const branch = collector.branch();
    if (branch === undefined) throw new TypeError("an accepted event is not on the ledger");
    return branch;
  }

  /** Waits for the abort that the choreography expects of another role. */
  expectedAbort(instruction: InstructionOf<"AwaitAbort">, block?: RaceBlock): Task<ProtocolError> {
    const { label, from } = instruction;
    const wait = this.#hooks.waitAt(label, from);
    // Include the race block and its iteration in the slot, so that each iteration of the race gets
    // a new deadline.
    const place = block ? ` ${lostKey(block.options.id)}` : "";
    const missing = authorsOf({ from }, this.#env.session.participants);
    const { deadline, awaited, silent } = this.#waitLimit(
      `abort ${label}${place}`,
      instruction,
      [label],
      false,
    );
    return waitFor({
      ...wait,
      check: () => {
        const aborts = wait.aborts();
        const isOver = aborts.decided || aborts.left.length > 0;
        return isOver ? abortedError(aborts, wait.place, []) : undefined;
      },
      deadline,
      awaited,
      atDeadline: () =>
        new ProtocolError({
          code: "Timeout",
          what: `the expected abort from ${missing.join(", ")} did not arrive by epoch ${Math.floor(deadline)}`,
          todo: reachDevices,
          where: wait.place,
          missing: silent(missing),
        }),
      kind: "TimeoutAt",
      need: 1,
      missing: () => missing,
    });
  }

  /**
   * Sleeps for a number of epochs, or until a date.
   * @throws ProtocolError `Aborted` if the session is aborted or vetoed meanwhile
   */
  *sleep({ label, epochs, date, veto }: InstructionOf<"WaitEpochs">): Task<void> {
    const { time, session, secret, sleepsSince, timeline } = this.#env;
    const counted = countedName(this.#env, label);
    const count = (this.#sleeps.get(counted) ?? 0) + 1;
    this.#sleeps.set(counted, count);
    this.#epochsWaited += epochs;
    // Store the sleep's end, so that a restart does not begin it again.
    const name = `${session.id} ${counted} ${count}`;
    // A sleep normally starts now. The application may date it back with `sleepsSince`, as for a
    // cooldown that began earlier.
    const start = Math.min(nowOf(time), sleepsSince?.() ?? Infinity);
    const deadline = yield* secret.pause(
      name,
      date === undefined ? start + epochs : dueAt(this.#env, this.#notePassedDate(date)),
    );
    const isOver = secret.journal.recovered(`slept ${name}`) !== undefined;
    const block = blockAt(this.#env, label);
    // Stalls extend a sleep of a fixed length, but do not move a date.
    const awaited = date === undefined ? pausedByStalls(this.#env, deadline - epochs) : undefined;
    // Register a sleep until a date in a race. A stall (a pause for an operator's retry) delays its
    // timer, and a rival block must not use that delay to win.
    const removeSleep =
      date &&
      block &&
      timeline.stalls.addSleep({
        date: date(),
        blocks: block.ids,
        isDecisive: block.winsAfter(session.id, label),
      });
    try {
      // Repeat a finished sleep only if the clock has gone back, and then without vetoes: a member
      // that left after its end has not vetoed.
      if (!isOver || nowOf(time) < deadline)
        yield* this.#sleepUntil(label, { deadline, awaited }, isOver ? undefined : veto);
    } finally {
      removeSleep?.();
    }
    secret.journal.record(`slept ${name}`, "");
    yield* secret.journal.flush();
    // Advance the race block's time to the sleep's end, which orders blocks that end together.
    block?.reach(endOf({ deadline, awaited, backlog: this.#env.backlog }));
    this.#hooks.notices.tell(label, {
      kind: "slept",
      epochs: date === undefined ? epochs : Math.max(0, Math.ceil(deadline - start)),
    });
  }

  /** Evaluates a date that the role waits out, and records it in `#passedDate`. */
  #notePassedDate(date: () => number): number {
    const epoch = date();
    this.#passedDate = Math.max(this.#passedDate, epoch);
    return epoch;
  }

  /**
   * Waits until `end`, and throws if the session is aborted first, or if `veto.atLeast` members of
   * the family `veto.by` abort.
   */
  *#sleepUntil(
    label: string,
    end: Pick<QuorumWait, "deadline" | "awaited">,
    veto: InstructionOf<"WaitEpochs">["veto"],
  ): Task<void> {
    const { waitAt, vetoes } = this.#hooks;
    const wait = { ...waitAt(label), ...(veto && { aborts: () => vetoes(label, veto.by) }) };
    const aborted = abortWatch(wait);
    const error = yield* waitFor({
      ...aborted,
      check: () => aborted.check() ?? (veto && vetoError(wait.aborts(), veto.atLeast, wait.place)),
      ...end,
      atDeadline: () => undefined,
      order: "work",
      kind: "EpochReached",
      onWaiting: wait.onWaiting,
    });
    if (error !== undefined) throw error;
  }

  /**
   * Returns a watch (a condition with a deadline) that ends when the answer of this role's action
   * is not needed any more: when the session is aborted, or its step is over without it. Its value
   * is only a label for the cause.
   * @param open the step, if it can end without this device's event
   * @param isWritten true if an earlier run has written that event
   */
  answerWatch(
    label: string,
    open: OpenStep | undefined,
    isWritten: boolean,
  ): Watch<unknown, unknown> {
    const aborted = abortWatch(this.#hooks.waitAt(label));
    if (isWritten) return { ...aborted, check: () => "written" };
    if (open === undefined) return aborted;
    const { wait, iteration } = open;
    // The step is not a collect: its receivers wait for this device alone, so only the deadline
    // makes the answer unnecessary.
    if (wait === undefined) {
      // One deadline covers the step's events to all members of a family. The suffix `out` keeps
      // this sender's slot apart from that of a wait for the step.
      const slot = `${label} ${iteration} out`;
      const receivers = receiversOf(this.#env, label);
      const roles = typeof receivers === "object" ? receivers.map(({ role }) => role) : [];
      const { deadline, awaited } = deadlineFor(this.#env, open, {
        slot,
        // Pass no labels, so that the deadline omits the allowance for a sender that enters a
        // nested session late. Only the receivers' waits get that allowance.
        labels: [],
        lastsUntilMinDeadline: false,
        known: this.#deadlines.get(slot),
        awaitedSince: (since) =>
          contributedOnServer(this.#env, label, awaitedOnServer(this.#env, roles, since, [label])),
      });
      this.#deadlines.set(slot, deadline);
      return { ...aborted, deadline, awaited, atDeadline: () => "late" };
    }
    const quorum = this.quorumWait(wait);
    this.#deadlines.set(slotKey(wait.wanted), quorum.deadline);
    return contributionWatch(this.#env, wait.wanted, quorum);
  }

  /**
   * Checks whether the collect that this device is about to contribute to already has its quorum.
   */
  *hasQuorum({ wait }: OpenStep): Task<boolean> {
    if (wait === undefined) return false;
    const collector = this.#hooks.collectors.of(wait.wanted);
    yield* collector.judge();
    return collector.count >= wait.count && stillCollecting(this.#env, wait.wanted).length === 0;
  }

  /**
   * Records that a wait has ended with these events. If it ended without all that it asked for, its
   * full length counts as waited. Also advances the time of its race block, which orders blocks
   * that end together.
   */
  ended(wait: EventsWait, events: Contributions): void {
    const { ledger, timeline } = this.#env;
    const endedShort = events.length < (wait.kind === "AwaitThreshold" ? wait.count : 1);
    if (endedShort) this.#epochsWaited += wait.within;
    if (endedShort && wait.date !== undefined) this.#notePassedDate(wait.date);
    blockAt(this.#env, wait.wanted.label)?.reach(
      endedShort
        ? timeline.position
        : Math.max(
            ...events
              .flatMap(({ hash }) => ledger.get(hash) ?? [])
              .map((event) => timeline.epochOf(event)),
          ),
    );
  }

  /**
   * Shortens this role's wait in an optional collect that the other roles have already left. It
   * cannot end at once, because peers' monitors reject a role that continues early. It ends at the
   * earliest time that they accept: `within`, plus all time waited so far, after the role's last
   * message. For example, with a last message at epoch 100, earlier sleeps of 5 epochs and a
   * `within` of 30, a role that arrives at epoch 130 waits until 135 instead of 160.
   */
  hurry({ wait }: OpenStep): void {
    if (wait?.onTimeout === undefined || wait.date !== undefined) return;
    const { ledger, session, device } = this.#env;
    const own = ledger.events({ session: session.id, authors: [device.id] });
    // Find the role's last message. Only labels begin with a capital letter, and records do not.
    const since = own.findLast(({ step }) => /^[A-Z]/.test(step))?.epoch ?? 0;
    const { deadline } = this.quorumWait(wait);
    this.#deadlines.set(
      slotKey(wait.wanted),
      Math.min(deadline, Math.max(since, this.#passedDate) + this.#epochsWaited + wait.within),
    );
  }

  /** Builds the description of a wait for events: its authors, quorum, deadline and collector. */
  quorumWait(instruction: EventsWait): QuorumWait & ReplyLimit {
    const { collectors, waitAt } = this.#hooks;
    const { wanted } = instruction;
    const { authors, need, isOptional } = quorumOf(instruction, this.#env.session.participants);
    const { slot, within, deadline, awaited, silent, isRequired } = this.#waitLimit(
      slotKey(wanted),
      instruction,
      [wanted.label],
      isOptional,
    );
    return {
      scope: waitAt(wanted.label, wanted.from),
      authors,
      need,
      isOptional,
      isRequired,
      slot,
      within,
      deadline,
      awaited,
      silent,
      collector: collectors.of(wanted),
      equivocation: () => collectors.equivocation(wanted.label),
    };
  }

  /**
   * Waits for the quorum and reports any blame to the observer. Returns the events that count, or
   * throws the wait's error.
   */
  *#awaitQuorum(label: string, wait: QuorumWait & ReplyLimit): Task<Contributions> {
    const { collector, need } = wait;
    // The first wait of a branch finds the event that decided the choice, and need not subscribe.
    const hasQuorumAlready = collector.isJudged === true && collector.count >= need;
    // Otherwise wait. `awaitReply` asks for a new watch if it postpones the deadline.
    const end = hasQuorumAlready
      ? collector.accepted()
      : yield* awaitReply(this.#env, wait, (deadline) =>
          quorumWatch(deadline === wait.deadline ? wait : { ...wait, deadline }),
        );
    if (end instanceof ProtocolError) throw end;
    this.#hooks.notices.tellBlame(label);
    return end;
  }

  /**
   * Computes the deadline of a wait for one of the steps in `labels`. The returned `silent` maps
   * the missing authors to the devices that a timeout reports.
   * @param isOptional true if the role continues after a timeout. Only other waits are extended to
   * the session's `minDeadline`
   */
  #waitLimit(
    slot: string,
    wait: EventsWait | InstructionOf<"AwaitBranch" | "AwaitAbort">,
    labels: readonly string[],
    isOptional: boolean,
  ): ReplyLimit & Pick<QuorumWait, "awaited" | "silent"> {
    const { isDelayed } = wait;
    const { from } = "wanted" in wait ? wait.wanted : wait;
    // A timeout fails the role, unless the wait is optional or has `failover`, where it leads to a
    // vote on the missing event.
    const isRequired = !isOptional && !(wait.kind === "AwaitEvent" && wait.failover);
    const known = this.#deadlines.get(slot);
    const { deadline, within, awaited } = deadlineFor(this.#env, wait, {
      slot,
      labels,
      lastsUntilMinDeadline: !isOptional,
      known,
      awaitedSince: (since) =>
        isRequired
          ? requiredOnServer(this.#env, from, since, labels)
          : awaitedOnServer(this.#env, [from], since, labels),
    });
    return {
      slot,
      // After a late delivery, `awaitReply` moves the deadline to `within` epochs later, so that
      // peers have time to reply. Use 0 for a step that this role contributes to, because the other
      // contributions are not replies.
      within: known === undefined ? within : 0,
      deadline,
      isRequired,
      awaited,
      // If the deadline includes time for earlier steps, the author may itself be waiting. Report
      // the devices that it waits for.
      silent: (missing) => (isDelayed === true ? rootBlockers(missing, this.#env) : missing),
    };
  }
}
