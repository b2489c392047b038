/**
 * Merges a role's behaviours in two branches into one. The role does not know which branch was
 * taken, so it must behave the same in both until an event tells it. This is the full merge ⊔ of
 * Deniélou and Yoshida, "Dynamic multirole session types" (POPL 2011), §3.2, on lists of
 * instructions.
 *
 * `p?A` waits for A from p, `p&{ … }` is a choice that p's next message decides, `+{ … }` is the
 * role's own decision, and ε is the empty body.
 *
 *     L ⊔ L                     =  L
 *     A . L ⊔ A . M             =  A . (L ⊔ M)
 *     p&{ A | B } ⊔ p&{ B | C } =  p&{ A | B ⊔ B | C }   `p?A . L` counts as p&{ p?A . L }
 *     +{ Lᵢ } ⊔ +{ Mᵢ }         =  +{ Lᵢ ⊔ Mᵢ }           if both are the same decision
 *     p?abort ⊔ L               =  L                     if L starts with a wait
 *     p?abort ⊔ ε               =  ε                     in a parallel block that a wait follows
 *     L ⊔ M                     =  a clash               otherwise
 */
import type { SameCode } from "../model/code.ts";
import type { Clash, ConflictReason } from "./conflict.ts";
import type { ProjectedBody, ProjectedNode, ProjectedOffer } from "./local.ts";
import type { Env } from "./unfold.ts";

/** The result of a merge: the merged body, or the pair of instructions that clash. */
type Merged<Code> =
  | { readonly body: ProjectedBody<Code>; readonly clash?: never }
  | { readonly body?: never; readonly clash: Clash<Code> };

/**
 * The settings of a merge. `same` compares two pieces of the author's code. `waitsAfter` is true in
 * a parallel block if the role's next action after the bodies is a wait.
 */
type Merging = Pick<Env<unknown>, "same" | "waitsAfter">;

/**
 * Merges `a` and `b` into the behaviour of a role that does not know which of the two branches was
 * taken.
 */
export function merge<Code>(
  a: ProjectedBody<Code>,
  b: ProjectedBody<Code>,
  merging: Merging,
): Merged<Code> {
  const shared = commonPrefix(a, b, merging.same);
  const left = a.slice(shared);
  const right = b.slice(shared);
  const merged = mergeRests(left, right, merging);
  if (merged.clash !== undefined || shared === 0) return merged;
  return { body: [...a.slice(0, shared), ...merged.body] };
}

function commonPrefix<Code>(
  a: ProjectedBody<Code>,
  b: ProjectedBody<Code>,
  same: SameCode,
): number {
  const differs = a.findIndex((node, index) => {
    const other = b[index];
    return other === undefined || !sameNode(node, other, same);
  });
  return differs === -1 ? a.length : differs;
}

/** Merges a role's instructions in two branches, which have no common prefix. */
function mergeRests<Code>(
  a: ProjectedBody<Code>,
  b: ProjectedBody<Code>,
  merging: Merging,
): Merged<Code> {
  if (a.length === 0 && b.length === 0) return { body: a };
  for (const [given, other] of [
    [a, b],
    [b, a],
  ] as const) {
    if (!onlyAwaitsAbort(given)) continue;
    return waitsNext(other, merging)
      ? { body: other }
      : { clash: { reason: "abort", nodes: [a[0], b[0]] } };
  }
  const decided = mergeDecisions(a, b, merging);
  if (decided !== undefined) return decided;
  const left = asExternalChoice(a);
  const right = asExternalChoice(b);
  if (left === undefined || right === undefined || left.from !== right.from) {
    return { clash: clashOf(a[0], b[0]) };
  }
  return mergeExternalChoices(left, right, merging);
}

/**
 * Merges two bodies that start with the same internal choice, branch by branch. Returns `undefined`
 * if they do not.
 */
function mergeDecisions<Code>(
  [left, ...afterLeft]: ProjectedBody<Code>,
  [right, ...afterRight]: ProjectedBody<Code>,
  merging: Merging,
): Merged<Code> | undefined {
  if (left?.instruction !== "Branch" || "from" in left) return undefined;
  if (right?.instruction !== "Branch" || "from" in right) return undefined;
  if (left.only !== undefined || right.only !== undefined) return undefined;
  if (left.label !== right.label || !merging.same(left.decide, right.decide)) return undefined;
  if (!merging.same(left.retry, right.retry)) return undefined;
  const branches: [string, ProjectedBody<Code>][] = [];
  for (const [label, branch] of Object.entries(left.branches)) {
    const other = right.branches[label] ?? [];
    const merged = merge(followedBy(branch, afterLeft), followedBy(other, afterRight), merging);
    if (merged.clash !== undefined) return merged;
    branches.push([label, merged.body]);
  }
  return { body: [{ ...left, branches: Object.fromEntries(branches) }] };
}

function onlyAwaitsAbort<Code>(body: ProjectedBody<Code>): boolean {
  return body.length === 1 && body[0]?.instruction === "AwaitAbort";
}

/** Returns whether the role's next action is a wait, in `body` or, if that is empty, after it. */
export function waitsNext<Code>(body: ProjectedBody<Code>, { waitsAfter }: Merging): boolean {
  return body.length === 0 ? waitsAfter === true : beginsWaiting(body);
}

/**
 * Returns whether the body starts with a wait that an abort would interrupt before the role acts. A
 * wait that can end without its event does not count.
 */
function beginsWaiting<Code>([first]: ProjectedBody<Code>): boolean {
  switch (first?.instruction) {
    case "AwaitEvent":
    case "AwaitThreshold":
      return first.onTimeout === undefined && first.toOnly === undefined;
    case "AwaitAbort":
      return true;
    case "Branch":
      return "from" in first && first.only === undefined;
    case "Loop":
      return beginsWaiting(first.steps);
    case "Fork":
      return Object.values(first.blocks).every(beginsWaiting);
    default:
      return false;
  }
}

/**
 * A body viewed as an external choice: the sender that it first waits for, and the whole body for
 * each label that can arrive first.
 */
interface Alternatives<Code> {
  readonly from: string;
  readonly bodies: ReadonlyMap<string, ProjectedBody<Code>>;
}

/**
 * Views `body` as an external choice. Returns `undefined` unless it starts by waiting for a
 * required message from one fixed sender.
 */
function asExternalChoice<Code>(body: ProjectedBody<Code>): Alternatives<Code> | undefined {
  const [first, ...rest] = body;
  switch (first?.instruction) {
    case "AwaitEvent": {
      // An optional message cannot reveal a branch, nor can one whose sender or receiver must first
      // be computed.
      if ((first.onTimeout ?? first.only ?? first.toOnly) !== undefined) return undefined;
      return { from: first.from, bodies: new Map([[first.label, body]]) };
    }
    case "Branch": {
      if (!("from" in first) || first.only !== undefined) return undefined;
      const bodies = Object.entries(first.branches).map(
        ([label, branch]) => [label, followedBy(branch, rest)] as const,
      );
      return { from: first.from, bodies: new Map(bodies) };
    }
    case "Loop": {
      const inside = asExternalChoice(first.steps);
      if (inside === undefined) return undefined;
      const bodies = [...inside.bodies.keys()].map((label) => [label, body] as const);
      return { from: inside.from, bodies: new Map(bodies) };
    }
    default:
      return undefined;
  }
}

/** Appends `next` to `body`, unless `body` ends in a jump, an abort or a return. */
export function followedBy<Code>(
  body: ProjectedBody<Code>,
  next: ProjectedBody<Code>,
): ProjectedBody<Code> {
  if (next.length === 0) return body;
  if (body.length === 0) return next;
  switch (body.at(-1)?.instruction) {
    case "Again":
    case "Abort":
    case "AwaitAbort":
    case "Return":
      return body;
    default:
      return [...body, ...next];
  }
}

/** Merges two external choices from the same sender into one with the alternatives of both. */
function mergeExternalChoices<Code>(
  a: Alternatives<Code>,
  b: Alternatives<Code>,
  merging: Merging,
): Merged<Code> {
  const bodies = new Map(a.bodies);
  for (const [label, body] of b.bodies) {
    const other = bodies.get(label);
    const merged = other === undefined ? { body } : mergeAlternative(other, body, merging);
    if (merged.clash !== undefined) return merged;
    bodies.set(label, merged.body);
  }
  const [only, ...others] = bodies.values();
  if (only !== undefined && others.length === 0) return { body: only };
  const offer: ProjectedOffer<Code> = {
    instruction: "Branch",
    label: [...bodies.keys()].join(" | "),
    from: a.from,
    branches: Object.fromEntries(bodies),
  };
  return { body: [offer] };
}

/** Merges two alternatives that start with the same label. */
function mergeAlternative<Code>(
  a: ProjectedBody<Code>,
  b: ProjectedBody<Code>,
  merging: Merging,
): Merged<Code> {
  if (sameBody(a, b, merging.same)) return { body: a };
  const left = a[0];
  const right = b[0];
  if (left?.instruction !== "AwaitEvent" || right?.instruction !== "AwaitEvent") {
    return { clash: { reason: "untold", nodes: [left, right] } };
  }
  if (!sameNode(left, right, merging.same))
    return { clash: { reason: "payload", nodes: [left, right] } };
  return merge(a, b, merging);
}

function clashOf<Code>(
  a: ProjectedNode<Code> | undefined,
  b: ProjectedNode<Code> | undefined,
): Clash<Code> {
  return { reason: clashReason(a, b), nodes: [a, b] };
}

function clashReason<Code>(
  a: ProjectedNode<Code> | undefined,
  b: ProjectedNode<Code> | undefined,
): ConflictReason {
  const kinds = new Set([activityOf(a), activityOf(b)]);
  if (kinds.has("end")) return kinds.has("wait") ? "ending" : "acting";
  if (kinds.has("act")) return kinds.has("wait") ? "mixed" : "untold";
  return senderOf(a) === senderOf(b) ? "untold" : "senders";
}

function activityOf<Code>(node: ProjectedNode<Code> | undefined): "end" | "wait" | "act" {
  if (node === undefined || node.instruction === "Return") return "end";
  return senderOf(node) === undefined ? "act" : "wait";
}

/** Returns the role whose event `node` waits for, or `undefined` if it is not a wait. */
function senderOf<Code>(node: ProjectedNode<Code> | undefined): string | undefined {
  switch (node?.instruction) {
    case "AwaitEvent":
    case "AwaitThreshold":
      return node.from;
    case "Branch":
      return "from" in node ? node.from : undefined;
    case "Loop":
      return senderOf(node.steps[0]);
    default:
      return undefined;
  }
}

function sameBody<Code>(a: ProjectedBody<Code>, b: ProjectedBody<Code>, same: SameCode): boolean {
  if (a === b) return true;
  return (
    a.length === b.length &&
    a.every((node, index) => {
      const other = b[index];
      return other !== undefined && sameNode(node, other, same);
    })
  );
}

function sameNode<Code>(a: ProjectedNode<Code>, b: ProjectedNode<Code>, same: SameCode): boolean {
  if (a === b) return true;
  if (a.instruction !== b.instruction) return false;
  switch (a.instruction) {
    case "Branch":
      return (
        b.instruction === "Branch" &&
        sameFields(a, b, same) &&
        sameNamedBodies(a.branches, b.branches, same)
      );
    case "Loop":
      return b.instruction === "Loop" && sameFields(a, b, same) && sameBody(a.steps, b.steps, same);
    case "Fork":
      return (
        b.instruction === "Fork" &&
        sameFields(a, b, same) &&
        sameNamedBodies(a.blocks, b.blocks, same)
      );
    case "RunSubProtocol":
      return (
        b.instruction === "RunSubProtocol" &&
        sameFields(a, b, same) &&
        sameRecord(a.roles, b.roles, same)
      );
    default:
      return sameFields(a, b, same);
  }
}

/**
 * The fields that `sameFields` skips. Nested instructions and `roles` are compared separately.
 * `given` and `agreed` follow from the preceding steps, which are equal whenever two instructions
 * are compared.
 */
const skippedFields = new Set(["branches", "steps", "blocks", "roles", "given", "agreed"]);

function sameFields(a: object, b: object, same: SameCode): boolean {
  return sameRecord(a, b, (x, y, field) => skippedFields.has(field) || same(x, y));
}

function sameNamedBodies<Code>(
  a: Readonly<Record<string, ProjectedBody<Code>>>,
  b: Readonly<Record<string, ProjectedBody<Code>>>,
  same: SameCode,
): boolean {
  const names = Object.keys(a);
  return (
    names.length === Object.keys(b).length &&
    names.every((name) => {
      const left = a[name];
      const right = b[name];
      return left !== undefined && right !== undefined && sameBody(left, right, same);
    })
  );
}

function sameRecord(
  a: object,
  b: object,
  same: (a: unknown, b: unknown, field: string) => boolean,
): boolean {
  const others = new Map(Object.entries<unknown>({ ...b }));
  const entries = Object.entries<unknown>({ ...a });
  return (
    entries.length === others.size &&
    entries.every(([field, value]) => others.has(field) && same(value, others.get(field), field))
  );
}
