/** Three simulated devices generate a shared key, and derive a key from it. The seed decides everything. */
import { accepted } from "aura-choreography/dsl";
import { aboutKey, dkdScripts, genesisScripts } from "aura-choreography/protocols";
import { toHex } from "aura-choreography/runtime";
import { bytes, fits, record } from "aura-choreography/runtime/schema";
import { ProtocolExecutor, Simulation, trialOf } from "aura-choreography/simulator";
import { Shares, names, participants, request } from "./account.ts";

const derivedKey = record({ secretKey: bytes(32), publicKey: bytes(32), checkValue: bytes(16) });

async function simulate(seed: number): Promise<void> {
  const simulation = new Simulation(seed);
  simulation.addAccountWithDevices(names);
  const executor = new ProtocolExecutor(simulation);
  const shares = new Shares(simulation.roster.account);

  const generation = trialOf({
    scripts: genesisScripts,
    begin: () => ({
      params: { keyset: "dkd", threshold: 2 },
      inputs: ({ id }) => shares.genesisInputs(id),
    }),
  });
  await executor.run(generation);

  const derivation = trialOf({
    scripts: dkdScripts,
    begin: () => ({
      participants,
      params: aboutKey(shares.of("alice").publicPackage),
      inputs: ({ id }) => ({ key: shares.of(id), approve: () => accepted, request }),
    }),
  });
  const ends = await executor.run(derivation);
  const keys = ends
    .filter(({ role }) => role === "participant")
    .map(({ device, result, error }) => {
      if (!fits(derivedKey, result)) throw new Error(`${device} has no key`, { cause: error });
      return `${device} ${toHex(result.publicKey).slice(0, 8)}`;
    });
  console.log(`Seed ${seed}: ${keys.join(", ")}`);
}

for (const seed of [42, 42, 7]) await simulate(seed);
