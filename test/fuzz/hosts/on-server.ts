/** A story retold for a server that plays its people's roles, and asks them for their steps. */
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import { FAMILY, pick } from "./contract.ts";
import { SERVER, devicesOf, playersOf } from "./story.ts";
import type { Incident, Story } from "./story.ts";

/** In some stories, people keep their clients. A family moves as a whole. */
const STAYING = [[], [], [], ["ann"], ["bob", "cy"]];

export function onServer(story: Story): Story {
  const chance = new Chance(story.seed, "on the server");
  const staying = pick<readonly string[]>(chance, STAYING);
  const moved = new Set(
    devicesOf(story).filter((each) => each !== SERVER && !staying.includes(each)),
  );
  const { contract, fault, flaky, fetching } = story;
  const players = (role: string) =>
    playersOf(story, role).map((device) => (moved.has(device) ? partyOf(device, role) : device));
  const retold = (incident: Incident) =>
    moved.has(incident.device) ? withoutDevice(story, incident) : incident;
  const coded = new Set([...fetching, flaky?.step, fault?.kind === "throws" && fault.at]);
  const asked = [...contract.steps, ...(contract.race?.rival.slice(1) ?? [])].filter(
    (step) => playersOf(story, step.by).some((each) => moved.has(each)) && !coded.has(step),
  );
  return {
    ...story,
    cast: Object.fromEntries(contract.roles.map((role) => [role, players(role)])),
    membersOnServer: playersOf(story, FAMILY).filter((each) => moved.has(each)),
    asked: [...new Set([...story.asked, ...asked])],
    restarts: story.restarts.map(retold),
    fault: fault && retold(fault),
  };
}

/** The server's single roles are one party, and each member of a family is another. */
function partyOf(person: string, role: string): string {
  return role === FAMILY ? person : SERVER;
}

/** Only the server can restart or cancel. A person who was away answers late; at the step of another, the server cancels instead. */
function withoutDevice(story: Story, { kind, device, at }: Incident): Incident {
  if (kind === "restarts" || kind === "cancels") return { kind, device: SERVER, at };
  const roles = kind === "rejects" ? at.to : [at.by];
  const role = roles.find((each) => playersOf(story, each).includes(device));
  if (role === undefined) return { kind: "cancels", device: SERVER, at };
  const isAway = kind === "leaves" || kind === "returns late";
  return { kind: isAway ? "answers late" : kind, device: partyOf(device, role), at };
}
