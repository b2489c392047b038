/** Votes on the values that other devices take from a counter. */
import { countProtocol } from "../../../../protocols/common.ts";
import { respondTo } from "../context.ts";
import type { AccountContext } from "../context.ts";

/** Marks the counters of this operation. An application that starts `countProtocol` itself also answers it itself. */
export const PREFIX = "61757261636e7472";

export function respondToCounts(context: AccountContext): void {
  const { agent, keeper, device } = context;
  respondTo(context, countProtocol, async (invitation) => {
    const { params, participants } = invitation.session;
    if (!params.relationship.startsWith(PREFIX)) return;
    if (participants.counter === device.id) agent.decline(invitation, "the caller is gone");
    else agent.join(invitation, { inputs: { keeper } });
  });
}
