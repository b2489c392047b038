/** An account over other network adapters of automerge-repo than its WebSocket. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Repo } from "@automerge/automerge-repo";
import { BroadcastChannelNetworkAdapter } from "@automerge/automerge-repo-network-broadcastchannel";
import { MessageChannelNetworkAdapter } from "@automerge/automerge-repo-network-messagechannel";
import { afterAll, expect, it, onTestFinished, vi } from "vitest";
import { Home, createAccount, joinAccount } from "../../../../hosts/device/index.ts";
import { accepted } from "../../../../dsl/index.ts";
import { pingPong } from "../../../fixtures/protocols/ping-pong/generated/ping-pong.protocol.ts";
import { idleClock } from "../../../idle-clock.ts";

const root = mkdtempSync(join(tmpdir(), "aura-adapters-"));
afterAll(() => rmSync(root, { recursive: true }));

const time = idleClock(200);
const policy = { change: () => true, derive: () => accepted, reshare: () => accepted };
/** A stock repository with nothing of ours in it, as a shared worker would have one. */
const worker = new Repo({ sharePolicy: async () => false });
afterAll(() => worker.networkSubsystem.disconnect());

function toWorker(): MessageChannelNetworkAdapter {
  const { port1, port2 } = new MessageChannel();
  worker.networkSubsystem.addNetworkAdapter(new MessageChannelNetworkAdapter(port1));
  return new MessageChannelNetworkAdapter(port2);
}

it.each([
  ["MessageChannel", toWorker],
  [
    "BroadcastChannel",
    (channelName: string) => new BroadcastChannelNetworkAdapter({ channelName }),
  ],
])("a device joins over a %s, and the two run a protocol", async (name, makeAdapter) => {
  const disconnects: unknown[] = [];
  const relayAdapter = (address: string) => {
    const adapter = makeAdapter(address);
    disconnects.push(vi.spyOn(adapter, "disconnect"));
    return adapter;
  };
  const errors: unknown[] = [];
  const options = { time, policy, onError: (error: unknown) => errors.push(error) };
  const first = { folder: join(root, name, "first"), relayAdapter };
  const second = { folder: join(root, name, "second"), relayAdapter };
  await createAccount(first, "first", name);
  await expect(Home.open({ ...options, folder: first.folder })).rejects.toThrow(/relayAdapter/);

  const pinger = await Home.open({ ...options, ...first });
  onTestFinished(() => pinger.close());
  const { code } = await pinger.invite();
  await joinAccount(second, "second", code, time);
  const ponger = await Home.open({ ...options, ...second });
  onTestFinished(() => ponger.close());

  const participants = { pinger: "first", ponger: "second" };
  const run = pinger.account.agent.start(pingPong, {
    params: { rounds: 2 },
    participants,
    pace: 60,
  });
  const { agent } = ponger.account;
  const answered = agent.join(await agent.invitations(pingPong).next(), {});
  await Promise.all([run.result, answered.result]);
  await expect
    .poll(() => agent.ledger.state.sessions())
    .toMatchObject([{ status: "Completed", blamed: [] }]);
  expect(errors).toEqual([]);

  // Nothing stays connected, not even for the invitation that nobody has withdrawn.
  await Promise.all([pinger.close(), ponger.close()]);
  for (const disconnect of disconnects) expect(disconnect).toHaveBeenCalled();
});
