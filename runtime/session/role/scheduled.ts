/** Recognises a stream that a server runs on a schedule, such as a subscription. Its work is due whether or not a client is online. */
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { UNTIL_CANCELLED } from "../../../dsl/model/stream.ts";
import { isOnceInContract, nodesWithin } from "../../monitor/local-types.ts";

/**
 * Checks whether the server's scripts sleep in a stream, and have a `once` step or a commit point
 * there.
 */
export function isScheduled(scripts: readonly Script[]): boolean {
  const nodes = scripts.flatMap(streamNodes);
  return (
    nodes.some(({ instruction }) => instruction === "WaitEpochs") &&
    nodes.some((node) => "commits" in node || isOnceInContract(node))
  );
}

function streamNodes(script: Script): readonly ScriptNode[] {
  return nodesWithin([script]).flatMap((node) =>
    node.instruction === "Loop" && node.atMost === UNTIL_CANCELLED
      ? nodesWithin([{ ...script, steps: node.steps }])
      : [],
  );
}
