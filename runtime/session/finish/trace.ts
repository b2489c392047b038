/**
 * Follows a role's script through a session's events, iteration by iteration, to find the messages
 * and actions that the role has left. Other devices use this to decide whether the session can
 * still complete. Where no event shows which branch was taken, all branches are followed, each as a
 * separate *path*.
 *
 * A role's *work* is the messages that it must send and its local steps that can have a side
 * effect (see `remaining.ts`). Local steps leave no event, so a path collects them as possibly not
 * done until it passes a message that the role has written, which proves all earlier steps done.
 *
 * A *family* is a role played by several devices. A *choice by everyone* is a branch that each role
 * computes for itself. In a *race*, blocks of steps run concurrently until one wins.
 */
import type {
  CallingNode,
  EventWait,
  EventWrite,
  RaceNode,
  Script,
  ScriptBody,
  ScriptNode,
} from "../../../dsl/projection/script.ts";
import { allNodes, isEventWait, isEventWrite } from "../../../dsl/projection/script.ts";
import { isStep } from "../../../dsl/projection/iterations.ts";
import { UNTIL_CANCELLED } from "../../../dsl/model/stream.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { blockIn, wonStep } from "../../event/race.ts";
import { membersOf } from "../../event/session.ts";
import type { Session } from "../../event/session.ts";
import { getOrMake } from "../../get-or-make.ts";
import { amountsOf } from "../../interpreter/amount.ts";
import { skip, visit } from "../../interpreter/fold.ts";
import type { Cases, NodeOf } from "../../interpreter/fold.ts";
import { leading } from "../../interpreter/frames.ts";
import { protocolFacts } from "../../interpreter/protocol-facts.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import { arrivalAt, turnIn } from "../../interpreter/turns.ts";
import type { Arrival } from "../../interpreter/turns.ts";
import type { LedgerView } from "./ledger-view.ts";
import {
  ACTING,
  both,
  either,
  messagesIn,
  NO_PATH,
  NOTHING,
  perhaps,
  remainingAfter,
  remainingAtAbort,
  SENDING,
} from "./remaining.ts";
import type { LocalStep, Remaining } from "./remaining.ts";
import { segmentsFrom } from "./sent.ts";

/**
 * Selects the steps that count as remaining work: only the `needed` ones, or `all`, including
 * optional messages and calls.
 */
export type WorkFilter = "needed" | "all";

/** The result of following one path through a role's script, or all paths together. */
interface TraceResult {
  /** The work that remains after the role's last event. */
  readonly left: Remaining;
  /** True if the role has written an event on this path, so that its earlier steps are done. */
  readonly hasWritten: boolean;
}

/**
 * One possible route through the script. `turns` has the current iteration of each enclosing loop,
 * and `latest` is the last step passed, from which the next iterations are computed.
 */
interface Path extends TraceResult, Pick<Arrival, "turns" | "latest"> {
  /**
   * The next iteration of each step. The count stops at the last known iteration, because all later
   * ones are alike.
   */
  readonly counts: Readonly<Record<string, number>>;
  /**
   * Set while the path skips nodes: to the end of the script, or to the end of the loop with this
   * label.
   */
  readonly exit?: string | undefined;
}

/** The `exit` of a path that skips to the end of the script. */
const END = "the end";
const NO_WORK: TraceResult = { left: NOTHING, hasWritten: false };
const START: Path = { ...NO_WORK, counts: {}, turns: [], latest: undefined };
/** Limits the number of paths, which unknown choices in a loop can multiply with each iteration. */
const MAX_PATHS = 64;
/**
 * Limits the number of iterations without any event, because a Byzantine device can give its event
 * any iteration number.
 */
const MAX_GAP = 1000;

/**
 * Computes a role's remaining work from the session's events. Returns `undefined` if no path fits
 * them, too many do, or an iteration number exceeds `MAX_GAP`.
 */
export function trace(
  view: LedgerView,
  script: Script,
  device: string,
  workFilter: WorkFilter,
): TraceResult | undefined {
  if (view.records.endOf(script.role, device).hasReturned)
    return { left: NOTHING, hasWritten: true };
  const { current, ahead } = segmentsFrom(view.env, script, device);
  let result = traceIn(current ? view.withSegment(current) : view, script, device, workFilter);
  // A role that is behind may owe nothing in its segment. Only the later ones then show which
  // branches the loop has taken.
  for (const segment of ahead) {
    if (result?.left.mustAct !== false) break;
    result = traceIn(view.withSegment(segment), script, device, workFilter);
  }
  return result;
}

function traceIn(
  view: LedgerView,
  script: Script,
  device: string,
  workFilter: WorkFilter,
): TraceResult | undefined {
  const tracer = new Tracer(view, script, device, workFilter);
  const facts = scriptFacts(script);
  const writes = facts.writes.filter((node) => !facts.raced.includes(node));
  // A path fits only if it has passed every message that the device has written outside races.
  const paths = tracer
    .body(script.steps, [START])
    .filter((path) =>
      writes.every((node) => iterationAt(node, path) >= view.iterations(node.label, device)),
    );
  if (tracer.isCut || paths.length === 0) return undefined;
  return {
    left: either(paths.map(({ left }) => left)),
    hasWritten: paths.some((path) => path.hasWritten),
  };
}

/** Walks one role's script, and keeps every path through it that fits the session's events. */
class Tracer {
  /**
   * True if tracing the role's script was abandoned because it exceeded `MAX_PATHS` or `MAX_GAP`.
   */
  isCut = false;
  readonly #view: LedgerView;
  readonly #script: Script;
  readonly #device: string;
  readonly #workFilter: WorkFilter;
  readonly #isAction: (node: LocalStep) => boolean;
  /** The waits, of all roles, that can end without some message. */
  readonly #partialWaits: readonly EventWait[];
  readonly #knownIterations = new Map<string, number>();
  readonly #cases: Cases<Path, Path | readonly Path[]> = {
    WriteToLedger: (node, path) => this.#write(node, path),
    AwaitEvent: (node, path) => this.#pastMessage(node, path),
    AwaitThreshold: (node, path) => this.#pastMessage(node, path),
    Compute: (node, path) => this.#local(node, path),
    WaitEpochs: (node, path) => this.#local(node, path),
    RunSubProtocol: (node, path) => this.#call(node, path),
    Branch: (node, path) =>
      "given" in node ? this.#sharedChoice(node, path) : this.#choice(node, path),
    Loop: (node, path) => this.#loop(node, path),
    Again: ({ label }, path) => ({ ...path, exit: label }),
    Fork: (node, path) => this.#fork(node, path),
    Race: (node, path) => this.#race(node, path),
    Abort: (node, path) => this.#abort(node, path),
    AwaitAbort: (node, path) => this.#abort(node, path),
    Return: (_, path) => ({ ...path, exit: END }),
    GetLedgerState: skip,
    GetCurrentEpoch: skip,
    CheckForEvent: skip,
  };

  constructor(view: LedgerView, script: Script, device: string, workFilter: WorkFilter) {
    this.#view = view;
    this.#script = script;
    this.#device = device;
    this.#workFilter = workFilter;
    this.#isAction = view.actionsOf(device);
    this.#partialWaits = protocolFacts(view.env.scripts).partialWaits;
  }

  /** Extends each path through the nodes of `body`, and returns the resulting paths. */
  body(body: ScriptBody, from: readonly Path[]): readonly Path[] {
    return body.reduce(
      (paths, node) =>
        this.#distinct(
          paths.flatMap((path) => (path.exit === undefined ? this.#node(node, path) : path)),
        ),
      from,
    );
  }

  /**
   * Removes duplicate paths through the script. Abandons the trace, and returns none, if more than
   * `MAX_PATHS` are unfinished.
   */
  #distinct(paths: readonly Path[]): readonly Path[] {
    if (paths.length < 2) return paths;
    const distinct = [...new Map(paths.map((path) => [keyOf(path), path])).values()];
    this.isCut ||= distinct.filter(({ exit }) => exit !== END).length > MAX_PATHS;
    return this.isCut ? [] : distinct;
  }

  /** Counts loop iterations as the interpreter does, because a quorum can depend on them. */
  #arrive(path: Path, step: string): Path {
    const { turns, latest } = arrivalAt(
      { script: this.#script, facts: {}, latest: path.latest },
      step,
    );
    return { ...path, turns, latest };
  }

  /**
   * Follows one branch of a choice. If this role evaluates the choice (`decide`) or selects its
   * decider (`only`), taking the branch is a step, which can begin a loop's next iteration.
   */
  #followBranch(
    { decide, only, branches }: NodeOf<"Branch">,
    name: string,
    path: Path,
  ): readonly Path[] {
    return this.body(branches[name] ?? [], [
      (decide ?? only) === undefined ? path : this.#arrive(path, name),
    ]);
  }

  /**
   * Extends a path by one node. A family that collects its own messages has both a write and a wait
   * for that step, and arrives only at the write.
   */
  #node(node: ScriptNode, from: Path): Path | readonly Path[] {
    const isOwnCollect = node.instruction === "AwaitThreshold" && node.from === this.#script.role;
    const path = isStep(node) && !isOwnCollect ? this.#arrive(from, node.label ?? "") : from;
    return visit(node, path, this.#cases);
  }

  #local(node: LocalStep, path: Path): Path {
    return this.#isAction(node) ? followedBy(path, ACTING) : path;
  }

  #abort(node: NodeOf<"Abort" | "AwaitAbort">, path: Path): Path {
    return { ...followedBy(path, remainingAtAbort(node, this.#view.over)), exit: END };
  }

  /**
   * Moves the path past one iteration of a message. Abandons the walk if the step's iteration
   * numbers exceed `MAX_GAP`.
   */
  #pastMessage(node: EventWrite | EventWait, path: Path): Path {
    const known = getOrMake(this.#knownIterations, node.label, () =>
      this.#view.iterations(node.label),
    );
    this.isCut ||= known > this.#view.size + MAX_GAP;
    return advancePast(node, path, known);
  }

  /**
   * Follows one of the role's messages. If the ledger lacks it, it is normally remaining work, and
   * the path ends there unless its receivers can continue without it. It is not work in three
   * cases:
   *
   * - Nobody waits for it any more.
   * - The step selects one member to send it (`only`), and another member has sent it.
   * - Only `needed` steps count, and its receivers continue after a timeout or already have a
   *   quorum.
   */
  #write(node: EventWrite, path: Path): Path {
    const { label, only } = node;
    const {
      env: { session },
      over,
    } = this.#view;
    const iteration = iterationAt(node, path);
    const events = this.#view.messages(this.#script.role, label, iteration);
    const own = events.filter(({ author }) => author === this.#device).length;
    const next = followedBy(this.#pastMessage(node, path), NOTHING, own > 0);
    if (own >= eventCount(node, session) || (own === 0 && over.has(label))) return next;
    if (only !== undefined && own === 0 && events.length > 0) return next;
    const wait = this.#partialWaits.find((each) => each.label === label);
    if ((wait ?? only) === undefined) return { ...followedBy(next, SENDING), exit: END };
    const others = new Set(events.flatMap(({ author }) => (author === this.#device ? [] : author)));
    const isOptional =
      (wait ?? node).onTimeout !== undefined || others.size >= this.#quorumAt(wait ?? node, path);
    if (isOptional && this.#workFilter === "needed") return next;
    return followedBy(next, only === undefined ? SENDING : perhaps(SENDING));
  }

  /**
   * Returns the number of members whose messages or calls a node needs in the path's iteration,
   * which is at least 1.
   */
  #quorumAt(node: ScriptNode, path: Path): number {
    const { env, segment } = this.#view;
    const { loop, atMost } = path.turns.at(-1) ?? {};
    const skipped = atMost !== undefined && loop === segment?.loop ? segment?.firstTurn : 0;
    const amounts = amountsOf(node, env.session, turnIn(path) + (skipped ?? 0));
    return Math.max("atLeast" in amounts ? amounts.atLeast : 0, 1);
  }

  /**
   * Follows a choice by everyone, which no event records: the known branch, or else all of them.
   */
  #sharedChoice(node: NodeOf<"Branch">, path: Path): readonly Path[] {
    const known = this.#view.branches(node.label);
    const taken = known[iterationAt(node, path)];
    return (taken === undefined ? Object.keys(node.branches) : [taken]).flatMap((name) =>
      this.#followBranch(node, name, advancePast(node, path, known.length)),
    );
  }

  /**
   * Follows the branch whose first message was sent earliest. The first message of another branch
   * belongs to a later iteration.
   */
  #choice(node: NodeOf<"Branch">, path: Path): readonly Path[] {
    const branches = Object.entries(node.branches).map(([name, body]) => ({
      name,
      firsts: leading(body).flatMap((firstStep) =>
        isEventWrite(firstStep) || isEventWait(firstStep)
          ? this.#view.messages(
              "from" in firstStep ? firstStep.from : this.#script.role,
              firstStep.label,
              iterationAt(firstStep, path),
            )
          : [],
      ),
    }));
    const events = branches.flatMap(({ firsts }) => firsts);
    const first = events.find((event) => !events.some((other) => this.#isBefore(other, event)));
    return branches.flatMap(({ name, firsts }) =>
      first === undefined || firsts.includes(first) ? this.#followBranch(node, name, path) : [],
    );
  }

  #isBefore(one: SignedEvent, other: SignedEvent): boolean {
    if (one.author === other.author) return one.nonce < other.nonce;
    return this.#view.env.past.isBefore(one.hash, other.hash);
  }

  /**
   * Follows a loop's iterations until every path has left it or repeats an earlier state. A path
   * that repeats adds nothing, and is dropped. A stream (`UNTIL_CANCELLED`) may have no other path,
   * so there it is kept, as work that never ends.
   */
  #loop({ label, steps, atMost }: NodeOf<"Loop">, first: Path): readonly Path[] {
    const seen = new Set<string>();
    const ends: Path[] = [];
    // A role in a later segment has finished the steps before the loop.
    const start = followedBy(first, NOTHING, label === this.#view.segment?.loop);
    for (let stillOpen = [start]; stillOpen.length > 0 && !this.isCut;) {
      const paths = this.body(steps, stillOpen);
      stillOpen = [];
      for (const path of paths) {
        const key = keyOf(path);
        if (path.exit !== label) ends.push(path);
        else if (!seen.has(key)) stillOpen.push({ ...path, exit: undefined });
        else if (atMost === UNTIL_CANCELLED) ends.push({ ...followedBy(path, NO_PATH), exit: END });
        seen.add(key);
      }
    }
    return ends;
  }

  /**
   * Follows a race. For the arbiter, the role that decides the race, the only work is its record of
   * the winner. Another role may have steps left in a `trailing` block, one that can win before the
   * role has finished it.
   */
  #race(node: RaceNode, path: Path): Path {
    const { first, blocks, trailing = [] } = node;
    const iteration = iterationAt(node, path);
    const [record] = this.#view.messages(first, wonStep(node.label), iteration);
    // Move to the race's next iteration only if this one has a winner.
    const next = advancePast(node, path, record === undefined ? 0 : Infinity);
    if (first === this.#script.role)
      return record ? followedBy(next, NOTHING, true) : { ...followedBy(path, SENDING), exit: END };
    const left = trailing
      .filter((name) => name === (blockIn(record?.payload) ?? name))
      .map((name) => {
        const steps = blocks[name] ?? [];
        // `stride` is the amount by which each run of the race advances its steps' iteration
        // numbers. If it is 1, the race holds no loop, so a step has its race's iteration number.
        const sent = messagesIn(steps, this.#script.role).filter(
          (label) => node.stride === 1 && this.#view.iterations(label, this.#device) > iteration,
        );
        return remainingAfter({ ...this.#script, steps }, sent, undefined, this.#isAction);
      });
    // A message in a losing block counts too. Each earlier run of the race has used at most
    // `stride` iterations.
    const hasWritten = allNodes<ScriptNode>([node])
      .filter(isEventWrite)
      .some(({ label }) => this.#view.iterations(label, this.#device) > iteration * node.stride);
    return followedBy(next, perhaps(both(left)), record !== undefined && hasWritten);
  }

  /**
   * Follows parallel blocks separately, because an event in one block says nothing about the steps
   * of another.
   */
  #fork({ blocks }: NodeOf<"Fork">, path: Path): readonly Path[] {
    let joined: readonly Path[] = [{ ...path, ...NO_WORK }];
    for (const block of Object.values(blocks))
      joined = this.#distinct(
        joined.flatMap((others) =>
          this.body(block, [{ ...path, ...NO_WORK, counts: others.counts }]).map((end) => ({
            turns: path.turns,
            latest: path.latest,
            counts: end.counts,
            left: both([others.left, end.left]),
            hasWritten: others.hasWritten || end.hasWritten,
            exit: others.exit ?? end.exit,
          })),
        ),
      );
    return joined.map(({ counts, exit, left, hasWritten }) =>
      followedBy({ ...path, counts, exit }, left, hasWritten),
    );
  }

  /**
   * Follows a call, by tracing the role through each nested session that the ledger has for this
   * iteration. A call with `onAbort` is optional. If the call has no session yet, all of the role's
   * work in it may remain, unless nobody waits for the call any more.
   */
  #call(node: CallingNode, path: Path): Path {
    const { label, script, onAbort } = node;
    const callees = this.#view.callees(label);
    // The nested sessions cannot be listed, so assume that a required call may have messages left.
    if (callees === undefined)
      return onAbort === undefined ? followedBy(path, perhaps(SENDING)) : path;
    const iteration = iterationAt(node, path);
    const sessions = (callees.get(iteration) ?? []).filter(({ env }) =>
      membersOf(env.session.participants, script.role).includes(this.#device),
    );
    const parts = sessions.map((callee) => this.#traceInCallee(callee, script, this.#device));
    const known = callees.has(iteration) ? iteration + 1 : iteration;
    const next = followedBy(
      advancePast(node, path, known),
      NOTHING,
      parts.some(({ hasWritten }) => hasWritten),
    );
    if (onAbort !== undefined && this.#workFilter === "needed") return next;
    const isOver = this.#view.over.has(label);
    const mayFail = (onAbort ?? node.each) !== undefined;
    const stillOpen = parts.filter(({ hasAborted }) => !(mayFail && hasAborted));
    const left = both(stillOpen.map((part) => part.left));
    // A call with `each` opens one session per member. Until a quorum of those has no message left,
    // any member may still have to send.
    if (node.atLeast !== undefined && node.onTimeout === undefined && !isOver) {
      const complete = stillOpen.filter(({ callee }) => !this.#hasMessageLeft(callee));
      if (complete.length < this.#quorumAt(node, path)) return followedBy(next, perhaps(SENDING));
    }
    if (parts.length > 0) return followedBy(next, mayFail ? perhaps(left) : left);
    return isOver
      ? next
      : followedBy(next, perhaps(remainingAfter(script, [], undefined, this.#isAction)));
  }

  /**
   * Traces a role in a nested session. If the trace fails, it assumes that the role may still send.
   * A family member's work is never certain. An abort record counts as a written event, since it
   * too shows that the role has reached the call.
   */
  #traceInCallee(
    callee: LedgerView,
    script: Script,
    device: string,
  ): TraceResult & { readonly callee: LedgerView; readonly hasAborted: boolean } {
    const { left = perhaps(SENDING), hasWritten = false } =
      trace(callee, script, device, this.#workFilter) ?? {};
    const hasAborted = callee.records.endOf(script.role, device).abort !== undefined;
    const isNeeded = callee.env.session.participants[script.role] === device;
    return {
      callee,
      hasAborted,
      left: isNeeded ? left : perhaps(left),
      hasWritten: hasWritten || hasAborted,
    };
  }

  #hasMessageLeft(callee: LedgerView): boolean {
    const { scripts, session } = callee.env;
    return Object.values(scripts).some((script) =>
      membersOf(session.participants, script.role).some(
        (device) => this.#traceInCallee(callee, script, device).left.maySend,
      ),
    );
  }
}

/**
 * Returns the number of events that a write produces. A `send` to a family has one for each member,
 * except the sender, unless `toOnly` selects a single receiver.
 */
function eventCount({ toEach, toOnly, addressed }: EventWrite, { participants }: Session): number {
  if (toEach === undefined || toOnly !== undefined) return 1;
  return membersOf(participants, toEach).length - (addressed ? 1 : 0);
}

/**
 * Appends remaining work to one path through a role's script. A written event shows that all
 * earlier steps are done, so it discards the work before it.
 */
function followedBy(path: Path, left: Remaining, hasWritten = false): Path {
  return hasWritten ? { ...path, left, hasWritten } : { ...path, left: both([path.left, left]) };
}

function iterationAt({ instruction, label }: ScriptNode, { counts }: Path): number {
  return counts[`${instruction} ${label}`] ?? 0;
}

/**
 * Advances the path's iteration count for a node, up to the number of known iterations.
 * @param known the number of the node's iterations that the ledger shows
 */
function advancePast(node: ScriptNode, path: Path, known: number): Path {
  const next = iterationAt(node, path) + 1;
  return next > known
    ? path
    : { ...path, counts: { ...path.counts, [`${node.instruction} ${node.label}`]: next } };
}

function keyOf({ counts, left, hasWritten, exit }: Path): string {
  const steps = Object.entries(counts).map(String).sort();
  return [steps, left.mayAct, left.maySend, left.mustAct, left.mustSend, hasWritten, exit].join(
    " ",
  );
}
