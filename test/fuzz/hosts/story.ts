/** Seeded stories: who plays each role of a contract, how their functions behave, and what goes wrong at which step. */
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import { FAMILY, contractText, pick, randomContract } from "./contract.ts";
import type { Contract, Step } from "./contract.ts";

/** The device that is the server on hosts that have one. It may play no role. */
export const SERVER = "app";
export const DEVICES = [SERVER, "ann", "bob", "cy"];
/** Seconds before the second attempt at a flaky action. */
export const RETRY_DELAY = 2;
const STORIES_PER_CONTRACT = 5;

/** It happens while the action of step `at` runs, or its prompt is open. At a rival's message, it happens just after that is sent. */
export interface Incident {
  readonly kind:
    | "throws"
    | "rejects"
    | "cancels"
    | "leaves"
    | "returns late"
    | "answers late"
    | "restarts";
  readonly device: string;
  readonly at: Step;
}

/** What is wrong with the application that runs on a device during its absence from the story. */
export type Defect = "throws" | "lacks an action" | "lacks the version";

/** A step with `retry`. If it is also the step that `throws`, its attempts run out. */
interface Flaky {
  readonly step: Step;
  /** Each device's action throws so often first. It has one attempt more. */
  readonly failures: number;
  /** The step's first incident happens in the pause after a failure. */
  readonly isHitInPause: boolean;
}

export interface Story {
  readonly seed: number;
  readonly contract: Contract;
  /** The devices of each role. */
  readonly cast: Readonly<Record<string, readonly string[]>>;
  /** Family members that are parties inside the server, where a host can do that. */
  readonly membersOnServer?: readonly string[];
  /** The steps that have an `undo`, that are prompts, and that pass their signal to a short real wait. */
  readonly undone: readonly Step[];
  readonly asked: readonly Step[];
  readonly fetching: readonly Step[];
  readonly flaky: Flaky | undefined;
  /** What an action or an `accept` does when it is called again although its answer has been used. */
  readonly onReplay: "repeats" | "differs" | "throws" | "hangs";
  /** They must change nothing. None comes after the fault. */
  readonly restarts: readonly Incident[];
  readonly fault: Incident | undefined;
  /** A device that restarts or returns late has a bad deployment in between. */
  readonly defect?: Defect | undefined;
  /** After a device's return, the first call of its handler or its `actions` function throws. */
  readonly failsToResume?: boolean;
  /** Clients that have no result soon after the last step cancel. */
  readonly isImpatient: boolean;
  /** Actions without an incident answer at once, so they race with messages, and hosts may differ. */
  readonly hasRaces: boolean;
  /** Servers get no `onFailure`, and an operator cancels a session as soon as a failed step stalls it. */
  readonly hasDefaults?: boolean;
  /** A device that restarts at its own action dies as that action starts, before its host has come to rest. */
  readonly diesInActions?: boolean;
}

type Setting = Pick<Story, "contract" | "cast">;

export function randomStory(seed: number): Story {
  return withRival(withBadResumes(plainStory(seed), new Chance(seed, "resumes")));
}

/** The story with default settings, apart from a few contracts that keep `rerun: true`. Its draws leave the rest as it is. */
export function withDefaults(story: Story): Story {
  const { seed, contract, fault, flaky, hasRaces } = story;
  const reruns = contract.reruns && new Chance(contract.seed, "defaults").happens(0.25);
  const chance = new Chance(seed, "defaults");
  const unmarked = contract.steps.filter(
    (step) =>
      !hasEffect(story, step) &&
      !story.asked.includes(step) &&
      step !== flaky?.step &&
      step.by !== FAMILY &&
      (fault === undefined || step.label <= fault.at.label),
  );
  // Only the director keeps a device's other actions from answering in the instant of its death.
  const diesInActions =
    !hasRaces && contract.race === undefined && unmarked.length > 0 && chance.happens(0.5);
  const restarts = [...story.restarts];
  if (diesInActions) {
    const at = pick(chance, unmarked.slice(-2));
    restarts.splice(0, 1, { kind: "restarts", device: playersOf(story, at.by).join(), at });
  }
  return {
    ...story,
    contract: { ...contract, reruns },
    restarts,
    diesInActions,
    hasDefaults: true,
  };
}

function withRival(story: Story): Story {
  if (story.contract.race === undefined) return story;
  const [chance, [effect, message]] = [new Chance(story.seed, "rival"), story.contract.race.rival];
  return {
    ...story,
    undone: chance.happens(0.6) ? [...story.undone, effect] : story.undone,
    asked:
      chance.happens(0.6) && !playersOf(story, message.by).includes(SERVER)
        ? [...story.asked, message]
        : story.asked,
  };
}

/** For every second contract. Only a bad deployment keeps the server away for long. */
function withBadResumes(story: Story, chance: Chance): Story {
  if (story.contract.seed % 2 === 0) return story;
  const defect = chance.happens(0.25)
    ? undefined
    : pick<Defect>(chance, ["throws", "lacks an action", "lacks the version"]);
  const isLate = defect !== undefined && devicesOf(story).includes(SERVER) && chance.happens(0.4);
  return {
    ...story,
    defect,
    failsToResume: defect === undefined || chance.happens(0.3),
    fault:
      isLate && story.fault
        ? { ...story.fault, kind: "returns late", device: SERVER }
        : story.fault,
  };
}

function plainStory(seed: number): Story {
  const chance = new Chance(seed, "story");
  const contract = randomContract(Math.floor(seed / STORIES_PER_CONTRACT));
  const { steps } = contract;
  const setting = { contract, cast: randomCast(chance, contract) };
  const some = (share: number): readonly Step[] => steps.filter(() => chance.happens(share));
  const fault = chance.happens(0.9) ? randomFault(chance, setting) : undefined;
  const early = steps.filter(({ label }) => fault === undefined || label <= fault.at.label);
  const asked = some(0.3).filter(
    (step) =>
      !playersOf(setting, step.by).includes(SERVER) &&
      !(fault?.kind === "throws" && fault.at === step),
  );
  const story: Story = {
    seed,
    flaky: undefined,
    ...setting,
    undone: some(pick(chance, [0, 0.4, 0.7])),
    asked,
    fetching: some(0.15).filter((step) => !asked.includes(step)),
    onReplay: pick(chance, ["repeats", "differs", "throws", "hangs"]),
    restarts: Array.from({ length: pick(chance, [0, 0, 1, 1, 2]) }, () => ({
      kind: "restarts",
      device: pick(chance, [SERVER, ...devicesOf(setting)]),
      at: pick(chance, early.slice(-3)),
    })),
    fault,
    isImpatient: chance.happens(0.3),
    hasRaces: chance.happens(0.2),
  };
  return { ...story, flaky: randomFlaky(story) };
}

function randomFlaky(story: Story): Flaky | undefined {
  const chance = new Chance(story.seed, "stumbles");
  if (!chance.happens(0.4)) return undefined;
  const eventful = incidentsOf(story).map(({ at }) => at);
  const step = pick(chance, [...eventful, pick(chance, story.contract.steps)]);
  if (story.asked.includes(step)) return undefined;
  return { step, failures: pick(chance, [1, 2]), isHitInPause: chance.happens(0.7) };
}

function randomCast(chance: Chance, contract: Contract): Story["cast"] {
  for (;;) {
    const players = (role: string): readonly string[] =>
      role === FAMILY ? ["bob", "cy"] : [pick(chance, [SERVER, SERVER, "ann", "ann", "bob"])];
    const cast = Object.fromEntries(contract.roles.map((role) => [role, players(role)]));
    if (devicesOf({ contract, cast }).length > 1) return cast;
  }
}

export function randomFault(
  chance: Chance,
  setting: Setting,
  steps = setting.contract.steps,
): Incident {
  const devices = devicesOf(setting);
  const clients = devices.filter((device) => device !== SERVER);
  for (;;) {
    const at = pick(chance, [...steps, ...steps.slice(-2)]);
    const next = steps[steps.indexOf(at) + 1];
    const missingNext = next?.isOptional === true ? playersOf(setting, next.by) : [];
    const [kind, candidates] = pick<[Incident["kind"], readonly string[]]>(chance, [
      ["throws", playersOf(setting, at.by)],
      ["answers late", playersOf(setting, at.by)],
      ["rejects", at.to.flatMap((role) => playersOf(setting, role))],
      ["cancels", devices],
      ["leaves", clients],
      ["returns late", clients],
      ["returns late", missingNext.filter((device) => device !== SERVER)],
    ]);
    if (candidates.length > 0) return { kind, device: pick(chance, candidates), at };
  }
}

export function playersOf({ cast }: Setting, role: string): readonly string[] {
  return cast[role] ?? [];
}

export function rolesOf(setting: Setting, device: string): string[] {
  return setting.contract.roles.filter((role) => playersOf(setting, role).includes(device));
}

/** The devices that play a role. */
export function devicesOf(setting: Setting): readonly string[] {
  return DEVICES.filter((device) => rolesOf(setting, device).length > 0);
}

/** The devices that connect to a server. */
export function clientsOf(story: Story): readonly string[] {
  const inside = new Set([SERVER, ...(story.membersOnServer ?? [])]);
  return devicesOf(story).filter((device) => !inside.has(device));
}

/** @param named how a host names a device */
export function participantsOf(story: Story, named = (device: string) => device) {
  return Object.fromEntries(
    story.contract.roles.map((role) => {
      const players = playersOf(story, role).map(named);
      return [role, role === FAMILY ? players : players.join()];
    }),
  );
}

export function incidentsOf({ restarts, fault }: Story): readonly Incident[] {
  return fault === undefined ? restarts : [...restarts, fault];
}

/** Whether the step's actions and prompts wait for the director. */
export function isDirected(story: Story, step: Step): boolean {
  const { race } = story.contract;
  if (step === race?.upset?.at || step === race?.rival[1]) return true;
  const outside = incidentsOf(story).filter(({ kind }) => kind !== "throws" && kind !== "rejects");
  return !story.hasRaces || story.flaky?.step === step || outside.some(({ at }) => at === step);
}

export function isServerLate({ fault }: Story): boolean {
  return fault?.kind === "returns late" && fault.device === SERVER;
}

export function hasEffect(story: Story, step: Step): boolean {
  return step.once || story.undone.includes(step);
}

export function storyText(story: Story): string {
  const labels = (steps: readonly Step[]): string =>
    steps.map(({ label }) => label).join("") || "-";
  const plot = incidentsOf(story).map(({ device, kind, at }) => `${device} ${kind} at ${at.label}`);
  if (story.flaky !== undefined) {
    const { step, failures, isHitInPause } = story.flaky;
    plot.push(`${step.label} has ${failures} failures${isHitInPause ? ", hit in a pause" : ""}`);
  }
  const upset = story.contract.race?.upset;
  if (upset !== undefined) plot.push(`the rival wins at ${upset.at.label}, which ${upset.action}`);
  if (story.isImpatient) plot.push("waiting clients cancel at the end");
  if (story.defect !== undefined) plot.push(`an absent device ${story.defect}`);
  if (story.failsToResume === true) plot.push("each first resume fails");
  for (const member of story.membersOnServer ?? []) plot.push(`${member} is on the server`);
  if (story.diesInActions === true) plot.push("the first restart is sudden");
  if (story.hasRaces) plot.push("actions answer at once");
  return [
    contractText(story.contract),
    devicesOf(story)
      .map((device) => `${device} plays ${rolesOf(story, device).join(" and ")}`)
      .join("; "),
    `undo: ${labels(story.undone)}; ask: ${labels(story.asked)}; real wait: ${labels(story.fetching)}; a replay ${story.onReplay}`,
    plot.join("; ") || "nothing goes wrong",
  ].join("\n");
}
