import { openSession, sealingKeysFor } from "aura-choreography/runtime";
import type { DeviceAgent, Participants, ScriptsByRole, Session } from "aura-choreography/runtime";

/**
 * Creates a session in the agent's account. Every participant must be given the same session
 * object.
 */
export function newSession(
  { device, ledger }: DeviceAgent,
  protocol: ScriptsByRole,
  participants: Participants,
  params: object,
): Session {
  const scripts = Object.values(protocol);
  const [script] = scripts;
  if (script === undefined) throw new Error("the protocol has no role");
  return openSession({
    roster: { account: ledger.account, constitution: ledger.state.constitution },
    script,
    participants,
    params,
    nonce: device.random(16),
    sealingKeys: sealingKeysFor(scripts, participants, ledger),
  });
}
