/**
 * The interpreter's interface: the instructions that a role's script issues, the results that its
 * driver returns, and the interpreter's state. The driver is the code that performs the
 * instructions, on a real ledger or in a simulation.
 * A family is a role played by several devices. A collect is a step that waits for events from a
 * family's members, and a pin is a broadcast that fixes which of those events count for everyone.
 */
import type { AnyAccept, Contribution } from "../../dsl/model/action.ts";
import type { AnyAmount } from "../../dsl/model/amount.ts";
import type { AnyEvent, PayloadSchema } from "../../dsl/model/event.ts";
import type { ProtocolError } from "../../dsl/errors/errors.ts";
import type { RaceNode, Script, ScriptBody } from "../../dsl/projection/script.ts";
import type { Retry } from "../../dsl/model/retry.ts";
import type { Participants } from "../../dsl/model/role.ts";
import type { PinnedKeys } from "../event/pinned-keys.ts";

/** The values that a role knows, by label. */
export type Facts = Readonly<Record<string, unknown>>;

/**
 * A function of the protocol's author, for any kind of step. At run time it receives the context
 * that its step declares.
 */
export type Action = (context: never) => unknown;

/** Calls one of the protocol author's functions with untyped arguments. */
export function callAuthor<Answer>(
  action: (...given: never) => Answer,
  ...given: unknown[]
): Answer {
  // The DSL's types ensure that the arguments match the function's parameters, which the untyped
  // script cannot express.
  return action(...(given as never));
}

/** The current iteration of one loop of the choreography. */
export interface Turn {
  readonly loop: string;
  /** The iteration number, from 0. */
  readonly turn: number;
  /**
   * The loop's iteration limit. Absent if this role does not take part in every iteration, and so
   * cannot count them.
   */
  readonly atMost?: AnyAmount;
  /** Set if the role performs none of the loop's steps twice. */
  readonly isOnce?: true;
  /**
   * The previous iteration's values that the loop reads as `last`. They are `undefined` in the
   * first iteration.
   */
  readonly last?: Facts;
}

/**
 * A role's values and loop iterations when it reaches a step. The context of the step's actions is
 * built from them.
 */
export interface Knowledge {
  readonly facts: Facts;
  /** The current iterations of the loops around the step, outermost first. */
  readonly turns: readonly Turn[];
}

/**
 * How often a role has performed each step, keyed by the kind (`write`, `wait`, `call` or `race`)
 * and the label.
 */
export type Performed = Readonly<Record<string, number>>;

/**
 * Describes the event that a wait expects, with the role's values and loop iterations at that wait.
 */
export interface Wanted extends Knowledge {
  readonly label: string;
  /** How often this role has waited at this label before. */
  readonly iteration: number;
  /** The role that writes the event. */
  readonly from: string;
  readonly event: AnyEvent;
  readonly accept?: AnyAccept;
  /** The one member of the family that is selected to write the event. */
  readonly only?: string;
  /**
   * Set if the event is a pin, which lists the events of a collect that count. The step's value is
   * then those events.
   */
  readonly pins?: Pinnable;
  /** The event is sealed to this device. */
  readonly sealed?: true;
  /** The event is for this device alone, under a step name that includes its receiver. */
  readonly addressed?: true;
  /**
   * The role's step counts before the wait, which identify the matching iteration of each earlier
   * step.
   */
  readonly performed: Performed;
}

/** The collect whose events a pin lists, and the number of events that the pin must list. */
export interface Pinnable {
  readonly collect: Wanted;
  /**
   * The fewest events of the collect that a pin must list. A smaller pin is a violation of the
   * protocol.
   */
  readonly atLeast: number;
  /**
   * The number of contributions that a pin (a broadcast that fixes them for everyone) must name in
   * order to take effect. It exceeds `atLeast` only if the collect may time out below its quorum: a
   * smaller pin is then no violation, but does not count.
   */
  readonly quorum: number;
}

/** The event that a branch begins with. */
export interface FirstEvent {
  readonly branch: string;
  readonly step: string;
  readonly iteration: number;
}

/** One branch of a choice that another role decides, with the event that announces it. */
export interface Alternative {
  readonly branch: string;
  readonly wanted: Wanted;
  /** The labels of all steps that this role may wait for after taking this branch. */
  readonly later: ReadonlySet<string>;
}

/** Epochs, by the names in a script's `dates`. */
export type DatesByName = Readonly<Record<string, number>>;

/**
 * The limits of a wait, in epochs. Dates are computed on demand, because the monitor, which checks
 * other devices' events against their scripts, lacks the values that the dates read.
 */
export interface WaitTimes {
  /**
   * The length of the wait, in epochs from now. `Infinity` for an interrupt, a message that may
   * arrive for as long as its race runs.
   */
  readonly within: number;
  /** Returns the epoch at which the wait ends, replacing `within`. */
  readonly date?: () => number;
  /**
   * Returns the earliest epoch at which the wait may time out, because the author may be waiting
   * for a date.
   */
  readonly notBefore?: () => number;
}

/** A wait's duration, which the generator may have extended. */
interface Delayed extends WaitTimes {
  /** Set if `within` includes time for earlier steps that the author has to wait for. */
  readonly isDelayed?: true;
}

/**
 * A wait that may be optional. With `onTimeout: "absent"`, the role continues without the missing
 * events instead of aborting.
 */
interface Absence extends Delayed {
  readonly onTimeout?: "absent";
}

/** A wait for events of `count` distinct authors, `within` epochs from now. */
interface AwaitThreshold extends Absence {
  readonly kind: "AwaitThreshold";
  readonly wanted: Wanted;
  readonly count: number;
}

/**
 * A step that can end before this device has written its event, such as a quorum collect or an
 * optional step.
 */
export interface OpenStep extends Pick<FirstEvent, "step" | "iteration">, WaitTimes {
  /** The collect that the event contributes to. Absent if the others wait for this device alone. */
  readonly wait?: AwaitThreshold;
  /**
   * The steps and iterations that this role may write after this step. If a restarted device finds
   * its own event at one of them, it had already moved on.
   */
  readonly later: readonly Pick<FirstEvent, "step" | "iteration">[];
}

/**
 * The veto on a sleep: the session aborts if `atLeast` members of the family `by` abort during it.
 */
interface Veto {
  readonly by: string;
  readonly atLeast: number;
}

/** One run of a race, in which blocks of steps run concurrently and the first to end wins. */
export interface RaceRun {
  readonly node: RaceNode;
  /** The wait for the record in which the race's arbiter names the winning block. */
  readonly wanted: Wanted;
}

/**
 * One request from a script to its driver. `Compute` runs the author's code, and most others
 * involve the ledger or the clock.
 * @tier advanced
 */
export type Instruction =
  /** Runs one of the protocol author's functions. */
  | (Knowledge & {
      readonly kind: "Compute";
      readonly label: string;
      readonly action: Action;
      /**
       * The use of the function's result: a step's value, a choice's branch, a message's payload,
       * the selected writer or receiver, or a call's params or private inputs.
       */
      readonly purpose:
        | "value"
        | "branch"
        | "payload"
        | "writer"
        | "receiver"
        | "params"
        | "inputs";
      /** Set if the function has a side effect, which is undone or reported if its session fails. */
      readonly once?: true;
      readonly retry?: Retry;
      /** The `result` schema of a `local` step. */
      readonly schema?: PayloadSchema<unknown>;
      /** Set for a commit point that has neither `undo` nor `once` in the contract. */
      readonly commits?: true;
      /** Every device of the session must compute the same value. */
      readonly isAgreed?: true;
      /** The event whose payload the value becomes, and whether that payload will be encrypted. */
      readonly writes?: {
        readonly event: AnyEvent;
        readonly iteration: number;
        readonly isSealed: boolean;
      };
      /**
       * The function is a shared computation, so it receives nothing that is specific to one
       * device.
       */
      readonly isCommon?: true;
      /** The devices from which the function selects the step's writer, decider or receiver. */
      readonly names?: readonly string[];
      /** The member of the family that the value is for. */
      readonly to?: string;
      /**
       * For a decision, the first event of each branch. If this device has already written one, it
       * decided before a restart.
       */
      readonly firsts?: readonly FirstEvent[];
      /**
       * Set if the step can end before the function's result is ready. The driver then answers
       * `Overtaken`.
       */
      readonly open?: OpenStep;
    })
  /** Signs an event and appends it to the ledger. */
  | {
      readonly kind: "WriteToLedger";
      readonly label: string;
      /** How often this role has written at this label before. */
      readonly iteration: number;
      readonly event: AnyEvent;
      readonly payload: unknown;
      readonly pins?: Pinnable;
      /** The receiving device, for an event with a separate slot per receiver. */
      readonly to?: string;
      /** The role to which the payload is encrypted. Absent if everyone can read it. */
      readonly sealedTo?: string;
    }
  /** Waits for one event, for at most `within` epochs. */
  | (Absence & {
      readonly kind: "AwaitEvent";
      readonly wanted: Wanted;
      /** A majority of the writer's family decides whether the event counts. */
      readonly failover?: true;
    })
  | AwaitThreshold
  /** Waits for the first event of any branch of a choice, for at most `within` epochs. */
  | (Delayed & {
      readonly kind: "AwaitBranch";
      readonly label: string;
      readonly from: string;
      /** The member of the `from` family that is selected to decide the choice. */
      readonly only?: string;
      readonly alternatives: readonly Alternative[];
    })
  /** Waits for a role to abort the session, for at most `within` epochs. */
  | (Delayed & {
      readonly kind: "AwaitAbort";
      readonly label: string;
      readonly from: string;
    })
  /** Reads the session's heads, the epoch and this device's next nonce from the ledger. */
  | { readonly kind: "GetLedgerState"; readonly label: string }
  /** Reads the current epoch. */
  | { readonly kind: "GetCurrentEpoch"; readonly label: string }
  /** Sleeps for `epochs`, or until a date. */
  | {
      readonly kind: "WaitEpochs";
      readonly label: string;
      readonly epochs: number;
      /** Returns the epoch at which the sleep ends, replacing `epochs`. */
      readonly date?: () => number;
      readonly veto?: Veto;
    }
  /**
   * Runs a nested choreography to its end. `roles` maps each role of the callee to the caller's
   * role that plays it. With `onAbort: "absent"`, the caller continues without a result if the
   * callee aborts.
   */
  | {
      readonly kind: "RunSubProtocol";
      readonly label: string;
      readonly script: Script;
      readonly roles: Readonly<Record<string, string>>;
      /** The callee's roles that are families. */
      readonly families?: readonly string[];
      readonly params: unknown;
      /** How often this role has called at this label before. */
      readonly iteration: number;
      readonly onAbort?: "absent";
      /** Epochs to add to the callee's waits, keyed by the path of labels to each wait. */
      readonly delays?: ReadonlyMap<string, number>;
    }
  /**
   * Looks for a step's event without waiting, in the iteration that `wanted` names or else the
   * latest one present.
   */
  | {
      readonly kind: "CheckForEvent";
      readonly label: string;
      readonly wanted: Wanted;
      /** Whether this role has performed the step that is being checked. */
      readonly isPerformed: boolean;
      /** Set if the result is all contributions to a collect, not one event. */
      readonly collected?: true;
    }
  /** Runs the blocks of a parallel step or race concurrently. */
  | {
      readonly kind: "Fork";
      readonly label: string;
      readonly blocks: readonly Step[];
      readonly race?: RaceRun;
    }
  /** A block of a fork has ended. */
  | { readonly kind: "EndOfBlock" }
  /** The script has ended with a result. */
  | { readonly kind: "Return"; readonly label?: string; readonly result: unknown }
  /** The script has aborted. */
  | { readonly kind: "Abort"; readonly error: ProtocolError };

/** The session data that the interpreter needs to run a script. */
export interface ScriptSession extends PinnedKeys {
  /** Id of the device that runs the script, which identifies it within its family. */
  readonly self?: string;
  readonly params: unknown;
  readonly participants: Participants;
  readonly pace?: number;
  readonly epochMs?: number;
}

/**
 * One level of the interpreter's stack: a position in the nodes of the script, or of a branch, loop
 * or block.
 */
export interface StackFrame {
  readonly body: ScriptBody;
  /**
   * The index of the current node. While an inner frame runs, it points at the node that contains
   * that frame.
   */
  readonly index: number;
  /** The loop's label, if `body` is a loop's body. */
  readonly loop?: string;
}

/** @tier advanced */
export interface InterpreterState {
  readonly script: Script;
  readonly session: ScriptSession;
  /** The role's position in the script, with the innermost frame last. */
  readonly frames: readonly StackFrame[];
  /** In a block of a fork, the frames around that fork. Otherwise empty. */
  readonly outer: readonly StackFrame[];
  readonly facts: Facts;
  readonly performed: Performed;
  /** The current iterations of the loops around the current step, outermost first. */
  readonly turns: readonly Turn[];
  /** The last step performed inside a loop, with the iterations of the loops around it. */
  readonly latest: { readonly step: string; readonly turns: readonly Turn[] } | undefined;
  /** For each date inside a loop, its latest value in the finished iterations. */
  readonly earlierDates?: DatesByName | undefined;
  /** How many members of a family the current node has written to. */
  readonly sent: number;
  /** The members that the current node has selected so far. A choice's writer also writes its branch's first step. */
  readonly selected?:
    | { readonly writer?: string; readonly receivers?: readonly string[] }
    | undefined;
  /** The instruction that awaits its result. `undefined` before the first. */
  readonly pending: Instruction | undefined;
}

/**
 * An instruction, with the interpreter state that waits for its result.
 * @tier advanced
 */
export interface Step {
  readonly state: InterpreterState;
  readonly instruction: Instruction;
}

/**
 * The ledger's state for one session, as needed for this device's next event in it.
 * @tier advanced
 */
export interface LedgerState {
  readonly epoch: number;
  /** Nonce of this device's next event in the session. */
  readonly nonce: number;
  /** Hex hashes of the session's latest events, which no other event names as a parent. */
  readonly heads: readonly string[];
}

/**
 * The answer to an interpreter's instruction from the driver, the code that performs it.
 * @tier advanced
 */
export type InstructionResult =
  /** Answers `Compute` with the function's result. */
  | { readonly kind: "Computed"; readonly value: unknown }
  /** Answers `Compute` if the step ended before the value was ready. Nothing is written. */
  | { readonly kind: "Overtaken" }
  /**
   * Answers `WriteToLedger` with the payload on the ledger, written now or by an earlier run on
   * this device.
   */
  | { readonly kind: "Written"; readonly payload: unknown }
  /** Answers `WaitEpochs` when the sleep has ended. */
  | { readonly kind: "Acknowledged" }
  /**
   * Answers `AwaitEvent` and `CheckForEvent`. `event` is `undefined` if an optional event is
   * absent.
   */
  | { readonly kind: "Event"; readonly event: Contribution<unknown> | undefined }
  /** Answers `AwaitThreshold`, and `CheckForEvent` on a collect. */
  | { readonly kind: "CollectedEvents"; readonly events: readonly Contribution<unknown>[] }
  /** Answers `GetLedgerState`. */
  | { readonly kind: "LedgerState"; readonly state: LedgerState }
  /** Answers `GetCurrentEpoch`. */
  | { readonly kind: "CurrentEpoch"; readonly epoch: number }
  /**
   * Answers `RunSubProtocol` with the callee's result. `isAbsent` is set if the caller continues
   * without one.
   */
  | { readonly kind: "SubProtocol"; readonly result: unknown; readonly isAbsent?: true }
  /** Answers `AwaitBranch` with the branch whose first event arrived. */
  | { readonly kind: "Chosen"; readonly branch: string }
  /** Answers `Fork` with the final values and step counts of each block. */
  | {
      readonly kind: "Joined";
      readonly blocks: readonly Pick<InterpreterState, "facts" | "performed">[];
      /**
       * The winning block of a race. `blocks` then has only that block, if the role takes part in
       * it.
       */
      readonly winner?: string;
    }
  /** Answers any instruction with a failure. It is the only answer to `AwaitAbort`. */
  | { readonly kind: "Failed"; readonly error: ProtocolError };

/** The instructions that a script ends with. */
export type Ending = Extract<Instruction, { readonly kind: "Return" | "Abort" | "EndOfBlock" }>;
