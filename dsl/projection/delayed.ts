/**
 * Adds delays to a role's waits that use the choreography's default timeout (`within` in its
 * header). A delay extends the timeout by the time that the sender may need for its earlier steps,
 * so that a sender is not timed out before it can act (see `delay/delays.ts`). This runs after the
 * branches are merged, because delays must not affect whether they merge.
 */
import { delaysIn } from "../delay/delays.ts";
import type { StepDelay } from "../delay/delays.ts";
import type { GlobalType } from "../model/global.ts";
import type { ProjectedBody, ProjectedNode } from "./local.ts";
import { recursionsOf } from "./iterations.ts";

export function withDelays<Code>(
  global: GlobalType<Code>,
  role: string,
  body: ProjectedBody<Code>,
): ProjectedBody<Code> {
  const delays = delaysIn(global).all.filter((delay) => delay.role === role);
  if (delays.length === 0) return body;
  const recursions = recursionsOf(global, body);
  const delayExpression = ({ path: [label = ""], span }: StepDelay<Code>) => {
    const innermost = recursions.findLast(({ steps }) => steps.includes(label));
    // If the role cannot count the loop's iterations, it needs a delay that does not depend on the
    // current iteration.
    const canCountIterations = innermost === undefined || innermost.atMost !== undefined;
    return (canCountIterations ? span : span.atAnyPosition()).toDelay() ?? 0;
  };
  // A delay's `path` is `[label]` for a message. It is longer for a step inside the call `label`,
  // or for a block of the race `label`. `isCall` selects those, keyed by the rest of their path.
  const delaysAt = (label: string, isCall: boolean) =>
    delays
      .filter(({ path }) => path[0] === label && path.length > 1 === isCall)
      .map((delay) => [delay.path.slice(1).join(" "), delayExpression(delay)] as const)
      .filter(([, expression]) => expression !== 0);
  const nestedDelaysField = (label: string) => {
    const found = delaysAt(label, true);
    return found.length > 0 && { delays: Object.fromEntries(found) };
  };
  const addDelaysToParts = (parts: Readonly<Record<string, ProjectedBody<Code>>>) =>
    Object.fromEntries(Object.entries(parts).map(([name, part]) => [name, part.map(addDelay)]));
  const addDelay = (node: ProjectedNode<Code>): ProjectedNode<Code> => {
    switch (node.instruction) {
      case "Branch":
        return { ...node, branches: addDelaysToParts(node.branches) };
      case "Loop":
        return { ...node, steps: node.steps.map(addDelay) };
      case "Fork":
        return { ...node, ...nestedDelaysField(node.label), blocks: addDelaysToParts(node.blocks) };
      case "RunSubProtocol":
        return { ...node, ...nestedDelaysField(node.label) };
      case "WriteToLedger":
      case "AwaitEvent":
      case "AwaitThreshold":
      case "AwaitAbort": {
        // A write instruction waits only if it has `only`: the other members of the family then
        // wait for the selected one.
        const isWait = node.instruction !== "WriteToLedger" || node.only !== undefined;
        const delay = delaysAt(node.label, false)[0]?.[1];
        return isWait && delay !== undefined ? { ...node, delay } : node;
      }
      default:
        return node;
    }
  };
  return body.map(addDelay);
}
