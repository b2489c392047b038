/** A story retold so that the rival block wins, part-way through the main block. */
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import { pathOf, pick } from "./contract.ts";
import type { Step, Upset } from "./contract.ts";
import { SERVER, clientsOf, devicesOf, randomFault, randomStory, withDefaults } from "./story.ts";
import type { Incident, Story } from "./story.ts";

export function defaultStoryOf(seed: number): Story {
  return withDefaults(storyOf(seed));
}

/** The rival wins in every second story with a race. */
export function storyOf(seed: number): Story {
  const story = randomStory(seed);
  const { race } = story.contract;
  if (race === undefined || seed % 2 === 1) return story;
  const chance = new Chance(seed, "upset");
  const upset: Upset = {
    at: pick(chance, race.main.length > 1 ? race.main.slice(1) : race.main),
    action: pick(chance, ["answers", "answers", "lingers", "throws"]),
  };
  const contract = { ...story.contract, race: { ...race, upset } };
  const [, winning] = race.rival;
  const later = pathOf(contract).filter(({ label }) => label > winning.label);
  const fault = faultAround(chance, story, [upset.at, winning], later);
  const moments = [upset.at, winning, ...later.slice(0, 1)].filter(
    ({ label }) => fault === undefined || label <= fault.at.label,
  );
  return {
    ...story,
    contract,
    undone: [
      ...story.undone.filter((step) => !race.main.includes(step)),
      ...race.main.filter(({ once }) => chance.happens(once ? 0.4 : 0.7)),
    ],
    asked: story.asked.filter((step) => fault?.kind !== "throws" || fault.at !== step),
    flaky: story.flaky?.step === upset.at ? undefined : story.flaky,
    restarts: Array.from({ length: pick(chance, [0, 1, 1, 2]) }, () => ({
      kind: "restarts",
      device: pick(chance, [SERVER, ...devicesOf(story)]),
      at: pick(chance, moments),
    })),
    fault,
  };
}

/** An earlier fault would end most sessions before their race does. */
function faultAround(
  chance: Chance,
  story: Story,
  moments: readonly Step[],
  later: readonly Step[],
): Incident | undefined {
  if (chance.happens(0.35)) return undefined;
  if (later.length > 0 && chance.happens(0.5)) return randomFault(chance, story, later);
  const kind = pick<Incident["kind"]>(chance, [
    "leaves",
    "returns late",
    "returns late",
    "cancels",
  ]);
  const device = pick(chance, kind === "cancels" ? devicesOf(story) : clientsOf(story));
  return { kind, device, at: pick(chance, moments) };
}
