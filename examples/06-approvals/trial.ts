/** People who take between no time and too long to answer, and say no now and then. */
import { trialOf } from "aura-choreography/simulator";
import { approver } from "./generated/approvals.approver.ts";
import { clerk } from "./generated/approvals.clerk.ts";
import { AnswerRequest } from "./events.ts";

export const trial = trialOf({
  scripts: { clerk, approver },
  begin: ({ devices, random }) => {
    const ids = devices.map(({ id }) => id);
    const moods = new Map(ids.map((id) => [id, random(2)]));
    return {
      participants: { clerk: ids[0] ?? "", approver: ids.slice(-3) },
      params: { to: "the baker", cents: 1250 },
      inputs: ({ id }, time) => {
        const [patience = 0, mood = 0] = moods.get(id) ?? [];
        const approves = (): Promise<boolean> =>
          new Promise((resolve) => {
            time.at(time.epoch() + (patience % 64), () => resolve(mood % 4 > 0));
          });
        return { approves };
      },
    };
  },
  holds: (ends, events) => {
    // A clerk that errs may name anybody.
    const paid = ends.find(({ role }) => role === "clerk")?.result;
    const refused = events.filter(
      ({ type, payload }) => type === AnswerRequest.name && isNo(payload),
    );
    const wronged = refused.find(({ author }) => paid?.approvedBy.includes(author) === true);
    return wronged && `${wronged.author} said no, and is named as an approver`;
  },
});

function isNo(payload: unknown): boolean {
  return (
    typeof payload === "object" && payload !== null && "yes" in payload && payload.yes === false
  );
}
