/**
 * Recognises a stream (an unbounded loop) that a server runs on a schedule, such as a subscription.
 * Its work is due whether or not a client is online, so the server does not wait for clients to
 * catch up, and a client that aborts must tell the server.
 */
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { UNTIL_CANCELLED } from "../../../dsl/model/stream.ts";
import { isOnceInContract, nodesWithin } from "../../monitor/local-types.ts";

/**
 * Checks whether the streams in the server's scripts both sleep and have a side effect: a commit
 * point, or a step that the shared choreography declares `once`.
 */
export function isScheduled(scripts: readonly Script[]): boolean {
  const nodes = scripts.flatMap(streamNodes);
  return (
    nodes.some(({ instruction }) => instruction === "WaitEpochs") &&
    nodes.some((node) => "commits" in node || isOnceInContract(node))
  );
}

/** Returns the nodes inside the script's unbounded loops. */
function streamNodes(script: Script): readonly ScriptNode[] {
  return nodesWithin([script]).flatMap((node) =>
    node.instruction === "Loop" && node.atMost === UNTIL_CANCELLED
      ? nodesWithin([{ ...script, steps: node.steps }])
      : [],
  );
}
