/** Plays stories on all hosts, and judges them. */
import { differences } from "./agreement.ts";
import { chargesOf, lossesOf, upsetTime } from "./bank.ts";
import { compile } from "./compile.ts";
import type { Deal } from "./compile.ts";
import { sourceOf } from "./contract.ts";
import { play } from "./director.ts";
import type { History } from "./history.ts";
import { violations } from "./model.ts";
import { onServer } from "./on-server.ts";
import { simulated } from "./stages/fleet.ts";
import { homes } from "./stages/homes.ts";
import { served } from "./stages/served.ts";
import type { Host } from "./stages/stage.ts";
import { started } from "./stages/started.ts";
import { incidentsOf, storyText } from "./story.ts";
import type { Story } from "./story.ts";
import { defaultStoryOf } from "./upset.ts";

/** The others are compared with the first of their rule and their version of the story. */
export const HOSTS: readonly Host[] = [
  simulated("fleet"),
  homes("account"),
  homes("contacts"),
  simulated("fleet with a server"),
  served("serve with a store"),
  served("serve"),
  {
    ...simulated("fleet with a server"),
    name: "fleet with people on the server",
    retell: onServer,
  },
  started("start with a store"),
  started("start"),
];
/** Stories whose contracts share a call of the generator. */
const BATCH = 100;

/** The states that show a rival to have won after side effects, also of devices that restarted or closed their pages. */
export const UPSETS = ["undone", "orphaned", "restarts", "returns late"].map(
  (each) => `upset, ${each}`,
);

export interface Verdict {
  readonly seed: number;
  /** The story, what is wrong, and the histories that show it. */
  readonly failure: string | undefined;
  /** The state of each effect on each host. */
  readonly states: readonly string[];
}

export async function* verdicts(
  seeds: readonly number[],
  hosts = HOSTS,
  storyOf = defaultStoryOf,
): AsyncIterable<Verdict> {
  for (let first = 0; first < seeds.length; first += BATCH) {
    const stories = seeds.slice(first, first + BATCH).map(storyOf);
    const protocols = await compile(stories.map(({ contract }) => sourceOf(contract)));
    for (const [source, protocol] of protocols)
      for (const story of stories.filter(({ contract }) => sourceOf(contract) === source))
        for (const retell of new Set(hosts.map((host) => host.retell)))
          yield await judge(
            retell?.(story) ?? story,
            protocol,
            hosts.filter((host) => host.retell === retell),
          );
  }
}

async function judge(story: Story, protocol: Deal, hosts: readonly Host[]): Promise<Verdict> {
  const { seed } = story;
  const title = `SEED=${seed} STORIES=1\n${storyText(story)}`;
  const plays: (Host & { readonly history: History })[] = [];
  const found: string[] = [];
  const shown = new Set<string>();
  for (const host of hosts) {
    const { name, rule, maxAbsence = Infinity } = host;
    const history = await play(story, protocol, host).catch((cause: unknown) => {
      throw new Error(`${name} could not play ${title}`, { cause });
    });
    const wrong = violations(story, history, rule).map((text) => `! ${name}: ${text}`);
    const reference = plays.find((each) => each.rule === rule);
    if (reference !== undefined && history.lastAbsence < maxAbsence)
      for (const text of differences(story, rule, reference.history, history)) {
        wrong.push(`! ${reference.name} and ${name} differ: ${text}`);
        shown.add(reference.name);
      }
    if (wrong.length > 0) shown.add(name);
    found.push(...wrong);
    plays.push({ ...host, history });
  }
  const evidence = plays
    .filter(({ name }) => shown.has(name))
    .map(({ name, history }) => `${name}: ${history.toString()}`);
  return {
    seed,
    failure: found.length === 0 ? undefined : [title, ...found, ...evidence].join("\n"),
    states: plays.flatMap(({ history }) => statesOf(story, history)),
  };
}

/** The finished steps of a main block that lost count apart, and again for each way in which their device stopped. */
function statesOf(story: Story, history: History): readonly string[] {
  const losses = upsetTime(story, history) === undefined ? [] : lossesOf(story, history);
  const stops = (device: string): readonly string[] =>
    incidentsOf(story)
      .filter((each) => each.device === device && history.has("resumed", device))
      .filter(({ kind }) => kind === "restarts" || kind === "returns late")
      .map(({ kind }) => `upset, ${kind}`);
  return [
    ...chargesOf(story, history).map(({ state }) => state),
    ...losses
      .filter(({ step }) => step !== story.contract.race?.upset?.at)
      .flatMap(({ state, device }) => [`upset, ${state}`, ...stops(device)]),
  ];
}

/** Prints each failure at once. `states` counts the effects by their end. */
export async function playAll(seeds: readonly number[], storyOf = defaultStoryOf) {
  const failed: number[] = [];
  const states: Record<string, number> = {};
  for await (const verdict of verdicts(seeds, HOSTS, storyOf)) {
    for (const state of verdict.states) states[state] = (states[state] ?? 0) + 1;
    if (verdict.failure === undefined) continue;
    console.error(verdict.failure);
    failed.push(verdict.seed);
  }
  return { failed, states };
}

export function seedsFrom(first: number, count: number): readonly number[] {
  return Array.from({ length: count }, (_, index) => first + index);
}
