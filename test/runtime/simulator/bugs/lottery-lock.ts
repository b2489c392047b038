/** A lock for the lowest ticket, as each device sees it among the first requests: there are two winners. */
import type { Collected } from "../../../../dsl/model/action.ts";
import { trialOf } from "../../../../runtime/simulator/index.ts";
import { compute, gather, say, scriptOf } from "../../scripts.ts";

interface Known {
  readonly self: string;
  readonly Request: Collected<unknown>;
}

const hasLock = ({ self, Request }: Known) =>
  Request.map(({ author }) => author).toSorted()[0] === self;

export const trial = trialOf({
  scripts: {
    member: scriptOf(
      "member",
      say("Request", "lock"),
      gather("Request", "member", 2),
      // What a device does with the lock is no result: no two devices are to have the same.
      compute("HasLock", hasLock),
      compute("Done", () => "done"),
    ),
  },
  holds: (ends) => {
    const holders = ends.filter(({ facts }) => facts?.["HasLock"] === true);
    return holders.length > 1 ? `${holders.length} devices hold the lock` : undefined;
  },
});
