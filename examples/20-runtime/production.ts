/**
 * The same scripts with the system's randomness, the wall clock and replicated ledgers, and one `ProtocolContext` for
 * each role. `home.derive(request)` does this for an application, with storage and a relay.
 */
import { accepted } from "aura-choreography/dsl";
import { aboutKey, dkdScripts, genesisScripts } from "aura-choreography/protocols";
import { ProtocolContext, localAgents, toHex } from "aura-choreography/runtime";
import type { DeviceAgent } from "aura-choreography/runtime";
import { Shares, names, participants, request } from "./account.ts";
import { newSession } from "./session.ts";

const agents = localAgents(...names);
const [alice] = agents;
const shares = new Shares(alice.ledger.account);
// Both protocols have sealed steps, which need each receiver's public key.
await Promise.all(agents.map((agent) => agent.offerSealingKey()));
await alice.whenSealable(names);

const params = { keyset: "dkd", threshold: 2 };
const generation = newSession(alice, genesisScripts, { member: names }, params);
await Promise.all(
  agents.map((agent) =>
    agent.run(generation, genesisScripts, shares.genesisInputs(agent.device.id)),
  ),
);

const key = aboutKey(shares.of("alice").publicPackage);
const session = newSession(alice, dkdScripts, participants, key);

async function derive(agent: DeviceAgent, role: keyof typeof dkdScripts): Promise<string> {
  const { device, ledger, time } = agent;
  const context = await ProtocolContext.open({
    session,
    script: dkdScripts[role],
    scripts: dkdScripts,
    device,
    ledger,
    time,
    inputs: { key: shares.of(device.id), approve: () => accepted, request },
  });
  const { result } = await context.run();
  return `${device.id} ${toHex(result.publicKey).slice(0, 8)}`;
}

const [, ...keys] = await Promise.all([
  derive(alice, "coordinator"),
  ...agents.map((agent) => derive(agent, "participant")),
]);
console.log(`Production: ${keys.join(", ")}`);
