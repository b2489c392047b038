/**
 * A set of hashes that two replicas can compare part by part: a Merkle tree whose shape depends
 * only on the set (Merkle 1987; partitioned by key prefix, compare Auvolat and Taiani, "Merkle
 * Search Trees", 2019). Two sets with one digest would be a SHA-256 collision. An additive set hash
 * would need thousands of bits to be as strong (Bellare and Micciancio 1997, Wagner 2002).
 */

import { labelled } from "../crypto/hash.ts";
import type { SortedTable } from "./archive/table.ts";

/**
 * A leaf of the Merkle tree: the hashes with one prefix, if they are few enough to be digested
 * together.
 */
interface Leaf {
  readonly kind: "leaf";
  readonly members: string[];
}

/**
 * The hashes with one prefix, if they are too many for a leaf, partitioned by their next hex digit.
 */
interface Branch {
  readonly kind: "branch";
  readonly children: Map<string, Subtree>;
  size: number;
}

type Subtree = Leaf | Branch;

const MAX_LEAF = 16;
export const DIGITS: readonly string[] = "0123456789abcdef".split("");

/**
 * Digests are cached for prefixes up to this length. Once there are more than `MAX_CACHED`, those
 * of prefixes longer than 3 are dropped.
 */
const CACHED_DEPTH = 6;
const MAX_CACHED = 1 << 15;

export class HashTree {
  #root: Subtree = leafOf([]);
  readonly #tables: readonly SortedTable[];
  /** @internal Cached digests, by prefix. */
  readonly digests = new Map<string, Uint8Array>();

  /**
   * Creates the set of `hashes` and of the keys of `tables`.
   * @param hashes hex, all of one length
   * @param tables sorted tables whose keys also belong to the set, without being copied. Call
   * `delete` when a hash moves into a table, and `add` when it moves out
   */
  constructor(hashes: Iterable<string> = [], tables: readonly SortedTable[] = []) {
    this.#tables = tables;
    for (const hash of hashes) this.add(hash);
  }

  /** Returns the number of hashes with this hex prefix. */
  size(prefix = ""): number {
    const tree = this.#subtreeAt(prefix);
    const own = tree?.kind === "branch" ? tree.size : this.#hashesInTree(prefix).length;
    return this.#tables.reduce((sum, table) => sum + table.count(prefix), own);
  }

  has(hash: string): boolean {
    return this.size(hash) > 0;
  }

  add(hash: string): void {
    this.#root = insertHash(this.#root, hash, 0) ?? this.#root;
    this.#invalidate(hash);
  }

  delete(hash: string): void {
    if (this.#isInTree(hash)) this.#root = removeHash(this.#root, hash, 0);
    this.#invalidate(hash);
  }

  /**
   * Returns the digest of the hashes with this hex prefix. Only the parts that have changed are
   * hashed again.
   */
  digest(prefix = ""): Uint8Array {
    const digest = this.#digestAt(prefix);
    if (this.digests.size > MAX_CACHED)
      for (const key of this.digests.keys()) if (key.length > 3) this.digests.delete(key);
    return digest.length === 0 ? leafDigest([]) : Uint8Array.from(digest);
  }

  /** Returns the hashes with this hex prefix. */
  below(prefix: string): readonly string[] {
    return [...this.#hashesInTree(prefix), ...this.#tables.flatMap((table) => table.keys(prefix))];
  }

  #isInTree(hash: string): boolean {
    const tree = this.#subtreeAt(hash);
    return tree?.kind === "leaf" && tree.members.includes(hash);
  }

  #hashesInTree(prefix: string): readonly string[] {
    const tree = this.#subtreeAt(prefix);
    return tree === undefined ? [] : membersOf(tree).filter((hash) => hash.startsWith(prefix));
  }

  /** Computes and caches the digest for a prefix. It is empty if no hash has that prefix. */
  #digestAt(prefix: string): Uint8Array {
    const cached = this.digests.get(prefix);
    if (cached !== undefined) return cached;
    const size = this.size(prefix);
    if (size === 0) return new Uint8Array();
    const digest =
      size <= MAX_LEAF
        ? leafDigest(this.below(prefix))
        : labelled("aura/set/branch/v1", ...DIGITS.map((digit) => this.#digestAt(prefix + digit)));
    if (prefix.length <= CACHED_DEPTH) this.digests.set(prefix, digest);
    return digest;
  }

  #invalidate(hash: string): void {
    for (let length = 0; length <= CACHED_DEPTH && this.digests.size > 0; length += 1)
      this.digests.delete(hash.slice(0, length));
  }

  /** Returns the smallest subtree that contains all hashes with this prefix. */
  #subtreeAt(prefix: string): Subtree | undefined {
    let tree: Subtree | undefined = this.#root;
    for (let depth = 0; depth < prefix.length && tree?.kind === "branch"; depth += 1) {
      tree = tree.children.get(prefix.charAt(depth));
    }
    return tree;
  }
}

function leafOf(members: readonly string[]): Leaf {
  return { kind: "leaf", members: [...members] };
}

/**
 * Inserts a hash and returns the resulting subtree, or `undefined` if the hash was already present.
 */
function insertHash(tree: Subtree, hash: string, depth: number): Subtree | undefined {
  if (tree.kind === "branch") {
    const digit = hash.charAt(depth);
    const child = tree.children.get(digit);
    const grown = insertHash(child ?? leafOf([]), hash, depth + 1);
    if (grown === undefined) return undefined;
    tree.size += 1;
    if (grown !== child) tree.children.set(digit, grown);
    return tree;
  }
  if (tree.members.includes(hash)) return undefined;
  tree.members.push(hash);
  if (tree.members.length <= MAX_LEAF) return tree;
  const branch: Branch = { kind: "branch", children: new Map(), size: 0 };
  for (const member of tree.members) insertHash(branch, member, depth);
  return branch;
}

function removeHash(tree: Subtree, hash: string, depth: number): Subtree {
  if (tree.kind === "leaf") {
    tree.members.splice(tree.members.indexOf(hash), 1);
    return tree;
  }
  const digit = hash.charAt(depth);
  const child = tree.children.get(digit);
  if (child !== undefined) tree.children.set(digit, removeHash(child, hash, depth + 1));
  tree.size -= 1;
  return tree.size > MAX_LEAF ? tree : leafOf(membersOf(tree));
}

function membersOf(tree: Subtree): readonly string[] {
  return tree.kind === "leaf" ? tree.members : [...tree.children.values()].flatMap(membersOf);
}

function leafDigest(members: readonly string[]): Uint8Array {
  return labelled("aura/set/leaf/v1", members.toSorted().join(" "));
}
