/** Retells a story of `test/fuzz/hosts`, so that it can be played in every form. The forms replace its server's restarts. */
import { FAMILY, OPTIONAL_WITHIN, sourceOf } from "../hosts/contract.ts";
import { SERVER, clientsOf, incidentsOf, rolesOf } from "../hosts/story.ts";
import type { Story as HostsStory } from "../hosts/story.ts";
import { SECONDS } from "./contract.ts";
import type { Action, Incident, Story } from "./story.ts";

const INCIDENTS: Readonly<Record<string, Incident["kind"]>> = {
  cancels: "cancel",
  restarts: "reload",
  leaves: "close",
  "returns late": "close",
};

export function fromHosts(story: HostsStory): Story {
  const { seed, contract, fault, onReplay } = story;
  if (contract.race !== undefined || contract.roles.includes(FAMILY) || fault?.kind === "rejects")
    throw new RangeError(
      `story ${seed} has a race, a family or a rejection, which cannot be retold`,
    );
  const actions = contract.steps.map((step): Action => ({
    ...step,
    isLocal: step.verb === "local",
    place: {},
    kind: story.asked.includes(step) ? "prompt" : "job",
    hasUndo: story.undone.includes(step),
    throws: fault?.kind === "throws" && fault.at === step,
    waits: [Number(fault?.kind === "answers late" && fault.at === step)],
  }));
  // A round takes longer than the shortest of the original deadlines.
  const source = sourceOf(contract).replaceAll(
    /within: "(\d+)s"/g,
    (_, seconds: string) => `within: "${(Number(seconds) * SECONDS.within) / OPTIONAL_WITHIN}s"`,
  );
  return {
    seed,
    contract: { ...contract, source, steps: actions },
    clients: Object.fromEntries(clientsOf(story).map((client) => [client, rolesOf(story, client)])),
    actions,
    incidents: incidentsOf(story).flatMap(({ kind: original, device, at }) => {
      const kind = INCIDENTS[original];
      return kind === undefined || (device === SERVER && kind !== "cancel")
        ? []
        : { kind, who: device, at: at.label };
    }),
    onReplay,
  };
}
