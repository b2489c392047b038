/** What a role has left to do after the last message that it is known to have sent, read from its script alone. The peers' table uses this. */
import { allNodes, bodiesIn, isEventWrite } from "../../../dsl/projection/script.ts";
import type { RaceNode, Script, ScriptBody, ScriptNode } from "../../../dsl/projection/script.ts";
import { isRaceNode } from "../../../dsl/projection/race-node.ts";
import { wonStep } from "../../event/race.ts";

export interface Remaining {
  /** On some path it still sends a message, runs an action of its own, or can be vetoed. */
  readonly mayAct: boolean;
  /** On every path it still sends a message, or the session aborts. */
  readonly mustSend: boolean;
  /** On some path it still sends a message. */
  readonly maySend: boolean;
  /** On every path it still sends a message or runs an action. */
  readonly mustAct: boolean;
}

export const NOTHING: Remaining = {
  mayAct: false,
  maySend: false,
  mustAct: false,
  mustSend: false,
};
export const ACTING: Remaining = { ...NOTHING, mayAct: true, mustAct: true };
export const SENDING: Remaining = { mayAct: true, maySend: true, mustAct: true, mustSend: true };
/** Leaves the other alternatives of a choice as they are. */
export const NO_PATH: Remaining = { ...NOTHING, mustAct: true, mustSend: true };

/**
 * @param sent the `progressMarks` that the role has sent, oldest first
 * @param over the messages that do not count
 */
export function remainingAfter(
  { role, steps }: Script,
  sent: readonly string[],
  over: ReadonlySet<string> = new Set(),
): Remaining {
  const walk = new Walk(role, sent, over);
  const whole = walk.body(steps, NOTHING, new Map());
  return walk.afterLast.length === 0 ? whole : either(walk.afterLast);
}

/** What follows each `again`, by the label of its loop. */
type Loops = ReadonlyMap<string, Remaining>;

/** Summarises a script from its end to its start. */
class Walk {
  /** One summary for each place where the last message can be written. */
  readonly afterLast: Remaining[] = [];
  readonly #role: string;
  readonly #sent: readonly string[];
  readonly #over: ReadonlySet<string>;

  constructor(role: string, sent: readonly string[], over: ReadonlySet<string>) {
    this.#role = role;
    this.#over = over;
    this.#sent = sent;
  }

  body(body: ScriptBody, after: Remaining, loops: Loops): Remaining {
    return body.reduceRight((next, node) => this.#node(node, next, loops), after);
  }

  #node(node: ScriptNode, next: Remaining, loops: Loops): Remaining {
    const isOver = this.#over.has(node.label ?? "");
    switch (node.instruction) {
      case "WriteToLedger":
        if (node.label === this.#sent.at(-1)) this.afterLast.push(next);
        if (isOver) return next;
        return node.only === undefined ? SENDING : { ...next, mayAct: true, maySend: true };
      case "Abort":
      case "AwaitAbort":
        return isOver ? NOTHING : { ...SENDING, maySend: node.instruction === "Abort" };
      case "RunSubProtocol":
        return node.onAbort === undefined ? { ...next, mayAct: true, maySend: true } : next;
      case "Return":
        return NOTHING;
      case "Again":
        return loops.get(node.label) ?? NO_PATH;
      case "Branch":
        return either(Object.values(node.branches).map((body) => this.body(body, next, loops)));
      case "Loop": {
        const iteration = new Walk(this.#role, [], this.#over).body(node.steps, next, loops);
        return this.body(node.steps, next, new Map(loops).set(node.label, iteration));
      }
      case "Fork":
        if (!isRaceNode(node)) return this.#fork(Object.values(node.blocks), next, loops);
        if (raceMarks(node, this.#role).includes(this.#sent.at(-1) ?? ""))
          this.afterLast.push(next);
        if (node.first !== this.#role)
          return this.#fork(trailingBlocks(node), next, loops, perhaps);
        if (wonStep(node.label) === this.#sent.at(-1)) this.afterLast.push(next);
        return SENDING;
      default:
        return isAction(node) ? { ...next, mayAct: true, mustAct: true } : next;
    }
  }

  /** The blocks advance independently, so each is read from its own last message. */
  #fork(
    blocks: readonly ScriptBody[],
    next: Remaining,
    loops: Loops,
    weaken = (left: Remaining): Remaining => left,
  ): Remaining {
    const parts = blocks.map((block) => {
      const labels = new Set<string | undefined>(progressMarks(block, this.#role));
      const walk = new Walk(
        this.#role,
        this.#sent.filter((label) => labels.has(label)),
        this.#over,
      );
      const whole = walk.body(block, NOTHING, loops);
      return { labels, whole, rest: walk.afterLast.length === 0 ? whole : either(walk.afterLast) };
    });
    if (parts.some(({ labels }) => labels.has(this.#sent.at(-1))))
      this.afterLast.push(both([next, ...parts.map(({ rest }) => weaken(rest))]));
    return both([next, ...parts.map(({ whole }) => weaken(whole))]);
  }
}

/** What everyone computes has no side effect. */
export function isAction(node: ScriptNode): boolean {
  if (node.instruction === "WaitEpochs") return node.vetoedBy !== undefined;
  return node.instruction === "Compute" && node.given === undefined;
}

/** The labels of a role's messages. In a race, the arbiter's record stands for those that it waits for. */
export function messagesIn(
  body: ScriptBody,
  role: string,
  more: typeof raceMarks = () => [],
): readonly string[] {
  return body.flatMap((node) => {
    if (node.instruction === "WriteToLedger") return node.label;
    if (!isRaceNode(node)) return messagesIn(bodiesIn<ScriptNode>(node).flat(), role, more);
    return node.first === role
      ? wonStep(node.label)
      : [...messagesIn(trailingBlocks(node).flat(), role, more), ...more(node, role)];
  });
}

/** The labels of the messages that show how far a role has come. */
export function progressMarks(body: ScriptBody, role: string): readonly string[] {
  return messagesIn(body, role, raceMarks);
}

/** Nobody waits for these messages after the race, but each shows that the role's steps before the race are done. */
function raceMarks(node: RaceNode, role: string): readonly string[] {
  if (node.first === role || trailingBlocks(node).length > 0) return [];
  return allNodes<ScriptNode>([node])
    .filter(isEventWrite)
    .map(({ label }) => label);
}

function trailingBlocks({ blocks, trailing = [] }: RaceNode): readonly ScriptBody[] {
  return trailing.map((name) => blocks[name] ?? []);
}

export function perhaps(left: Remaining): Remaining {
  return either([left, NOTHING]);
}

export function either(paths: readonly Remaining[]): Remaining {
  return {
    mayAct: paths.some(({ mayAct }) => mayAct),
    maySend: paths.some(({ maySend }) => maySend),
    mustAct: paths.every(({ mustAct }) => mustAct),
    mustSend: paths.every(({ mustSend }) => mustSend),
  };
}

export function both(parts: readonly Remaining[]): Remaining {
  return {
    mayAct: parts.some(({ mayAct }) => mayAct),
    maySend: parts.some(({ maySend }) => maySend),
    mustAct: parts.some(({ mustAct }) => mustAct),
    mustSend: parts.some(({ mustSend }) => mustSend),
  };
}
