/** The waits of one role: for the events of others, for time, and for the answers of its own actions. */
import { ProtocolError } from "../../../dsl/errors.ts";
import type { Contribution } from "../../../dsl/action.ts";
import type { ErrorPlace } from "../../../dsl/errors.ts";
import type { Instruction, OpenStep, Wanted } from "../../interpreter/instruction.ts";
import { membersOf } from "../../event/session.ts";
import type { Agreement } from "../finish/confirmation.ts";
import type { Collectors } from "./collectors.ts";
import type { Acting } from "../actions/action-context.ts";
import type { Notices } from "../observe/notices.ts";
import type { RoleSecret } from "../journal/secret.ts";
import type { Task } from "../../task.ts";
import {
  lookingForAbort,
  lookingForQuorum,
  sleepUntil,
  waitForAbort,
  waitForQuorum,
} from "./quorum.ts";
import type { Aborts, Contributions, Looking, QuorumWait, SessionWait, Timed } from "./quorum.ts";

export interface WaitsOptions extends Pick<Acting, "ledger" | "session" | "time"> {
  /** Required waits last at least until this epoch. */
  readonly waitUntil?: number | undefined;
  readonly collectors: Collectors;
  readonly agreement: Agreement;
  readonly notices: Notices;
  readonly aborts: (from?: string, isOptional?: boolean) => Aborts;
  /** The same, with the members of a family who cancelled in a calling session. */
  readonly vetoes: (label: string, family: string) => Aborts;
  /** Who gave the session up, and whether that ends it for good. */
  readonly ending: () => Aborts;
  /** Ids of the session and of those around it, and what fires when one is given up here. */
  readonly sessions: readonly string[];
  readonly givenUp: readonly AbortSignal[];
  readonly pause: RoleSecret["pause"];
  readonly place: (label: string) => ErrorPlace;
}

type Of<Kind extends Instruction["kind"]> = Extract<Instruction, { readonly kind: Kind }>;

export class Waits {
  readonly #options: WaitsOptions;
  /** The epochs at which steps are over that this role was asked to write its own part of. */
  readonly #deadlines = new Map<string, number>();
  /** Label → how many pauses this role has begun there. */
  readonly #slept = new Map<string, number>();

  constructor(options: WaitsOptions) {
    this.#options = options;
  }

  /** Why no result can come of the session, whatever else is here: others have ended with this before. */
  over(label: string): ProtocolError | undefined {
    const { ending } = this.#options;
    return lookingForAbort({ ...this.waiting(label), aborts: ending }).look();
  }

  /**
   * Whoever comes late is asked for nothing that nobody waits for any more.
   *
   * @throws ProtocolError `Aborted` where the session is over
   */
  requireOpen(label: string): void {
    const over = this.over(label);
    if (over !== undefined) throw over;
  }

  /** The events of `count` authors. */
  *events(
    instruction: Of<"AwaitEvent" | "AwaitThreshold">,
    count: number,
  ): Task<readonly Contribution<unknown>[]> {
    const { collectors, notices, agreement, time } = this.#options;
    const { wanted, within, onTimeout } = instruction;
    const { label } = wanted;
    const wait = this.#quorumOf(instruction, count);
    const result = yield* this.#quorum(label, wait);
    notices.tell(label, { kind: "received", from: result.map(({ author }) => author) });
    // A value of which each device may have its own version is nothing to agree on.
    const isView = count < wait.members.length || onTimeout !== undefined;
    if (!isView && wanted.addressed === undefined) {
      collectors.agree(wanted);
      agreement.count(result, time.epoch() + within);
    }
    return result;
  }

  /** The branch that was taken; its own first wait then finds the event there. */
  *branch(instruction: Of<"AwaitBranch">): Task<string> {
    const { collectors } = this.#options;
    const { label, alternatives } = instruction;
    const collector = collectors.ofBranches(alternatives);
    const divided = () => collectors.divided(label);
    const wait = { ...this.#within(instruction, 1), collector, isOptional: false, divided };
    yield* this.#quorum(label, wait);
    const branch = collector.branch();
    if (branch === undefined) throw new TypeError("an event that counts is not on the ledger");
    return branch;
  }

  abort(instruction: Of<"AwaitAbort">): Task<ProtocolError> {
    return waitForAbort(this.#within(instruction, 1));
  }

  *sleep({ label, epochs, veto }: Of<"WaitEpochs">): Task<void> {
    const { time, session, pause } = this.#options;
    const turn = (this.#slept.get(label) ?? 0) + 1;
    this.#slept.set(label, turn);
    // A device that starts again in the midst of it, or after it, does not begin anew.
    const deadline = yield* pause(`${session.id} ${label} ${turn}`, time.epoch() + epochs);
    const vetoes = veto && { aborts: () => this.#options.vetoes(label, veto.by) };
    const over = yield* sleepUntil(deadline, { ...this.waiting(label), ...vetoes }, veto?.atLeast);
    if (over !== undefined) throw over;
    this.#options.notices.tell(label, { kind: "slept", epochs });
  }

  /** Until when the answer of an action is wanted: where it is for a step that can do without, until that is over. */
  wanting(
    label: string,
    open: OpenStep | undefined,
    standing: "open" | "written",
  ): Looking<Contributions | ProtocolError, Contributions | ProtocolError> {
    const aborts = lookingForAbort(this.waiting(label));
    if (standing === "written") return { ...aborts, look: () => [] };
    if (open === undefined) return aborts;
    const { wait, iteration, within } = open;
    if (wait === undefined) {
      // One deadline for all that the step says, to however many.
      const slot = `${label} ${iteration} out`;
      const deadline = this.#deadlines.get(slot) ?? this.#options.time.epoch() + within;
      this.#deadlines.set(slot, deadline);
      return { ...aborts, deadline, late: () => [] };
    }
    const quorum = this.#quorumOf(wait, wait.count);
    this.#deadlines.set(slotOf(wait.wanted), quorum.deadline);
    return lookingForQuorum(quorum);
  }

  waiting(label: string, from?: string): SessionWait {
    const { ledger, time, sessions, givenUp, notices } = this.#options;
    const aborts: SessionWait["aborts"] = (isOptional) => this.#options.aborts(from, isOptional);
    const onWaiting: SessionWait["onWaiting"] = (wake) => notices.waiting(wake);
    const place = this.#options.place(label);
    return { ledger, sessions, givenUp, time, aborts, onWaiting, place };
  }

  #quorumOf(
    { wanted, within, onTimeout }: Of<"AwaitEvent" | "AwaitThreshold">,
    count: number,
  ): QuorumWait {
    const { collectors } = this.#options;
    const timed = this.#within({ within, ...wanted }, count, onTimeout !== undefined);
    return {
      ...timed,
      deadline: this.#deadlines.get(slotOf(wanted)) ?? timed.deadline,
      collector: collectors.of(wanted),
      isOptional: onTimeout !== undefined,
      divided: () => collectors.divided(wanted.label),
    };
  }

  *#quorum(label: string, wait: QuorumWait): Task<Contributions> {
    const result = yield* waitForQuorum(wait);
    if (result instanceof ProtocolError) throw result;
    this.#options.notices.tellBlame(label);
    return result;
  }

  #within(
    {
      label,
      from,
      only,
      within,
    }: Pick<Wanted, "label" | "from" | "only"> & { readonly within: number },
    count: number,
    isOptional: boolean = false,
  ): Timed {
    const { time, session, waitUntil = 0 } = this.#options;
    const deadline = Math.max(time.epoch() + within, isOptional ? 0 : waitUntil);
    const members = only === undefined ? membersOf(session.participants, from) : [only];
    return { members, deadline, count, ...this.waiting(label, from) };
  }
}

function slotOf({ label, iteration }: Wanted): string {
  return `${label} ${iteration}`;
}
