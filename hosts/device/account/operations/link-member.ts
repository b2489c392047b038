/** This device's part in a link that another device of the account coordinates. */
import { linkProtocol } from "../../../../protocols/index.ts";
import type { LinkDevice } from "../../../../protocols/index.ts";
import { unixClock, voterIds } from "../calls.ts";
import { respondTo } from "../context.ts";
import type { KeyContext } from "../key-change/context.ts";
import { askPolicy } from "../policy.ts";

export const now = (): number => unixClock().epoch();

export function respondToLinks(context: KeyContext): void {
  const { agent, keys, policy, device, signal } = context;
  const approve: LinkDevice["approve"] = (...asked) => askPolicy(policy, "link", ...asked);
  respondTo(context, linkProtocol, async (invitation) => {
    const {
      params,
      participants: { coordinator },
    } = invitation.session;
    // An application that starts `linkProtocol` itself also answers it itself.
    if (!("managed" in params)) return;
    if (coordinator === device.id) return agent.decline(invitation, "the caller is gone");
    if (!voterIds(context).includes(coordinator))
      return agent.decline(invitation, "only the account's devices can link it");
    const key = await keys.shareOf(params);
    if (signal.aborted) return;
    if (key === undefined) agent.decline(invitation, "this device has no share of the key");
    else agent.join(invitation, { inputs: { key, now, approve } });
  });
}
