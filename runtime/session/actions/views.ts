/**
 * Tracks Views: the values that depend on message timing, and those computed from them. Honest
 * devices can hold different Views, so a rejection based on one proves nothing about the event's
 * author.
 */
import type { AnyAccept, Awaitable, Uncounted, Verdict } from "../../../dsl/model/action.ts";
import { nodeOf } from "../../interpreter/frames.ts";
import { callAuthor } from "../../interpreter/instruction.ts";
import type { Action, Facts, Step } from "../../interpreter/instruction.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import { dependsOnTiming, quorumOf } from "../../interpreter/wait-rule.ts";
import { andThen, isPromise } from "../../task.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { watchReads } from "./reads.ts";

/** A verdict that blames nobody, with an explanation for the error. */
export interface ExplainedVerdict extends Uncounted {
  readonly explanation: string;
  /** True if the event's author is known to have computed a different value than this device. */
  readonly differs?: boolean;
}

/** The labels of one role's steps whose values are Views. */
export class Views {
  readonly labels = new Set<string>();

  /**
   * Records whether a step's value is a View, one that depends on message timing. Call it after
   * each instruction. A message with `failover` is never a View, because a vote decides for all
   * devices whether it counts.
   */
  record(step: Step): void {
    const node = nodeOf(step.state.frames);
    if (node?.label !== undefined && !("failover" in node) && producesView(step))
      this.labels.add(node.label);
  }

  /**
   * Marks a call's private result as a View if it may rest on a value that differs between honest
   * devices. No peer has that result to compare, as it would a shared one before it is blamed.
   */
  recordCall(label: string, callee: { readonly env: RoleEnv; readonly views: Views }): void {
    const { script, computed } = callee.env;
    const end = scriptFacts(script).nodes.find((node) => node.instruction === "Return");
    if (end?.owners === undefined || end.label === undefined) return;
    const isComputed =
      computed.labels.has(end.label) ||
      (computed.labels.size > 0 && computed.derived.has(end.label));
    // The later segments of a stream track their values themselves, so assume the worst.
    if (callee.views.labels.has(end.label) || isComputed || script.streams !== undefined)
      this.labels.add(label);
  }

  /** Wraps a role's local action, so that its result counts as a View if it reads one. */
  track(label: string, action: Action): Action {
    const labels = this.labels;
    if (labels.size === 0 || labels.has(label)) return action;
    // Assume that the result is a View (may differ between devices) until the call shows otherwise,
    // because an action replayed from the journal is not called.
    labels.add(label);
    const tracked = (context: Facts): unknown => {
      let hasRead = false;
      const onRead = (): void => {
        hasRead = true;
        labels.add(label);
      };
      const given: unknown = callAuthor(action, watchReads(context, labels, onRead, true));
      // Unmark the value as timing-dependent only on success, because a call that fails on replay
      // does not show what the first call read.
      return andThen(isPromise(given) ? Promise.resolve(given) : given, (answer) => {
        if (!hasRead) labels.delete(label);
        return answer;
      });
    };
    // Keep the properties of an action that the application passed in, such as the name of its
    // `undo`.
    return Object.assign(tracked, action);
  }

  /**
   * Runs `accept`. If it reads a View and rejects, the event does not count and nobody is blamed.
   * @param onError gets the error if `accept` throws, or its promise rejects
   */
  judge(
    accept: AnyAccept,
    payload: unknown,
    context: Facts,
    onError: (error: unknown) => Verdict,
  ): Awaitable<Verdict> {
    let view: string | undefined;
    const watched = watchReads(context, this.labels, (label) => (view ??= label), true);
    const withoutBlame = (verdict: Verdict): Verdict | ExplainedVerdict => {
      if (view === undefined || verdict.accepted || verdict.reason === undefined) return verdict;
      const explanation = `accept rejected it as ${verdict.reason} after reading '${view}', which can differ between honest devices; compare with a pin or a broadcast instead`;
      return { accepted: false, explanation };
    };
    try {
      const verdict = callAuthor(accept, payload, watched);
      return isPromise(verdict) ? verdict.then(withoutBlame, onError) : withoutBlame(verdict);
    } catch (error) {
      return onError(error);
    }
  }
}

/** Checks whether a step's own value can differ between honest devices. */
function producesView({ instruction, state }: Step): boolean {
  const node = nodeOf(state.frames);
  const isWrite = node?.instruction === "WriteToLedger";
  // A message to selected members is a View, because the others hold `undefined`. Within one
  // family, that includes the sender.
  if ("toOnly" in (node ?? {}) || (isWrite && node.addressed)) return true;
  switch (instruction.kind) {
    case "AwaitEvent":
    case "AwaitThreshold":
      return dependsOnTiming(quorumOf(instruction, state.session.participants));
    case "Compute":
    case "WriteToLedger":
      // An optional message is a View (a timing-dependent value) for its author too, because its
      // receivers may have timed out.
      return isWrite && node.onTimeout !== undefined;
    case "RunSubProtocol":
      return instruction.onAbort !== undefined || "each" in (node ?? {});
    default:
      return instruction.kind === "CheckForEvent";
  }
}
