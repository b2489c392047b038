/**
 * Summarises an event's causal past like a vector clock: the last event of each author. That
 * suffices because each author's events form a chain, numbered by their nonces. An author forks if
 * it writes two events after the same one. For a past that has both, only the fact of the fork is
 * kept. A slot is one iteration of one step, which an author may fill once.
 */

/** A chain of one author's consecutive events. A fork starts another chain. */
interface Chain {
  /**
   * The event from which this chain branches, or `undefined` if it begins with the author's first
   * event.
   */
  readonly before: ChainPosition | undefined;
  /** The nonce (author's sequence number) of the chain's last event. */
  last: number;
  /**
   * The slots (iterations of steps) that this chain's valid events fill, with each event's nonce
   * and hash.
   */
  readonly slots: Map<string, { readonly nonce: number; readonly hash: string }>;
}

/**
 * The position of one event in its author's event chains, of which there are several if the author
 * has forked.
 */
export interface ChainPosition {
  /** The author's chain of events that holds this one. An author that has forked has several. */
  readonly line: Chain;
  readonly nonce: number;
}

/**
 * The summary of one author's events in an event's causal past, like an entry of a vector clock.
 */
export interface AuthorEntry {
  /**
   * The author's last event, which follows all of its earlier ones. `undefined` if it has none, or
   * has forked.
   */
  readonly point: ChainPosition | undefined;
  /** Whether the causal past has two events of the author, neither of which follows the other. */
  readonly forked: boolean;
  /** Whether the causal past has an event of the author that breaks a protocol rule. */
  readonly faulty: boolean;
}

/** A causal past, summarised per author. */
export type Seen = ReadonlyMap<string, AuthorEntry>;

export const unseen: AuthorEntry = Object.freeze({
  point: undefined,
  forked: false,
  faulty: false,
});

/**
 * Allocates the position of the event that follows `before`. It extends the same chain in place, or
 * starts a new one if another event already follows `before`.
 */
export function nextPosition(before: ChainPosition | undefined): ChainPosition {
  const nonce = before === undefined ? 0 : before.nonce + 1;
  if (before !== undefined && before.line.last === before.nonce) {
    before.line.last = nonce;
    return { line: before.line, nonce };
  }
  return { line: { before, last: nonce, slots: new Map() }, nonce };
}

/** Merges several causal pasts into their union. */
export function mergeSeen(all: readonly (Seen | undefined)[]): Map<string, AuthorEntry> {
  const joined = new Map<string, AuthorEntry>();
  for (const seen of all) {
    seen?.forEach((entry, author) => {
      const other = joined.get(author);
      joined.set(author, other === undefined ? entry : mergeEntries(other, entry));
    });
  }
  return joined;
}

function mergeEntries(a: AuthorEntry, b: AuthorEntry): AuthorEntry {
  if (a === b) return a;
  const point = later(a.point, b.point);
  const forked = a.forked || b.forked || point === "apart";
  return {
    point: point === "apart" || forked ? undefined : point,
    forked,
    faulty: a.faulty || b.faulty,
  };
}

/**
 * Returns the later of two positions in an author's chain of events, or `"apart"` if neither
 * follows the other, which shows a fork.
 */
function later(
  a: ChainPosition | undefined,
  b: ChainPosition | undefined,
): ChainPosition | undefined | "apart" {
  if (a === undefined || b === undefined) return a ?? b;
  if (isAtOrBefore(a, b)) return b;
  return isAtOrBefore(b, a) ? a : "apart";
}

/** Whether `second` is the same event as `first`, or follows it. */
function isAtOrBefore(first: ChainPosition, second: ChainPosition): boolean {
  for (let at: ChainPosition | undefined = second; at !== undefined; at = at.line.before) {
    if (at.line === first.line) return first.nonce <= at.nonce;
  }
  return false;
}

/**
 * Returns the hash of the event with which the author filled a slot (one iteration of one step), at
 * or before `point` in its chain.
 */
export function inSlot(point: ChainPosition | undefined, slot: string): string | undefined {
  for (let at = point; at !== undefined; at = at.line.before) {
    const filled = at.line.slots.get(slot);
    if (filled !== undefined && filled.nonce <= at.nonce) return filled.hash;
  }
  return undefined;
}

export function slotKey(step: string, iteration: number): string {
  return `${step} ${iteration}`;
}
