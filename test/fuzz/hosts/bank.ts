/** A bank's view of a history: each `once` action is a charge, which stands unless it is refunded or reported. */
import { FAMILY, isDispensable, lostSteps, pathOf, precedes } from "./contract.ts";
import type { Step } from "./contract.ts";
import type { History } from "./history.ts";
import type { Rule } from "./stages/stage.ts";
import { devicesOf, hasEffect, playersOf, rolesOf } from "./story.ts";
import type { Story } from "./story.ts";

export interface Charge {
  readonly name: string;
  readonly device: string;
  readonly step: Step;
  /** It is neither an optional message nor only the preparation of one, so it stands or falls with the session. */
  readonly isEssential: boolean;
  /** `unattended`: its device is gone, so nobody can be told. `open`: its run still waits. `lost` is never allowed. */
  readonly state:
    | "kept"
    // It stands without a result, because of a commit point.
    | "final"
    | "undone"
    | "orphaned"
    | "kept elsewhere"
    | "in doubt"
    | "unattended"
    | "open"
    | "lost";
}

/** A story as it went on one host. */
export interface Play {
  readonly story: Story;
  readonly history: History;
  readonly rule: Rule;
  readonly charges: readonly Charge[];
  /** The charges of a main block that lost. */
  readonly losses: readonly Charge[];
  /** The devices that have not left for good. */
  readonly present: readonly string[];
}

export const SETTLEMENTS = ["undone", "orphaned", "kept elsewhere"] as const;

export function lossesOf(story: Story, history: History): readonly Charge[] {
  return chargesOf(story, history, lostSteps(story.contract));
}

/** When the arbiter had the rival's message, if it ever did. */
export function upsetTime({ contract: { race } }: Story, history: History): number | undefined {
  if (race === undefined) return undefined;
  const [, message] = race.rival;
  return history.all(message.by === race.arbiter ? "answered" : "delivered", undefined, message)[0]
    ?.time;
}

export function chargesOf(
  story: Story,
  history: History,
  steps = pathOf(story.contract),
): readonly Charge[] {
  const isCharged = (device: string, step: Step): boolean =>
    history.has("answered", device, step) ||
    (history.has("started", device, step) &&
      !story.asked.includes(step) &&
      !history.has("threw", device, step));
  return steps
    .filter((step) => hasEffect(story, step))
    .flatMap((step) => playersOf(story, step.by).map((device) => ({ device, step })))
    .filter(({ device, step }) => isCharged(device, step))
    .map(({ device, step }) => ({
      name: `${step.label} of ${device}`,
      device,
      step,
      isEssential: !step.isOptional && !isDispensable(story.contract, step.by, step.label),
      state: stateOf(story, history, device, step),
    }));
}

function stateOf(story: Story, history: History, device: string, step: Step): Charge["state"] {
  const settlement = SETTLEMENTS.find((kind) => history.has(kind, device, step));
  if (settlement !== undefined) return settlement;
  if (history.isAway(device)) return "unattended";
  const mayBeFinal = story.contract.steps.some(
    (point) =>
      point.commits === true &&
      !lostSteps(story.contract).includes(step) &&
      history.has("answered", undefined, point) &&
      precedes(story.contract, step, point, false),
  );
  const haveAllCompleted = devicesOf(story).every((each) => history.has("completed", each));
  if (mayBeFinal && !haveAllCompleted) return "final";
  if (history.has("in doubt", device, step)) return "in doubt";
  if (history.isWaiting(device)) return "open";
  const hasCompleted = history.all("role completed", device).some(({ value }) => value === step.by);
  return history.hasResult(device) || (hasCompleted && mayFailInPart(story, device))
    ? "kept"
    : "lost";
}

/**
 * Whether one of the device's roles may fail while its others complete. Its run then rejects, after `save`. This is fixed by
 * released peers, which continue after such a role's abort and may complete.
 */
export function mayFailInPart(story: Story, device: string): boolean {
  const roles = rolesOf(story, device);
  return (
    roles.length > 1 && roles.some((role) => role === FAMILY || isDispensable(story.contract, role))
  );
}

/** A message that the session needs and that was never written: the goods did not come. */
export function missingGoods(story: Story, history: History): Step | undefined {
  return pathOf(story.contract).find((step) => {
    const sent = playersOf(story, step.by).map((device) => history.has("answered", device, step));
    if (step.isOptional) return step.verb === "collect" && !sent.some(Boolean);
    return step.verb !== "local" && !sent.every(Boolean);
  });
}
