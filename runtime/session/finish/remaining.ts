/** What a role has left to do after the last message that it is known to have sent. */
import { bodiesIn } from "../../../dsl/projection/script.ts";
import type { Script, ScriptBody, ScriptNode } from "../../../dsl/projection/script.ts";

export interface Remaining {
  /** On some path it still sends a message, runs an action of its own, or can be vetoed. */
  readonly mayAct: boolean;
  /** On every path it still sends a message, or the session aborts. */
  readonly mustSend: boolean;
}

const NOTHING: Remaining = { mayAct: false, mustSend: false };
/** Leaves the other alternatives of a choice as they are. */
const NO_PATH: Remaining = { mayAct: false, mustSend: true };

/** @param sent the labels of the role's messages, oldest first */
export function remainingAfter({ steps }: Script, sent: readonly string[]): Remaining {
  const walk = new Walk(sent);
  const whole = walk.body(steps, NOTHING, new Map());
  return walk.afterLast.length === 0 ? whole : either(walk.afterLast);
}

/** What follows each `again`, by the label of its loop. */
type Loops = ReadonlyMap<string, Remaining>;

/** Summarises a script from its end to its start. */
class Walk {
  /** One summary for each place where the last message can be written. */
  readonly afterLast: Remaining[] = [];
  readonly #sent: readonly string[];

  constructor(sent: readonly string[]) {
    this.#sent = sent;
  }

  body(body: ScriptBody, after: Remaining, loops: Loops): Remaining {
    return body.reduceRight((next, node) => this.#node(node, next, loops), after);
  }

  #node(node: ScriptNode, next: Remaining, loops: Loops): Remaining {
    switch (node.instruction) {
      case "WriteToLedger":
        if (node.label === this.#sent.at(-1)) this.afterLast.push(next);
        return { mayAct: true, mustSend: next.mustSend || node.only === undefined };
      case "Abort":
      case "AwaitAbort":
        return { mayAct: true, mustSend: true };
      case "Return":
        return NOTHING;
      case "Again":
        return loops.get(node.label) ?? NO_PATH;
      case "Branch":
        return either(Object.values(node.branches).map((body) => this.body(body, next, loops)));
      case "Loop": {
        const iteration = new Walk([]).body(node.steps, next, loops);
        return this.body(node.steps, next, new Map(loops).set(node.label, iteration));
      }
      case "Fork":
        return this.#fork(Object.values(node.blocks), next, loops);
      default:
        return { ...next, mayAct: next.mayAct || isAction(node) };
    }
  }

  /** The blocks advance independently, so each is read from its own last message. */
  #fork(blocks: readonly ScriptBody[], next: Remaining, loops: Loops): Remaining {
    const parts = blocks.map((block) => {
      const labels = new Set(labelsIn(block));
      const walk = new Walk(this.#sent.filter((label) => labels.has(label)));
      const whole = walk.body(block, NOTHING, loops);
      return { labels, whole, rest: walk.afterLast.length === 0 ? whole : either(walk.afterLast) };
    });
    if (parts.some(({ labels }) => labels.has(this.#sent.at(-1))))
      this.afterLast.push(both([next, ...parts.map(({ rest }) => rest)]));
    return both([next, ...parts.map(({ whole }) => whole)]);
  }
}

/** The session can succeed without an optional call, and what everyone computes has no side effect. */
function isAction(node: ScriptNode): boolean {
  if (node.instruction === "RunSubProtocol") return node.onAbort === undefined;
  if (node.instruction === "WaitEpochs") return node.vetoedBy !== undefined;
  return node.instruction === "Compute" && node.given === undefined;
}

function labelsIn(body: ScriptBody): readonly (string | undefined)[] {
  return body.flatMap((node) =>
    node.instruction === "WriteToLedger" ? node.label : bodiesIn(node).flatMap(labelsIn),
  );
}

function either(paths: readonly Remaining[]): Remaining {
  return {
    mayAct: paths.some(({ mayAct }) => mayAct),
    mustSend: paths.every(({ mustSend }) => mustSend),
  };
}

function both(parts: readonly Remaining[]): Remaining {
  return {
    mayAct: parts.some(({ mayAct }) => mayAct),
    mustSend: parts.some(({ mustSend }) => mustSend),
  };
}
