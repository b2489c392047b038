/** A simulation fixture in which owners veto at random times, some of them too late. */
import { trialOf } from "aura-choreography/testing";
import { helper } from "./generated/cooldown.helper.ts";
import { owner } from "./generated/cooldown.owner.ts";

export const trial = trialOf({
  scripts: { helper, owner },
  begin: ({ devices, random }) => {
    const ids = devices.map(({ id }) => id);
    const vetoes = new Map(ids.map((id) => [id, random(1)[0] ?? 0]));
    const [first = ""] = ids;
    return {
      participants: { helper: first, owner: ids.slice(-4) },
      params: { device: "a tablet" },
      cancels: ({ id }) => {
        const epoch = vetoes.get(id) ?? 0;
        // Most owners never veto, and the helper never cancels its own request.
        return id === first || epoch > 100 ? undefined : epoch;
      },
    };
  },
});
