/**
 * Leaves the sessions of a removed device's `sign`, `signBytes`, `derive` and `link` calls, which closes
 * their questions to this device's user. That device cannot withdraw them, since its events are refused.
 */
import { dkdProtocol, linkProtocol, signingProtocol } from "../../../protocols/index.ts";
import { bytesSigning } from "../../../protocols/signing/bytes-signing.ts";
import { membersOf } from "../../../runtime/event/session.ts";
import { cancelRun } from "../../../runtime/session/run/cancel.ts";
import type { AccountContext } from "./context.ts";
import { idsOf } from "./sharing.ts";

const PROTOCOLS: ReadonlySet<string> = new Set(
  [dkdProtocol, linkProtocol, signingProtocol, bytesSigning].map(({ name }) => name),
);

export function leaveAbandonedCalls({ agent, ledger, device, reconciler }: AccountContext): void {
  let checked = ledger.state.constitution.hash;
  reconciler.watch(() => {
    const { hash, former } = ledger.state.constitution;
    if (hash === checked) return;
    checked = hash;
    for (const run of agent.playing) {
      if (!PROTOCOLS.has(run.session.protocol)) continue;
      const [caller = device.id] = membersOf(run.session.participants, "coordinator");
      if (caller !== device.id && idsOf(former).includes(caller))
        cancelRun(run, "Cancelled", `${caller} was removed`);
    }
  });
}
