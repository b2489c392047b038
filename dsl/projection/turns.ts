/**
 * The turns of a recursion as it is written. A role's own loops can have another shape: one that is told
 * late that a recursion was left has its first turn before its loop. So turns are told by the steps that
 * the role takes: one begins where a step that can be the role's first of a turn comes after one that can
 * be its last.
 */
import { sameCode } from "../model/code.ts";
import { allSteps } from "../model/global.ts";
import type { AmountCode, GlobalStep, GlobalType, Rec, Steps } from "../model/global.ts";
import { agreedBy, knowledgeIn } from "../model/knowledge.ts";
import { allNodes } from "./script.ts";
import type { Recursion } from "./script.ts";

/** An instruction of a script, as far as it matters here. */
interface AnyNode {
  readonly instruction: string;
  readonly label?: string;
  /** Of a choice that somebody else makes. */
  readonly from?: string;
  /** Of a choice that one member of a family makes. Every role computes the selection. */
  readonly only?: unknown;
}

/** The recursions of `global` in which a role that does `body` takes a step, the outer ones first. */
export function recursionsOf<Code>(
  global: Pick<GlobalType<Code>, "roles" | "steps">,
  body: readonly AnyNode[],
): readonly Recursion<AmountCode<Code>>[] {
  return walksIn(global, body).map(({ rec, recursion }) => ({
    ...recursion,
    ...lastIn(global, rec),
  }));
}

/**
 * The recursions in which a role can take what an earlier turn made known for something of the latest, or
 * can have forgotten what the latest did: it is not told where each turn begins, or not of the last.
 */
export function blurredIn<Code>(
  global: Pick<GlobalType<Code>, "steps">,
  body: readonly AnyNode[],
): readonly Pick<Recursion, "label" | "steps">[] {
  return walksIn(global, body).flatMap(({ recursion, isLastTold }) =>
    recursion.atMost !== undefined && isLastTold ? [] : recursion,
  );
}

function walksIn<Code>({ steps }: Pick<GlobalType<Code>, "steps">, body: readonly AnyNode[]) {
  const own = allNodes(body).filter(isStep);
  const taken = new Set(own.flatMap(({ label }) => label ?? []));
  return allSteps(steps)
    .filter((step) => step.verb === "rec")
    .filter((rec, index, all) => all.findIndex((other) => isCopy(other, rec)) === index)
    .map((rec) => ({ rec, ...new TurnWalk(rec, taken).through(steps) }))
    .filter(({ recursion }) => recursion.steps.length > 0);
}

/** A recursion that several branches repeat is one recursion: its steps do not tell the copies apart. */
function isCopy<Code>(one: Rec<Code>, other: Rec<Code>): boolean {
  if (one === other) return true;
  const outline = (rec: Rec<Code>): string =>
    JSON.stringify(rec, ["verb", "label", "last", "steps", "branches", "blocks"]);
  return (
    one.label === other.label &&
    sameCode(one.atMost, other.atMost) &&
    outline(one) === outline(other)
  );
}

/** What the next turn reads, of one role and of everyone. */
function lastIn<Code>(
  global: Pick<GlobalType<Code>, "roles" | "steps">,
  { last }: Rec<Code>,
): Pick<Recursion, "last" | "agreed"> {
  if (last === undefined) return {};
  const roles = Object.keys(global.roles);
  const known = [...knowledgeIn(global).before.values()];
  const common = new Set(known.flatMap((facts) => agreedBy(roles, facts)));
  return { last, agreed: last.filter((label) => common.has(label)) };
}

const control: ReadonlySet<string> = new Set(["Loop", "Again", "Abort", "AwaitAbort", "Return"]);

/** Whether `node` performs a step, and does not only find the way or end it. */
export function isStep({ instruction, from, only }: AnyNode): boolean {
  const isOffer = instruction === "Branch" && from !== undefined && only === undefined;
  return !isOffer && !control.has(instruction);
}

/**
 * What has happened to the recursion since the role's last step: nothing, one turn has ended, or it was
 * entered.
 */
type Since = "same" | "next" | "entered";

/** The steps that the role may have taken last, each with what has happened since: `"next Ask"`. */
type Before = ReadonlySet<string>;

const nowhere: Before = new Set();

/** All ways of one role through the steps, as one recursion sees them. */
class TurnWalk<Code> {
  readonly #rec: Rec<Code>;
  readonly #taken: ReadonlySet<string>;
  readonly #inside = new Set<string>();
  readonly #outside = new Set<string>();
  readonly #begins = new Set<string>();
  readonly #ends = new Set<string>();
  /** By two steps that can follow each other, what happens between them. */
  readonly #between = new Map<string, Since>();
  /** What comes back to each recursion around. */
  readonly #back = new Map<string, Set<string>>();
  #isTold = true;
  #isLastTold = true;

  constructor(rec: Rec<Code>, taken: ReadonlySet<string>) {
    this.#rec = rec;
    this.#taken = taken;
  }

  through(steps: Steps<Code>): {
    readonly recursion: Recursion<AmountCode<Code>>;
    /** Whether the role takes a step in the last turn, too. */
    readonly isLastTold: boolean;
  } {
    this.#sequence(steps, new Set(["same "]), false);
    const { label, atMost } = this.#rec;
    // A step that can be taken inside and outside does not tell where the role is.
    const isTold = this.#isTold && ![...this.#inside].some((step) => this.#outside.has(step));
    const recursion = {
      label,
      ...(isTold && { atMost }),
      steps: [...this.#inside],
      begins: [...this.#begins],
      ends: [...this.#ends],
    };
    return { recursion, isLastTold: this.#isLastTold };
  }

  #sequence(steps: Steps<Code>, before: Before, isInside: boolean): Before {
    return steps.reduce((now, step) => this.#after(step, now, isInside), before);
  }

  #after(step: GlobalStep<Code>, before: Before, isInside: boolean): Before {
    switch (step.verb) {
      case "choice": {
        const isOwn = this.#taken.has(step.label);
        const decided = this.#take(step.label, before, isInside);
        const ends = step.branches.map(({ label, steps }) => {
          // Whoever decides knows the branch, though its first step may be another's.
          const start = isOwn ? this.#pass(label, decided, isInside) : decided;
          return this.#sequence(steps, start, isInside);
        });
        return new Set(ends.flatMap((end) => [...end]));
      }
      case "rec":
        return isCopy(step, this.#rec)
          ? this.#leave(this.#repeat(step, since(before, "entered"), true))
          : this.#repeat(step, before, isInside);
      case "again":
        this.#goBack(step.label, before, isInside);
        return nowhere;
      case "parallel": {
        const forked = this.#take(step.label, before, isInside);
        const isForked = this.#taken.has(step.label);
        // A role of one block goes through that one; one of several comes out of all together.
        const within = (now: Before, { steps }: (typeof step.blocks)[number]): Before => {
          const end = this.#sequence(steps, now, isInside);
          return isForked ? now : end;
        };
        return step.blocks.reduce(within, forked);
      }
      case "abort":
        return nowhere;
      default:
        return this.#take(step.label, before, isInside);
    }
  }

  #repeat({ label, steps }: Rec<Code>, before: Before, isInside: boolean): Before {
    for (let start = before; ;) {
      const back = new Set(start);
      this.#back.set(label, back);
      const end = this.#sequence(steps, start, isInside);
      if (back.size === start.size) return end;
      start = back;
    }
  }

  #leave(end: Before): Before {
    if ([...end].some((each) => each.startsWith("next "))) this.#isLastTold = false;
    return end;
  }

  #goBack(label: string, before: Before, isInside: boolean): void {
    const isTurn = isInside && label === this.#rec.label;
    // A turn without any step of the role: it cannot count it.
    if (isTurn && [...before].some((each) => !each.startsWith("same "))) this.#isTold = false;
    const back = this.#back.get(label);
    for (const each of isTurn ? since(before, "next") : before) back?.add(each);
  }

  #take(label: string, before: Before, isInside: boolean): Before {
    return this.#taken.has(label) ? this.#pass(label, before, isInside) : before;
  }

  #pass(label: string, before: Before, isInside: boolean): Before {
    if (before.size === 0) return before;
    (isInside ? this.#inside : this.#outside).add(label);
    if (isInside) for (const each of before) this.#follow(each, label);
    return new Set([`same ${label}`]);
  }

  #follow(before: string, label: string): void {
    const [how, last] = parted(before);
    const pair = `${last}\n${label}`;
    if ((this.#between.get(pair) ?? how) !== how) this.#isTold = false;
    this.#between.set(pair, how);
    if (how !== "next" || !this.#inside.has(last)) return;
    this.#ends.add(last);
    this.#begins.add(label);
  }
}

function since(before: Before, how: Since): Before {
  return new Set([...before].map((each) => `${how} ${parted(each)[1]}`));
}

function parted(before: string): readonly [how: Since, last: string] {
  const at = before.indexOf(" ");
  const how = before.slice(0, at);
  return [how === "next" || how === "entered" ? how : "same", before.slice(at + 1)];
}
