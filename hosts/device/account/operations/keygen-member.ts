/** This device's part in every distributed key generation. */
import { genesisProtocol } from "../../../../protocols/common.ts";
import type { GenesisDevice } from "../../../../protocols/index.ts";
import { askWhileWanted } from "../asking.ts";
import { respondTo } from "../context.ts";
import type { Consent } from "../key-change/consent.ts";
import type { KeyContext } from "../key-change/context.ts";
import { abortedBy } from "../session-log.ts";

export function genesisInputs({ ledger, shares }: KeyContext): GenesisDevice {
  return { account: ledger.account, save: (share) => shares.save(share) };
}

export function respondToKeyGeneration(context: KeyContext, consent: Consent): void {
  const { agent, ledger, signal, device } = context;
  respondTo(context, genesisProtocol, async (invitation) => {
    const { from: proposer, session } = invitation;

    const request = { ...session.params, members: session.participants.member, proposer };
    const isLate = (): boolean => abortedBy(ledger, session, "member").includes(proposer);
    const isApproved =
      proposer === device.id ||
      ledger.events({ session: session.id, step: "Commit", authors: [device.id] }).length > 0 ||
      (
        await askWhileWanted({ ledger, signal, isLate }, (asking) =>
          consent.toGenerate(request, asking),
        )
      )?.accepted;
    if (signal.aborted) return;
    if (isApproved === true) agent.join(invitation, { inputs: genesisInputs(context) });
    else agent.decline(invitation, "this device does not approve of the key");
  });
}
