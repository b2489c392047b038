/**
 * Cancels a simulated stream, an unbounded loop, after a number of iterations, because it might
 * otherwise run for ever. A stream runs as a series of nested sessions, called segments.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { allNodes, changedBody } from "../../../dsl/projection/script.ts";
import type { Script, ScriptBody, ScriptNode } from "../../../dsl/projection/script.ts";
import { UNTIL_CANCELLED } from "../../../dsl/model/stream.ts";
import { sessionOn } from "../../session/journal/opened-session.ts";
import type { RoleOptions } from "../../session/run/options.ts";
import { endlessLoops } from "../../interpreter/endless.ts";
import { anySignal } from "../../time/signals.ts";
import { simulatedWork } from "./real-work.ts";

type CancellableRoleOptions = RoleOptions & { readonly signal: AbortSignal };

interface LimitOptions {
  readonly iterations: number | undefined;
  readonly cancel: (reason: string) => Promise<void>;
  readonly ledger: RoleOptions["ledger"];
}

/** The part of an action's context that the added steps read. */
interface LimitStepContext {
  /** The id of the session, call or segment in which the iteration ends. */
  readonly session: string;
  readonly signal: AbortSignal;
}

const CANCEL_REASON = "the simulator ends a stream";

/** The default iteration limit of a stream without an exit. */
const ENDLESS_LIMIT = 20;
/** The default iteration limit of a stream that can end by itself. */
const WITH_EXIT_LIMIT = 1000;

/**
 * Returns the role's options, changed so that the role cancels itself after `iterations` iterations
 * of any stream. If that is `undefined`, the default limits apply.
 */
export function withStreamsCut(
  role: CancellableRoleOptions,
  iterations: number | undefined,
): CancellableRoleOptions {
  const end = new AbortController();
  const { time, ledger } = role;
  // Cancel one epoch later, so that receivers can finish the iterations already sent.
  const cancel = (reason: string): Promise<void> => {
    const cut = new Promise<void>(
      (resolve) => void time.at(time.epoch() + 1, () => resolve(end.abort(reason)), "work"),
    );
    simulatedWork.add(cut);
    return cut;
  };
  const script = withIterationLimit(role.script, { iterations, cancel, ledger });
  return { ...role, script, signal: anySignal([role.signal, end.signal]) };
}

/** Checks whether a role failed only because the simulator cancelled its stream. */
export function isStreamCut({ reason, detail }: ProtocolError): boolean {
  return reason === "Cancelled" && detail?.startsWith(CANCEL_REASON) === true;
}

/**
 * Adds a step to each stream that calls `cancel` once the stream has run `iterations` times in a
 * row.
 */
function withIterationLimit(script: Script, options: LimitOptions): Script {
  const { iterations, cancel, ledger } = options;
  const endless = endlessLoops(script);
  const loops = allNodes(script.steps).filter((node) => node.instruction === "Loop");
  const streams = streamLabelsIn(script.steps);
  const counts = new Map<string, number>();
  /** Returns a step that resets the iteration counts of the streams nested in a repeating loop. */
  const resetStep = (label: string, inner: readonly string[]): ScriptNode => {
    const action = ({ session }: LimitStepContext): void => {
      for (const stream of inner) counts.delete(keyOf(session, stream));
    };
    return { instruction: "Compute", label, action };
  };
  // All segments of a stream share one count, under the id of the session that contains them.
  const keyOf = (session: string, label: string): string =>
    `${sessionOn(ledger, session)?.segment?.of ?? session} ${label}`;
  const limitStep = (label: string): ScriptNode => {
    const limit = iterations ?? (endless.has(label) ? ENDLESS_LIMIT : WITH_EXIT_LIMIT);
    const { length: segmentLength = 0 } = script.streams?.find(({ loop }) => loop === label) ?? {};
    const action = (context: LimitStepContext): Promise<void> | undefined => {
      const { segment } = sessionOn(ledger, context.session) ?? {};
      const key = keyOf(context.session, label);
      // After a restart, a role replays only the stream's current segment, so count iterations from
      // that segment's start.
      const count = (counts.get(key) ?? (segment?.index ?? 0) * segmentLength) + 1;
      counts.set(key, count);
      // Read the signal here, because simulated time passes only during an action that has read it,
      // and the cancellation needs one epoch.
      if (count < limit || context.signal.aborted) return undefined;
      return cancel(`${CANCEL_REASON} after ${limit} iterations (streamIterations)`);
    };
    return { instruction: "Compute", label, action };
  };
  const cut = (node: ScriptNode): readonly ScriptNode[] => {
    if (node.instruction === "RunSubProtocol")
      return [{ ...node, script: withIterationLimit(node.script, options) }];
    if (node.instruction !== "Again") return [node];
    const { label } = node;
    const inner = loops.flatMap((loop) => (loop.label === label ? streamLabelsIn(loop.steps) : []));
    return [
      ...(inner.length > 0 ? [resetStep(label, inner)] : []),
      ...(streams.includes(label) ? [limitStep(label)] : []),
      node,
    ];
  };
  return { ...script, steps: changedBody(script.steps, (body) => body.flatMap(cut)) };
}

function streamLabelsIn(body: ScriptBody): readonly string[] {
  return allNodes(body).flatMap((node) =>
    node.instruction === "Loop" && node.atMost === UNTIL_CANCELLED ? node.label : [],
  );
}
