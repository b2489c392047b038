/** The devices of an account, each with its own replica of the ledger, joined by in-process channels. */
import type { Protocol } from "aura-choreography/dsl/types";
import {
  DeviceAgent,
  MemoryLedger,
  accountRoster,
  inProcessChannel,
  publicSide,
  replicate,
} from "aura-choreography/runtime";
import type { Device, Observer, Participants, TimeSource } from "aura-choreography/runtime";

export interface Fleet {
  /** The account's id, in hex. */
  readonly account: string;
  readonly devices: readonly Device[];
  /**
   * Runs a session that the first device starts and the others join. Returns their results in
   * device order.
   */
  readonly run: <Params extends object, Who extends Participants, Brought extends object, Result>(
    protocol: Protocol<Params, Who, Brought, Result>,
    about: { readonly params: Params; readonly participants: Who },
    inputs: (index: number) => Brought,
  ) => Promise<readonly Result[]>;
  /** Disconnects the replicas. */
  close(): void;
}

/** Opens a replica for every device and connects each pair of them. */
export async function openFleet(
  devices: readonly Device[],
  time: TimeSource,
  observe: Observer,
): Promise<Fleet> {
  const roster = accountRoster(devices.map(publicSide));
  const stations = devices.map((device) => {
    const ledger = new MemoryLedger(roster);
    return { device, ledger, agent: new DeviceAgent({ device, ledger, time, observe }) };
  });
  const closers = stations.flatMap((station, index) =>
    stations.slice(index + 1).flatMap((other) => {
      const [near, far] = inProcessChannel();
      return [
        replicate(station.ledger, near, other.device.id),
        replicate(other.ledger, far, station.device.id),
        near,
      ];
    }),
  );
  const agents = stations.map(({ agent }) => agent);
  await Promise.all(agents.map((agent) => agent.offerSealingKey()));
  await agents[0]?.whenSealable(devices.map(({ id }) => id));
  return {
    account: roster.account,
    devices,
    run: (protocol, about, inputs) => runOn(agents, protocol, about, inputs),
    close: () => {
      for (const closer of closers) closer.close();
    },
  };
}

async function runOn<Result>(
  [first, ...others]: readonly DeviceAgent[],
  protocol: Protocol<object, Participants, object, Result>,
  about: { readonly params: object; readonly participants: Participants },
  inputs: (index: number) => object,
): Promise<readonly Result[]> {
  const run = first?.start(protocol, { ...about, inputs: inputs(0) });
  const joined = others.map(async (agent, index) => {
    const invitation = await agent.invitations(protocol).next();
    return agent.join(invitation, { inputs: inputs(index + 1) }).result;
  });
  return Promise.all([...(run === undefined ? [] : [run.result]), ...joined]);
}
