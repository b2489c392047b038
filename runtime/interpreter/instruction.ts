/** What a local script asks of its surroundings, and what they answer. */
import type { AnyAccept, Contribution } from "../../dsl/model/action.ts";
import type { AnyAmount } from "../../dsl/model/amount.ts";
import type { AnyEvent } from "../../dsl/model/event.ts";
import type { ProtocolError } from "../../dsl/errors/errors.ts";
import type { RaceNode, Script, ScriptBody } from "../../dsl/projection/script.ts";
import type { Retry } from "../../dsl/model/retry.ts";
import type { Participants } from "../../dsl/model/role.ts";

/** The values that a role knows, by label. @tier advanced */
export type Facts = Readonly<Record<string, unknown>>;

/** An action of the author's, of any step; the context gives it what it declared. @tier advanced */
export type Action = (context: never) => unknown;

/** Calls a function of the author's. @tier advanced */
export function callAuthor<Answer>(
  action: (...given: never) => Answer,
  ...given: unknown[]
): Answer {
  // The boundary between data and types: what it is given is what its types name.
  return action(...(given as never));
}

/** One turn of a recursion, as it is written. @tier advanced */
export interface Turn {
  readonly loop: string;
  /** Counts from 0. */
  readonly turn: number;
  /** Most turns, where the role is told of each; else it cannot count them. */
  readonly atMost?: AnyAmount;
  /** The role takes none of its steps twice. */
  readonly isOnce?: true;
  /** What it reads of the turn before: `undefined` in the first. */
  readonly last?: Facts;
}

/** What a role knows when it comes to a step; the author's functions are given it. @tier advanced */
export interface Knowledge {
  readonly facts: Facts;
  /** The turns of the recursions around the step, the outermost first. */
  readonly turns: readonly Turn[];
}

/** How often a role has performed each step: by `write`, `wait` or `call`, and the label. @tier advanced */
export type Performed = Readonly<Record<string, number>>;

/** Which event a wait is for, and what the role knows when it comes to the wait. @tier advanced */
export interface Wanted extends Knowledge {
  readonly label: string;
  /** How often this role has waited at this label before. */
  readonly iteration: number;
  /** The role that writes it. */
  readonly from: string;
  readonly event: AnyEvent;
  readonly accept?: AnyAccept;
  /** The member of that family whose event it is; all others break a rule by writing one. */
  readonly only?: string;
  /** It names the events of a collect that count: the value is those. */
  readonly pins?: Pinnable;
  /** The event is sealed to this device. */
  readonly sealed?: true;
  /** The event is for this device alone, in a slot of its own. */
  readonly addressed?: true;
  /** What was performed before the wait: which turn of an earlier step belongs to it. */
  readonly performed: Performed;
}

/** A collect, in the turn of which a pin names the events that count. @tier advanced */
export interface Pinnable {
  readonly collect: Wanted;
  /** A pin of fewer contributions breaks a rule. */
  readonly atLeast: number;
  /** A pin of fewer does not count. Higher than `atLeast` if the collect can time out below its quorum. */
  readonly quorum: number;
}

/** The event that a branch begins with. @tier advanced */
export interface FirstEvent {
  readonly branch: string;
  readonly step: string;
  readonly iteration: number;
}

/** One way on of an external choice. @tier advanced */
export interface Alternative {
  readonly branch: string;
  readonly wanted: Wanted;
  /** Labels of all that this role may wait for once it has taken this way. */
  readonly later: ReadonlySet<string>;
}

/** Epochs, by the names in a script's `dates`. @tier advanced */
export type DatesByName = Readonly<Record<string, number>>;

/**
 * How long a wait lasts. Dates are computed on demand, because a monitor follows a script without the values that they read.
 * @tier advanced
 */
export interface WaitTimes {
  /** Epochs from now. `Infinity` for an interrupt. */
  readonly within: number;
  /** Gives the epoch at which the wait ends, in place of `within`. */
  readonly date?: () => number;
  /** Gives an epoch until which it lasts in any case, because the author may be waiting for a date. */
  readonly notBefore?: () => number;
}

/** What a wait does at its deadline where it does not fail. */
interface Delayed extends WaitTimes {
  /** `within` includes time for steps that the author has to wait for. */
  readonly isDelayed?: true;
}

interface Absence extends Delayed {
  readonly onTimeout?: "absent";
}

/** A wait for events of `count` distinct authors, `within` epochs from now. */
interface AwaitThreshold extends Absence {
  readonly kind: "AwaitThreshold";
  readonly wanted: Wanted;
  readonly count: number;
}

/** A step that can be over before this device has written its own part of it. @tier advanced */
export interface OpenStep extends Pick<FirstEvent, "step" | "iteration">, WaitTimes {
  /** The collect that it is a part of; none where others wait for this device alone. */
  readonly wait?: AwaitThreshold;
  /** What this role may write after it: each label, and how often it has been written. */
  readonly later: readonly Pick<FirstEvent, "step" | "iteration">[];
}

/** So many of a family end the session by giving up while others sleep. @tier advanced */
export interface Veto {
  readonly by: string;
  readonly atLeast: number;
}

/** One run of a race. @tier advanced */
export interface RaceRun {
  readonly node: RaceNode;
  /** The wait for the arbiter's record of the winner. */
  readonly wanted: Wanted;
}

/** One request of a script. The first is the interpreter's own; most others touch the world. @tier advanced */
export type Instruction =
  /** Run one of the author's functions. */
  | (Knowledge & {
      readonly kind: "Compute";
      readonly label: string;
      readonly action: Action;
      readonly purpose:
        | "value"
        | "branch"
        | "payload"
        | "writer"
        | "receiver"
        | "params"
        | "inputs";
      /** Not called again after a restart. */
      readonly once?: true;
      readonly retry?: Retry;
      /** The value is the payload of a commit point. */
      readonly commits?: true;
      /** Every device of the session must come to the same value. */
      readonly isAgreed?: true;
      /** The value is the payload of this event. */
      readonly writes?: {
        readonly event: AnyEvent;
        readonly iteration: number;
        readonly isSealed: boolean;
      };
      /** Everyone computes it alike, and so is given nothing that one device has for itself. */
      readonly isCommon?: true;
      /** The value is one of these devices: the one that writes, decides or receives at this step. */
      readonly names?: readonly string[];
      /** The member of the family that the value is for. */
      readonly to?: string;
      /** The value is a branch. Where this device has written its first event, it has decided. */
      readonly firsts?: readonly FirstEvent[];
      /** The value is for a step that can do without. */
      readonly open?: OpenStep;
    })
  /** Sign an event and append it. */
  | {
      readonly kind: "WriteToLedger";
      readonly label: string;
      /** How often this role has written at this label before. */
      readonly iteration: number;
      readonly event: AnyEvent;
      readonly payload: unknown;
      readonly pins?: Pinnable;
      /** The device that it is for, which has a slot of its own. */
      readonly to?: string;
      /** The role that alone is to read it; everyone where absent. */
      readonly sealedTo?: string;
    }
  /** Wait for one event, `within` epochs from now. */
  | (Absence & {
      readonly kind: "AwaitEvent";
      readonly wanted: Wanted;
      /** A majority of the writer's family decides whether the event counts. */
      readonly failover?: true;
    })
  | AwaitThreshold
  /** Wait for the first event of one of the branches, `within` epochs from now. */
  | (Delayed & {
      readonly kind: "AwaitBranch";
      readonly label: string;
      readonly from: string;
      /** The member of that family that decides. */
      readonly only?: string;
      readonly alternatives: readonly Alternative[];
    })
  /** Wait for a role to give the session up, `within` epochs from now. */
  | (Delayed & {
      readonly kind: "AwaitAbort";
      readonly label: string;
      readonly from: string;
    })
  /** Ask where the session stands on the ledger. */
  | { readonly kind: "GetLedgerState"; readonly label: string }
  /** Read the epoch. */
  | { readonly kind: "GetCurrentEpoch"; readonly label: string }
  /** Sleep. */
  | {
      readonly kind: "WaitEpochs";
      readonly label: string;
      readonly epochs: number;
      /** Gives the epoch at which it ends, in place of `epochs`. */
      readonly date?: () => number;
      readonly veto?: Veto;
    }
  /** Run a nested choreography to its end. */
  | {
      readonly kind: "RunSubProtocol";
      readonly label: string;
      readonly script: Script;
      readonly roles: Readonly<Record<string, string>>;
      /** Those roles of the callee that are families. */
      readonly families?: readonly string[];
      readonly params: unknown;
      /** How often this role has called at this label before. */
      readonly iteration: number;
      readonly onAbort?: "absent";
      /** Epochs to add to the callee's waits, by the labels that lead to each. */
      readonly delays?: ReadonlyMap<string, number>;
    }
  /** Look for an event without waiting: of `wanted`, or of the latest turn that there is. */
  | {
      readonly kind: "CheckForEvent";
      readonly label: string;
      readonly wanted: Wanted;
      /** Whether this role has performed the step that it looks at. */
      readonly isPerformed: boolean;
      /** All contributions, and not one event. */
      readonly collected?: true;
    }
  /** Run all blocks, each from its own first step. */
  | {
      readonly kind: "Fork";
      readonly label: string;
      readonly blocks: readonly Step[];
      readonly race?: RaceRun;
    }
  /** The block of a fork is done. */
  | { readonly kind: "EndOfBlock" }
  /** The script is done. */
  | { readonly kind: "Return"; readonly label?: string; readonly result: unknown }
  /** The script gave up. */
  | { readonly kind: "Abort"; readonly error: ProtocolError };

/** What the interpreter must know of a session to run a script of it. @tier advanced */
export interface ScriptSession {
  /** The device that runs the script: which of a family it is. */
  readonly self?: string;
  readonly params: unknown;
  readonly participants: Participants;
  readonly pace?: number;
  readonly epochMs?: number;
}

/** A list of nodes under way: those of the script, or of a branch, a loop or a block in it. @tier advanced */
export interface StackFrame {
  readonly body: ScriptBody;
  /** The current node. While an inner frame runs, it is the node that the inner one belongs to. */
  readonly index: number;
  /** The label of the loop whose steps these are. */
  readonly loop?: string;
}

/** @tier advanced */
export interface InterpreterState {
  readonly script: Script;
  readonly session: ScriptSession;
  /** The innermost is the last. */
  readonly frames: readonly StackFrame[];
  /** The frames around the fork whose block this is; none for the script itself. */
  readonly outer: readonly StackFrame[];
  readonly facts: Facts;
  readonly performed: Performed;
  /** The turns of the recursions around the current step, the outermost first. */
  readonly turns: readonly Turn[];
  /** The latest step that has recursions around it, and their turns. */
  readonly latest: { readonly step: string; readonly turns: readonly Turn[] } | undefined;
  /** For each date in a loop, the latest that it has been in the iterations that are over. */
  readonly earlierDates?: DatesByName | undefined;
  /** How many members of a family the current node has written to. */
  readonly sent: number;
  /** The members that the current node has selected so far. A choice's writer also writes its branch's first step. */
  readonly selected?:
    | { readonly writer?: string; readonly receivers?: readonly string[] }
    | undefined;
  /** The instruction that was given out and not yet answered; `undefined` before the first. */
  readonly pending: Instruction | undefined;
}

/** A state that waits for the answer to its pending instruction. @tier advanced */
export interface Step {
  readonly state: InterpreterState;
  readonly instruction: Instruction;
}

/** Where a session of the ledger stands, for this device's next event in it. @tier advanced */
export interface LedgerState {
  readonly epoch: number;
  /** Nonce of this device's next event in the session. */
  readonly nonce: number;
  /** Hex hashes of the events that no other follows. */
  readonly heads: readonly string[];
}

/** The answer to an instruction. @tier advanced */
export type InstructionResult =
  /** To `Compute`. */
  | { readonly kind: "Computed"; readonly value: unknown }
  /** To `Compute` for a collect: it was over before the value was there, and nothing is written. */
  | { readonly kind: "Overtaken" }
  /** To `WriteToLedger`: what the ledger holds, written now or by an earlier run on this device. */
  | { readonly kind: "Written"; readonly payload: unknown }
  /** To `WaitEpochs`. */
  | { readonly kind: "Acknowledged" }
  /** To `AwaitEvent` and `CheckForEvent`, where it can be absent. */
  | { readonly kind: "Event"; readonly event: Contribution<unknown> | undefined }
  /** To `AwaitThreshold`, and to `CheckForEvent` of a collect. */
  | { readonly kind: "CollectedEvents"; readonly events: readonly Contribution<unknown>[] }
  /** To `GetLedgerState`. */
  | { readonly kind: "LedgerState"; readonly state: LedgerState }
  /** To `GetCurrentEpoch`. */
  | { readonly kind: "CurrentEpoch"; readonly epoch: number }
  /** To `RunSubProtocol`. */
  | { readonly kind: "SubProtocol"; readonly result: unknown; readonly isAbsent?: true }
  /** To `AwaitBranch`. */
  | { readonly kind: "Chosen"; readonly branch: string }
  /** To `Fork`: how each block ended. */
  | {
      readonly kind: "Joined";
      readonly blocks: readonly Pick<InterpreterState, "facts" | "performed">[];
      /** Of a race. `blocks` then has only this one, if the role takes part in it. */
      readonly winner?: string;
    }
  /** To any instruction; the only answer to `AwaitAbort`. */
  | { readonly kind: "Failed"; readonly error: ProtocolError };

/** The instructions that a script ends with. @tier advanced */
export type Ending = Extract<Instruction, { readonly kind: "Return" | "Abort" | "EndOfBlock" }>;
