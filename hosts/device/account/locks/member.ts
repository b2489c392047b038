/** A device's part in the locks of others, and in those that an earlier run of its own left behind. */
import { takeLockProtocol } from "../../../../protocols/common.ts";
import { respondTo } from "../context.ts";
import type { AccountContext } from "../context.ts";
import { AbandonedLocks } from "./abandoned.ts";

export function respondToLocks(context: AccountContext): void {
  const { agent, keeper, device, signal, onError } = context;
  respondTo(context, takeLockProtocol, async (invitation) => {
    const isOwn = invitation.session.participants.holder === device.id;
    if (isOwn) agent.decline(invitation, "the caller is gone");
    else agent.join(invitation, { inputs: { keeper } });
  });
  new AbandonedLocks(keeper, device.id).watch(signal, onError);
}
