/** Devices that cheat: the generated scripts, with what they say or do at one step replaced. */
import { allNodes, isEventWrite } from "../../dsl/projection/script.ts";
import type { EventWrite, Script, ScriptBody } from "../../dsl/projection/script.ts";
import { replaceNode, withoutSchemaCheck } from "../../runtime/simulator/edit.ts";

/**
 * The script that says something else at `label`.
 *
 * @param lie is given what an honest device would say and all that it knows
 */
export function lying(
  script: Script,
  label: string,
  lie: (honest: never, context: never) => unknown,
): Script {
  return replaceWrites(script, label, (node) => {
    const { payload, event } = node;
    const says = async (context: never) => lie((await payload(context)) as never, context);
    return [{ ...node, event: withoutSchemaCheck(event), payload: says }];
  });
}

/** The script that takes `value` for what it would compute at `label`. */
export function taking(script: Script, label: string, value: unknown): Script {
  return allNodes(script.steps).reduce(
    (changed, node) =>
      node.instruction === "Compute" && node.label === label
        ? replaceNode(changed, node, [{ ...node, action: () => value }])
        : changed,
    script,
  );
}

/** The script that writes `payload` at `label` at once, without running its own action. */
export function writing(script: Script, label: string, payload: unknown): Script {
  return replaceWrites(script, label, (node) => [{ ...node, payload: () => payload }]);
}

/** The script that does not write its event at `label`. */
export function silentAt(script: Script, label: string): Script {
  return replaceWrites(script, label, () => []);
}

function replaceWrites(
  script: Script,
  label: string,
  by: (node: EventWrite) => ScriptBody,
): Script {
  return allNodes(script.steps)
    .filter(isEventWrite)
    .filter((node) => node.label === label)
    .reduce((changed, node) => replaceNode(changed, node, by(node)), script);
}
