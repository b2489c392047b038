/** Which event of a session follows which, and the order that comes of it. */
import type { SignedEvent } from "../event/envelope.ts";

interface Node {
  /** Nothing where the event is only known as a parent of others. */
  event: SignedEvent | undefined;
  /** Length of the longest path that leads here. */
  depth: number;
  children: Node[];
  /** The author of all events that follow, directly or not; {@link SEVERAL} where there are more. */
  followers: string | undefined;
}

/** Children of an event that is not here begin at depth 0. */
const ABSENT = -1;
/** No device has such an id. */
const SEVERAL = "*";

/** Events can arrive before their parents, and be taken back before their children. */
export class CausalGraph {
  readonly #nodes = new Map<string, Node>();
  readonly #heads = new SortedSet();
  /** Those whose depth is to be found anew, and with it that of what follows them. */
  readonly #stale = new Set<Node>();
  readonly #floors: ReadonlyMap<string, number> | undefined;

  /** @param floors the depths that events had before their ancestors were archived */
  constructor(floors?: ReadonlyMap<string, number>) {
    this.#floors = floors;
  }

  depthOf(hash: string): number {
    if (this.#stale.size > 0) this.#settle();
    return this.#nodes.get(hash)?.depth ?? 0;
  }

  add(event: SignedEvent): void {
    const node = this.#nodeOf(event.hash);
    node.event = event;
    for (const hash of event.parents) {
      const parent = this.#nodeOf(hash);
      // Most have one child, and a list that is pushed into makes space for 17.
      if (parent.children.length === 0) parent.children = [node];
      else parent.children.push(node);
      this.#heads.delete(hash);
    }
    node.depth = this.#depthBelow(event);
    if (node.children.length > 0) this.#stale.add(node);
    else this.#heads.add(event.hash);
    this.#tellParents(event, true);
  }

  remove(event: SignedEvent): void {
    const node = this.#nodeOf(event.hash);
    this.#heads.delete(event.hash);
    for (const hash of event.parents) this.#unlink(hash, node);
    node.event = undefined;
    node.depth = ABSENT;
    this.#stale.delete(node);
    for (const child of node.children) this.#stale.add(child);
    if (node.children.length === 0) this.#nodes.delete(event.hash);
    this.#tellParents(event, false);
  }

  /** Hex hashes of the events that no event names as a parent, ascending. */
  heads(): readonly string[] {
    return this.#heads.values();
  }

  /** Whether an event of another author follows, directly or not. */
  isFollowed({ hash, author }: SignedEvent): boolean {
    const followers = this.#nodes.get(hash)?.followers;
    return followers !== undefined && followers !== author;
  }

  /** Causal order, then hash: a linear extension of "was seen by", the same on every replica. */
  ordered(events: readonly SignedEvent[]): readonly SignedEvent[] {
    if (events.length < 2) return [...events];
    if (this.#stale.size > 0) this.#settle();
    return events
      .map((event) => ({ event, depth: this.#nodes.get(event.hash)?.depth ?? 0 }))
      .sort((a, b) => a.depth - b.depth || byHash(a.event, b.event))
      .map(({ event }) => event);
  }

  #nodeOf(hash: string): Node {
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
   * Who follows an event follows its parents too. Each node changes twice at most, so this ends soon.
   *
   * @param isHere whether the event has come, so that there may be more followers, or gone
   */
  #tellParents(event: SignedEvent, isHere: boolean): void {
    const open = [event];
    for (let next = open.pop(); next !== undefined; next = open.pop()) {
      const more = together(next.author, this.#nodes.get(next.hash)?.followers);
      for (const hash of next.parents) {
        const parent = this.#nodes.get(hash);
        if (parent === undefined) continue;
        const followers = isHere ? together(parent.followers, more) : followersOf(parent);
        if (followers === parent.followers) continue;
        parent.followers = followers;
        if (parent.event !== undefined) open.push(parent.event);
      }
    }
  }

  #depthBelow({ parents, hash: own }: SignedEvent): number {
    let depth = this.#floors?.get(own) ?? 0;
    for (const hash of parents) {
      depth = Math.max(depth, 1 + (this.#nodes.get(hash)?.depth ?? ABSENT));
    }
    return depth;
  }

  /** Parents first (Kahn 1962), but only among the stale ones and what follows them. */
  #settle(): void {
    const open = [...this.#stale];
    this.#stale.clear();
    const before = new Map(open.map((node) => [node, 0]));
    for (let node = open.pop(); node !== undefined; node = open.pop()) {
      for (const child of node.children) {
        const count = before.get(child);
        if (count === undefined) open.push(child);
        before.set(child, (count ?? 0) + 1);
      }
    }
    const ready = [...before].flatMap(([node, count]) => (count === 0 ? [node] : []));
    for (let node = ready.pop(); node !== undefined; node = ready.pop()) {
      if (node.event !== undefined) node.depth = this.#depthBelow(node.event);
      for (const child of node.children) {
        const left = (before.get(child) ?? 0) - 1;
        before.set(child, left);
        if (left === 0) ready.push(child);
      }
    }
  }
}

function followersOf({ children }: Node): string | undefined {
  return children.reduce<string | undefined>(
    (all, { event, followers }) => together(all, together(event?.author, followers)),
    undefined,
  );
}

function together(one: string | undefined, other: string | undefined): string | undefined {
  if (one === undefined || other === undefined) return one ?? other;
  return one === other ? one : SEVERAL;
}

function byHash(a: SignedEvent, b: SignedEvent): number {
  return a.hash < b.hash ? -1 : Number(a.hash > b.hash);
}

/** A set of texts that is kept in ascending order: a change costs a search, and no sorting. */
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

  /** Ascending. */
  values(): readonly string[] {
    return [...this.#values];
  }

  /** Where the value is, or belongs. */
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
