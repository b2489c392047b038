/**
 * Computes from a role's script alone which work it has left after its last known message. Peers
 * use this to decide whether a role's abort means that the session has failed, and so whether to
 * undo their side effects (docs/internals/outcomes.md).
 *
 * *Work* is a message to send, or an *action*: a local step that can have a side effect or be
 * vetoed. Receiving is not work. For example, a customer sends `Order`, receives `Confirm`, and
 * then runs the action `Record`. Before `Order` it must send. After `Order` it must still act, but
 * has nothing to send.
 *
 * In a race, blocks of steps run concurrently, and one role, the *arbiter*, records which ended
 * first. A block is *trailing* for another role if it can win before that role has finished it.
 */
import { allNodes, bodiesIn, isEventWrite } from "../../../dsl/projection/script.ts";
import type {
  EventWrite,
  RaceNode,
  Script,
  ScriptBody,
  ScriptNode,
} from "../../../dsl/projection/script.ts";
import { wonStep } from "../../event/race.ts";
import { fold, foldBack, skip } from "../../interpreter/fold.ts";
import type { Cases, NodeOf } from "../../interpreter/fold.ts";

/** A summary of the work that a role has left, over all paths through the rest of its script. */
export interface Remaining {
  /**
   * True if, on some path, the role still sends a message, runs an action of its own, or can be
   * vetoed.
   */
  readonly mayAct: boolean;
  /** True if, on every path, the role still sends a message or the session aborts. */
  readonly mustSend: boolean;
  /** True if, on some path, the role still sends a message. */
  readonly maySend: boolean;
  /** True if, on every path, the role still sends a message or runs an action. */
  readonly mustAct: boolean;
}

/** No work is left. */
export const NOTHING: Remaining = {
  mayAct: false,
  maySend: false,
  mustAct: false,
  mustSend: false,
};
/** The remaining work of a role that has an action left, but no message. */
export const ACTING: Remaining = { ...NOTHING, mayAct: true, mustAct: true };
/** The summary of a role that has a message left to send on every path. */
export const SENDING: Remaining = { mayAct: true, maySend: true, mustAct: true, mustSend: true };
/** The summary of an impossible path. It is the neutral element of `either`. */
export const NO_PATH: Remaining = { ...NOTHING, mustAct: true, mustSend: true };

/**
 * Summarises the work that a role has left after the messages that it has sent.
 * @param sent the labels from `progressMarks` that the role has sent, oldest first
 * @param over the labels of the messages that nobody waits for any more, which are not work
 * @param acts returns true for the local steps that count as actions
 */
export function remainingAfter(
  { role, steps }: Script,
  sent: readonly string[],
  over: ReadonlySet<string> = new Set(),
  acts: typeof isAction = isAction,
): Remaining {
  const walk = new BackwardWalk(role, sent, over, acts);
  const whole = walk.body(steps, NOTHING, new Map());
  return walk.afterLast.length === 0 ? whole : either(walk.afterLast);
}

/** The work that follows each `again`, by the label of its loop. */
type Loops = ReadonlyMap<string, Remaining>;

/** Summarises a script from its end to its start. */
class BackwardWalk {
  /**
   * The role's remaining work, for each place in its script where its last known message can be
   * written.
   */
  readonly afterLast: Remaining[] = [];
  readonly #role: string;
  readonly #sent: readonly string[];
  /** The labels of the messages that nobody waits for any more. */
  readonly #over: ReadonlySet<string>;
  readonly #isAction: typeof isAction;

  constructor(
    role: string,
    sent: readonly string[],
    over: ReadonlySet<string>,
    acts: typeof isAction,
  ) {
    this.#isAction = acts;
    this.#role = role;
    this.#over = over;
    this.#sent = sent;
  }

  /**
   * Summarises the work that a role has left in `body` followed by `after`, and adds to `afterLast`
   * on the way.
   */
  body(body: ScriptBody, after: Remaining, loops: Loops): Remaining {
    const local = (node: LocalStep, next: Remaining): Remaining =>
      this.#isAction(node) ? both([next, ACTING]) : next;
    return foldBack<Remaining>(body, after, {
      WriteToLedger: (node, next) => this.#write(node, next),
      Compute: local,
      WaitEpochs: local,
      RunSubProtocol: ({ onAbort }, next) =>
        onAbort === undefined ? { ...next, mayAct: true, maySend: true } : next,
      Branch: ({ branches }, next) =>
        either(Object.values(branches).map((branch) => this.body(branch, next, loops))),
      Loop: ({ label, steps }, next) => {
        const iteration = new BackwardWalk(this.#role, [], this.#over, this.#isAction).body(
          steps,
          next,
          loops,
        );
        return this.body(steps, next, new Map(loops).set(label, iteration));
      },
      Again: ({ label }) => loops.get(label) ?? NO_PATH,
      Fork: ({ blocks }, next) => this.#fork(Object.values(blocks), next, loops),
      Race: (node, next) => this.#race(node, next, loops),
      Abort: (node) => remainingAtAbort(node, this.#over),
      AwaitAbort: (node) => remainingAtAbort(node, this.#over),
      Return: () => NOTHING,
      AwaitEvent: skip,
      AwaitThreshold: skip,
      GetLedgerState: skip,
      GetCurrentEpoch: skip,
      CheckForEvent: skip,
    });
  }

  /**
   * Summarises the work that a role has left at a message followed by `next`. With `only`, the
   * message is not certain, because another member of the family may be selected to send it.
   */
  #write({ label, only }: EventWrite, next: Remaining): Remaining {
    if (label === this.#sent.at(-1)) this.afterLast.push(next);
    if (this.#over.has(label)) return next;
    return only === undefined ? SENDING : { ...next, mayAct: true, maySend: true };
  }

  /**
   * Summarises a race followed by `next`. The arbiter, the role that decides the race, must record
   * the winner. Another role may have work left only in its `trailingBlocks`.
   */
  #race(node: RaceNode, next: Remaining, loops: Loops): Remaining {
    const isArbiter = node.first === this.#role;
    const marks = isArbiter ? [wonStep(node.label)] : raceMarks(node, this.#role);
    if (marks.includes(this.#sent.at(-1) ?? "")) this.afterLast.push(next);
    return isArbiter ? SENDING : this.#fork(trailingBlocks(node), next, loops, perhaps);
  }

  /**
   * Summarises parallel blocks. They advance independently, so each is read from its own last
   * message.
   * @param weaken applied to each block's summary; a race passes `perhaps`, because a block may
   * lose
   */
  #fork(
    blocks: readonly ScriptBody[],
    next: Remaining,
    loops: Loops,
    weaken = (work: Remaining): Remaining => work,
  ): Remaining {
    const parts = blocks.map((block) => {
      const labels = new Set<string | undefined>(progressMarks(block, this.#role));
      const walk = new BackwardWalk(
        this.#role,
        this.#sent.filter((label) => labels.has(label)),
        this.#over,
        this.#isAction,
      );
      const whole = walk.body(block, NOTHING, loops);
      return { labels, whole, rest: walk.afterLast.length === 0 ? whole : either(walk.afterLast) };
    });
    if (parts.some(({ labels }) => labels.has(this.#sent.at(-1))))
      this.afterLast.push(both([next, ...parts.map(({ rest }) => weaken(rest))]));
    return both([next, ...parts.map(({ whole }) => weaken(whole))]);
  }
}

export type LocalStep = NodeOf<"Compute" | "WaitEpochs">;

/**
 * Checks whether a local step can have a side effect or be vetoed. A value that everyone computes
 * has no side effect.
 */
export function isAction(node: LocalStep): boolean {
  return node.instruction === "WaitEpochs" ? node.vetoedBy !== undefined : node.given === undefined;
}

/**
 * Summarises a path that ends in an abort step. It counts as a message that must still come, since
 * the session cannot complete on this path. Only the aborting role sends the record, so `maySend`
 * is false for the others.
 * @param over the labels of the steps that nobody waits for any more, which are not work
 */
export function remainingAtAbort(
  { instruction, label }: NodeOf<"Abort" | "AwaitAbort">,
  over: ReadonlySet<string>,
): Remaining {
  return over.has(label) ? NOTHING : { ...SENDING, maySend: instruction === "Abort" };
}

/**
 * Returns the labels of a role's messages. Of a race, it returns only the record of the winner if
 * the role is the arbiter, and otherwise the role's messages in `trailingBlocks`.
 * @param more returns further labels for a race that another role decides
 */
export function messagesIn(
  body: ScriptBody,
  role: string,
  more: typeof raceMarks = () => [],
): readonly string[] {
  const inside = (node: ScriptNode, labels: readonly string[]): readonly string[] =>
    fold(bodiesIn<ScriptNode>(node).flat(), labels, cases);
  const cases: Cases<readonly string[]> = {
    WriteToLedger: ({ label }, labels) => [...labels, label],
    Race: (node, labels) =>
      node.first === role
        ? [...labels, wonStep(node.label)]
        : [...fold(trailingBlocks(node).flat(), labels, cases), ...more(node, role)],
    Branch: inside,
    Loop: inside,
    Fork: inside,
    AwaitEvent: skip,
    AwaitThreshold: skip,
    Compute: skip,
    GetLedgerState: skip,
    GetCurrentEpoch: skip,
    CheckForEvent: skip,
    WaitEpochs: skip,
    RunSubProtocol: skip,
    Again: skip,
    Abort: skip,
    AwaitAbort: skip,
    Return: skip,
  };
  return fold(body, [], cases);
}

/** Returns the labels of the messages that show how far a role has progressed. */
export function progressMarks(body: ScriptBody, role: string): readonly string[] {
  return messagesIn(body, role, raceMarks);
}

/**
 * Returns the labels of a role's messages inside a race, unless it is the arbiter or a block can
 * win before the role has finished its steps there. These messages are not owed, since their block
 * may lose, but each proves that the role's steps before the race are done.
 */
function raceMarks(node: RaceNode, role: string): readonly string[] {
  if (node.first === role || trailingBlocks(node).length > 0) return [];
  return allNodes<ScriptNode>([node])
    .filter(isEventWrite)
    .map(({ label }) => label);
}

/** Returns the blocks that can win a race before this role has finished its own steps in them. */
function trailingBlocks({ blocks, trailing = [] }: RaceNode): readonly ScriptBody[] {
  return trailing.map((name) => blocks[name] ?? []);
}

/** Summarises work that may or may not happen. */
export function perhaps(work: Remaining): Remaining {
  return either([work, NOTHING]);
}

/** Summarises a role's remaining work over alternative paths, of which one is taken. */
export function either(paths: readonly Remaining[]): Remaining {
  return {
    mayAct: paths.some(({ mayAct }) => mayAct),
    maySend: paths.some(({ maySend }) => maySend),
    mustAct: paths.every(({ mustAct }) => mustAct),
    mustSend: paths.every(({ mustSend }) => mustSend),
  };
}

/** Summarises parts that all run, in sequence or in parallel. */
export function both(parts: readonly Remaining[]): Remaining {
  return {
    mayAct: parts.some(({ mayAct }) => mayAct),
    maySend: parts.some(({ maySend }) => maySend),
    mustAct: parts.some(({ mustAct }) => mustAct),
    mustSend: parts.some(({ mustSend }) => mustSend),
  };
}
