/**
 * Checks in a simulated run that no step was undone after a commit point, a message that makes the
 * side effects before it final. It derives the order of steps from the scripts, independently of
 * the runtime's own bookkeeping. For example, a bank runs `Charge` and sends `Paid` to a shop,
 * which then sends the commit point `Invoice`. If `Invoice` is on the ledger, an undo of `Charge`
 * is a violation. The undos are known from *notices*, the progress reports of the roles.
 */
import { allNodes, bodiesIn } from "../../../dsl/projection/script.ts";
import type { ScriptBody } from "../../../dsl/projection/script.ts";
import { labelOf } from "../../event/addressed.ts";
import { clockStep } from "../../event/commit.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { nodesWithin } from "../../monitor/local-types.ts";
import type { Notice } from "../../session/observe/notices.ts";
import type { Trial } from "../trial.ts";

/**
 * Counts the undos during a run. Afterwards, `violations` compares them with the commit points on
 * the ledger.
 */
export class FinalityWitness {
  readonly #trial: Trial;
  /**
   * The highest number of times that a step was undone, keyed by role and step. It is taken from
   * `#undosSinceFault`, so that an undo repeated after a restart does not count twice.
   */
  readonly #maxUndos = new Map<string, number>();
  /** The undo notices of each device since its latest fault. */
  #undosSinceFault: Notice[] = [];

  constructor(trial: Trial) {
    this.#trial = trial;
  }

  /** Counts a notice that a step was undone. */
  take(notice: Notice): void {
    if (notice.kind !== "computed" || notice.undone !== true) return;
    const key = `${notice.role} ${notice.step}`;
    this.#undosSinceFault.push(notice);
    const { length } = this.#undosSinceFault.filter(({ role, step }) => `${role} ${step}` === key);
    this.#maxUndos.set(key, Math.max(length, this.#maxUndos.get(key) ?? 0));
  }

  /** Resets a device's count of undos, because it may repeat them after a fault. */
  fault(device: string): void {
    this.#undosSinceFault = this.#undosSinceFault.filter((notice) => notice.device !== device);
  }

  /**
   * Returns a message for each step that was undone although a commit point in `events` follows it.
   */
  violations(events: readonly SignedEvent[]): readonly string[] {
    const { scripts, server } = this.#trial;
    // With a server, only its events count: a client's commit point takes effect once the server
    // has acknowledged it with a "seen" record.
    const isSent = (label: string): boolean =>
      events.some(
        ({ step, author }) =>
          (server ?? author) === author &&
          (labelOf(step) === label || step === clockStep("seen", label)),
      );
    return Object.values(scripts).flatMap(({ role, steps }) =>
      allNodes(steps).flatMap((node) =>
        "commits" in node && isSent(node.label)
          ? [...new Set(this.#undoneBefore(role, node.label, new Set()))].map(
              (text) => `${text}, which ${node.label} had made final`,
            )
          : [],
      ),
    );
  }

  /**
   * Lists the undone steps that causally precede the step `label`, following received messages back
   * to their senders. Optional and per-member messages are not followed.
   *
   * Normally any undo of such a step is a violation. In a loop, however, the undo may belong to a
   * later iteration that never reached the commit point, and notices do not name the iteration.
   * Without a server, the commit point's sender has at most one such iteration, its last, so one
   * undo of each of its steps is allowed. For other roles, or with a server, undos inside loops are
   * not checked.
   * @param seen the labels visited so far, of which the first is the commit point
   */
  #undoneBefore(role: string, label: string, seen: Set<string>): readonly string[] {
    const { scripts, server } = this.#trial;
    if (seen.has(label) || !this.#isUnique(role, label)) return [];
    // The number of undos allowed for each step inside a loop.
    const last = seen.add(label).size === 1 && server === undefined ? 1 : Infinity;
    return nodesLeadingTo(scripts[role]?.steps ?? [], label, 0, last).flatMap(
      ({ node, allowed }) => {
        if (
          node.label === undefined ||
          ["onTimeout", "only", "toEach"].some((option) => option in node)
        )
          return [];
        if (node.instruction === "AwaitEvent")
          return this.#undoneBefore(node.from, node.label, seen);
        const isUndone = (this.#maxUndos.get(`${role} ${node.label}`) ?? 0) > allowed;
        return isUndone && this.#isUnique(role, node.label) ? `${role} undid ${node.label}` : [];
      },
    );
  }

  /**
   * Checks that only one of the role's steps has this label, because notices cannot distinguish
   * steps that share one.
   */
  #isUnique(role: string, label: string): boolean {
    const nodes = nodesWithin([this.#trial.scripts[role] ?? []].flat());
    return nodes.filter((node) => node.label === label).length === 1;
  }
}

/**
 * Returns the nodes that lead to the step `label`, each with the number of times that it may be
 * undone without violating finality.
 * @param allowed that number for the nodes of `body` itself
 * @param inLoop that number for the nodes inside a loop that contains the step
 */
function nodesLeadingTo(
  body: ScriptBody,
  label: string,
  allowed: number,
  inLoop: number,
): readonly { readonly node: ScriptBody[number]; readonly allowed: number }[] {
  const at = body.findIndex((node) => allNodes([node]).some((each) => each.label === label));
  // The step itself, or the loop, choice or block that contains it.
  const last = body[at];
  if (last === undefined) return [];
  // If an iteration can bypass the commit point, through a branch or an earlier `Again`, any number
  // of iterations may be uncommitted, so allow any number of undos.
  const limit =
    allowed > 0 && (last.label !== label || body.slice(0, at).some(mayRepeat)) ? Infinity : allowed;
  const inner = last.instruction === "Loop" ? inLoop : allowed;
  return [
    ...body.slice(0, at + 1).map((node) => ({ node, allowed: limit })),
    ...bodiesIn(last).flatMap((each) => nodesLeadingTo(each, label, inner, inLoop)),
  ];
}

function mayRepeat(node: ScriptBody[number]): boolean {
  return allNodes([node]).some(({ instruction }) => instruction === "Again");
}
