/** The graph of parent links between one session's events, and the causal order that it defines. */
import type { SignedEvent } from "../event/envelope.ts";

interface Node {
  /** The event, or `undefined` if it is known only as a parent of others. */
  event: SignedEvent | undefined;
  /** The length of the longest path from a root to this event. */
  depth: number;
  children: Node[];
  /**
   * The author of all of this event's descendants, or {@link SEVERAL} if they have more than one.
   */
  followers: string | undefined;
}

/** The depth of a missing event, so that its children begin at depth 0. */
const ABSENT = -1;
/** Stands for several authors. No device can have this id. */
const SEVERAL = "*";

/**
 * A session's causal graph. Events can arrive before their parents, and be retracted before their
 * children.
 */
export class CausalGraph {
  readonly #nodes = new Map<string, Node>();
  readonly #heads = new SortedSet();
  /** The nodes whose depth must be recomputed, along with that of their descendants. */
  readonly #stale = new Set<Node>();
  readonly #minimumDepths: ReadonlyMap<string, number> | undefined;

  /** @param floors the depths that events had before their ancestors were archived */
  constructor(floors?: ReadonlyMap<string, number>) {
    this.#minimumDepths = floors;
  }

  depthOf(hash: string): number {
    if (this.#stale.size > 0) this.#recomputeDepths();
    return this.#nodes.get(hash)?.depth ?? 0;
  }

  add(event: SignedEvent): void {
    const node = this.#getOrAddNode(event.hash);
    node.event = event;
    for (const hash of event.parents) {
      const parent = this.#getOrAddNode(hash);
      // Most events have one child, and pushing into an empty array would allocate space for 17.
      if (parent.children.length === 0) parent.children = [node];
      else parent.children.push(node);
      this.#heads.delete(hash);
    }
    node.depth = this.#depthFromParents(event);
    if (node.children.length > 0) this.#stale.add(node);
    else this.#heads.add(event.hash);
    this.#updateFollowers(event, true);
  }

  remove(event: SignedEvent): void {
    const node = this.#getOrAddNode(event.hash);
    this.#heads.delete(event.hash);
    for (const hash of event.parents) this.#unlink(hash, node);
    node.event = undefined;
    node.depth = ABSENT;
    this.#stale.delete(node);
    for (const child of node.children) this.#stale.add(child);
    if (node.children.length === 0) this.#nodes.delete(event.hash);
    this.#updateFollowers(event, false);
  }

  /** Hex hashes of the events that no event names as a parent, ascending. */
  heads(): readonly string[] {
    return this.#heads.values();
  }

  /** Whether the event has a descendant by another author. */
  isFollowed({ hash, author }: SignedEvent): boolean {
    const followers = this.#nodes.get(hash)?.followers;
    return followers !== undefined && followers !== author;
  }

  /**
   * Sorts events by depth, then by hash. This extends the causal order, and is the same on every
   * replica.
   */
  ordered(events: readonly SignedEvent[]): readonly SignedEvent[] {
    if (events.length < 2) return [...events];
    if (this.#stale.size > 0) this.#recomputeDepths();
    return events
      .map((event) => ({ event, depth: this.#nodes.get(event.hash)?.depth ?? 0 }))
      .sort((a, b) => a.depth - b.depth || byHash(a.event, b.event))
      .map(({ event }) => event);
  }

  #getOrAddNode(hash: string): Node {
    const found = this.#nodes.get(hash);
    if (found !== undefined) return found;
    const node: Node = { event: undefined, depth: ABSENT, children: [], followers: undefined };
    this.#nodes.set(hash, node);
    return node;
  }

  #unlink(hash: string, child: Node): void {
    const parent = this.#nodes.get(hash);
    if (parent === undefined) return;
    parent.children.splice(parent.children.indexOf(child), 1);
    if (parent.children.length > 0) return;
    if (parent.event === undefined) this.#nodes.delete(hash);
    else this.#heads.add(hash);
  }

  /**
   * Propagates a change of descendant authors to an event's ancestors. Each node changes at most
   * twice, which bounds the work.
   * @param isAdded whether the event was added or removed
   */
  #updateFollowers(event: SignedEvent, isAdded: boolean): void {
    const toVisit = [event];
    for (let next = toVisit.pop(); next !== undefined; next = toVisit.pop()) {
      const descendantAuthors = mergeAuthors(next.author, this.#nodes.get(next.hash)?.followers);
      for (const hash of next.parents) {
        const parent = this.#nodes.get(hash);
        if (parent === undefined) continue;
        const followers = isAdded
          ? mergeAuthors(parent.followers, descendantAuthors)
          : followersOf(parent);
        if (followers === parent.followers) continue;
        parent.followers = followers;
        if (parent.event !== undefined) toVisit.push(parent.event);
      }
    }
  }

  #depthFromParents({ parents, hash: own }: SignedEvent): number {
    let depth = this.#minimumDepths?.get(own) ?? 0;
    for (const hash of parents) {
      depth = Math.max(depth, 1 + (this.#nodes.get(hash)?.depth ?? ABSENT));
    }
    return depth;
  }

  /**
   * Recomputes the depths of the stale nodes and their descendants in topological order (Kahn,
   * 1962).
   */
  #recomputeDepths(): void {
    const toVisit = [...this.#stale];
    this.#stale.clear();
    const unvisitedParents = new Map(toVisit.map((node) => [node, 0]));
    for (let node = toVisit.pop(); node !== undefined; node = toVisit.pop()) {
      for (const child of node.children) {
        const count = unvisitedParents.get(child);
        if (count === undefined) toVisit.push(child);
        unvisitedParents.set(child, (count ?? 0) + 1);
      }
    }
    const ready = [...unvisitedParents].flatMap(([node, count]) => (count === 0 ? [node] : []));
    for (let node = ready.pop(); node !== undefined; node = ready.pop()) {
      if (node.event !== undefined) node.depth = this.#depthFromParents(node.event);
      for (const child of node.children) {
        const left = (unvisitedParents.get(child) ?? 0) - 1;
        unvisitedParents.set(child, left);
        if (left === 0) ready.push(child);
      }
    }
  }
}

function followersOf({ children }: Node): string | undefined {
  return children.reduce<string | undefined>(
    (all, { event, followers }) => mergeAuthors(all, mergeAuthors(event?.author, followers)),
    undefined,
  );
}

function mergeAuthors(one: string | undefined, other: string | undefined): string | undefined {
  if (one === undefined || other === undefined) return one ?? other;
  return one === other ? one : SEVERAL;
}

function byHash(a: SignedEvent, b: SignedEvent): number {
  return a.hash < b.hash ? -1 : Number(a.hash > b.hash);
}

/**
 * A set of strings kept in ascending order by binary insertion, so that reading it needs no sort.
 */
class SortedSet {
  readonly #values: string[] = [];

  add(value: string): void {
    const at = this.#indexOf(value);
    if (this.#values[at] !== value) this.#values.splice(at, 0, value);
  }

  delete(value: string): void {
    const at = this.#indexOf(value);
    if (this.#values[at] === value) this.#values.splice(at, 1);
  }

  /** Returns the values in ascending order. */
  values(): readonly string[] {
    return [...this.#values];
  }

  /** Returns the index at which the value is, or would be inserted. */
  #indexOf(value: string): number {
    let low = 0;
    let high = this.#values.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#values[middle] ?? "") < value) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
