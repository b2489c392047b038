/** Compares the outcomes of a random protocol's simulated runs with those that the model checker finds. */
import { allNodes } from "../../../dsl/projection/script.ts";
import { show } from "../../../runtime/event/show.ts";
import type { Notice } from "../../../runtime/session/observe/notices.ts";
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import { runScenario, trialOf } from "../../../runtime/simulator/index.ts";
import type { End, Report, Scenario, Trial } from "../../../runtime/simulator/index.ts";
import { strategyNames } from "../../../runtime/simulator/world/strategies.ts";
import { withCalled } from "../../../runtime/verify/model-setting.ts";
import { subsets } from "../../../runtime/verify/moves.ts";
import { verify } from "../../../runtime/verify/verify.ts";
import type { Verification } from "../../../runtime/verify/verify.ts";
import type { randomProtocol } from "./random.ts";

const devices = ["alice", "bob", "carol", "dave"];

type Scripts = ReturnType<typeof randomProtocol>["scripts"];

interface SimulatedRun extends Pick<Report, "broken"> {
  /** The run's outcome, in the format of `Verification.outcomes`. */
  readonly outcome: string;
  /** The outcomes that stand for this run in the model. The model must have one of them. */
  readonly modelled: readonly string[];
}

/** @param isHasty true if the protocol's waits are too short for its messages */
export function checkModel(scripts: Scripts, isHasty: boolean): Verification {
  const timeouts = isHasty || Object.values(scripts).some(canGoOnWithout) ? "any" : "late";
  return verify(scripts, { devices: { f: 2 }, faults: 0, timeouts, limit: 1500 });
}

export async function simulate(scripts: Scripts, seed: number): Promise<SimulatedRun> {
  const notices: Notice[] = [];
  const { ends, broken } = await runScenario(trialFor(scripts), scenarioOf(seed), {
    notice: (notice) => void notices.push(notice),
    fault: () => undefined,
  });
  const isNamed = scripts.p.steps.at(-1)?.label !== undefined;
  const returned = ends.filter(({ error }) => error === undefined);
  const results = isNamed ? new Set(returned.map(({ result }) => show(result))).size : 0;
  const outcomeOf = (runningOn: readonly string[], different: number): string => {
    const all = ends.map(
      ({ device, role, error }) =>
        `${role} ${error === undefined || runningOn.includes(device) ? "returned" : "gave up"}`,
    );
    return `${all.toSorted().join(", ")}; ${different} results`;
  };
  const stopped = ends.filter((end) => mayRunOn(end, notices, scripts)).map(({ device }) => device);
  // The run does not show the result of a role that runs on, so each may add a different one.
  const modelled = subsets(stopped).flatMap((more) =>
    Array.from({ length: isNamed ? more.length + 1 : 1 }, (_, added) =>
      outcomeOf(more, results + added),
    ),
  );
  return { outcome: outcomeOf([], results), modelled, broken };
}

/**
 * States the model's reduction "Aborts" (docs/internals/model-checker.md). Checks whether the role
 * was ended by a single-device peer's abort, and not in a required wait. In the model it runs on,
 * and may return. An optional wait counts, because the abort that ends it can come from a peer
 * that itself runs on in the model.
 */
function mayRunOn(
  { device, role, error }: End,
  notices: readonly Notice[],
  scripts: Scripts,
): boolean {
  if (error?.code !== "Aborted") return false;
  const { step } = error.where;
  const own = notices.filter((each) => each.device === device);
  const endAt = notices.findLastIndex((each) => each.device === device && each.kind === "aborted");
  const followsAbort = notices
    .slice(0, endAt)
    .some((each) => each.kind === "aborted" && each.role !== role && each.role !== "f");
  const nodes = withCalled([scripts[role as keyof Scripts]])
    .flatMap(({ steps }) => allNodes(steps))
    .filter(({ label }) => label === step);
  const has = (kind: Notice["kind"]): boolean =>
    own.some((each) => each.step === step && each.kind === kind);
  const isAtStart = own.every(({ kind }) => kind === "aborted");
  const isOwnAbort = nodes.some(({ instruction }) => instruction === "Abort");
  // A member's action shares its label with the collect, and the final confirmations with the result.
  const isAtAction =
    nodes.some(({ instruction }) => instruction === "WriteToLedger") && !has("wrote");
  const isAwaited = nodes.some((node) => "from" in node && !("onTimeout" in node));
  const isInRequiredWait = isAwaited && !isAtStart && !isAtAction && !has("received");
  return followsAbort && !isOwnAbort && !isInRequiredWait;
}

function trialFor(scripts: Scripts): Trial {
  return trialOf({
    scripts,
    begin: ({ random }) => ({
      participants: { p: "alice", q: "bob", f: ["carol", "dave"] },
      params: { draw: random(1)[0] },
    }),
  });
}

/** Late messages, and now and then a device that is off for a while. */
function scenarioOf(run: number): Scenario {
  const chance = new Chance(run, "differ");
  const [at, device] = [chance.below(8), devices[chance.below(devices.length)] ?? ""];
  const crash = { kind: "crash", devices: [device], at, until: at + chance.between(1, 9) } as const;
  return {
    seed: run,
    devices,
    threshold: 1,
    healed: 1000,
    strategy: strategyNames[chance.below(strategyNames.length)] ?? "random",
    network: { latency: [0, chance.below(4)] },
    faults: chance.happens(0.3) ? [crash] : [],
  };
}

function canGoOnWithout({ steps }: Scripts["p"]): boolean {
  return allNodes(steps).some(
    (node) =>
      "onTimeout" in node ||
      (node.instruction === "RunSubProtocol" &&
        (node.onAbort !== undefined || canGoOnWithout(node.script))),
  );
}
