/** Plain `Repo`s and the published sync server, with no relay. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Repo } from "@automerge/automerge-repo";
import { WebSocketClientAdapter } from "@automerge/automerge-repo-network-websocket";
import { expect, onTestFinished, test } from "vitest";

import { replicateWith } from "../../../../hosts/automerge/index.ts";
import { escrow } from "../../../fixtures/protocols/escrow/generated/escrow.protocol.ts";
import { DeviceAgent, MemoryLedger, accountRoster } from "../../../../runtime/index.ts";
import { publicSide, virtualClock } from "../../../../runtime/index.ts";
import { makeDevice } from "../../../runtime/stage.ts";
import { root } from "../../../tidy/source.ts";
import { settled } from "./fixtures.ts";

/** The server has no option for its address, and would listen on every interface. */
const ON_LOOPBACK = `
  import { Server } from "node:net";
  const { listen } = Server.prototype;
  console.log = () => undefined;
  Server.prototype.listen = function () {
    return listen.call(this, 0, "127.0.0.1", () => process.stdout.write(String(this.address().port)));
  };
  await import("@automerge/automerge-repo-sync-server");`;

async function syncServer(): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), "aura-sync-server-"));
  const server = spawn(process.execPath, ["--input-type=module", "--eval", ON_LOOPBACK], {
    cwd: root,
    env: { ...process.env, DATA_DIR: folder },
    stdio: ["ignore", "pipe", "inherit"],
  });
  const exited = once(server, "exit");
  onTestFinished(async () => {
    server.kill();
    await exited;
    rmSync(folder, { recursive: true, force: true });
  });
  const [port]: unknown[] = await once(server.stdout, "data");
  return `ws://127.0.0.1:${String(port)}`;
}

/** A `Repo` that outlived a failed test would redial, and throw, during later test files. */
function connected(url: string) {
  const repo = new Repo({ network: [new WebSocketClientAdapter(url)] });
  let stopped: Promise<void> | undefined;
  const shutdown = () => (stopped ??= repo.shutdown());
  onTestFinished(shutdown);
  return { repo, shutdown };
}

const roster = accountRoster(
  ["buyer", "seller", "arbiter"].map((id) => publicSide(makeDevice(id))),
);

function agentOn(handle: Parameters<typeof replicateWith>[1], id: string) {
  const [ledger, time] = [new MemoryLedger(roster), virtualClock()];
  const replicator = replicateWith(ledger, handle, { time });
  onTestFinished(() => replicator.close());
  return new DeviceAgent({ device: makeDevice(id), ledger, time });
}

test("a choreography finishes between two Repos, and a ledger outlives their shutdown", async () => {
  const url = await syncServer();
  const [near, far] = [connected(url), connected(url)];
  const created = near.repo.create({ title: "A clock" });
  // The document is unavailable until this Repo is connected and the server has a copy.
  const found = await far.repo.find<{ title: string }>(created.url, {
    allowableStates: ["ready", "unavailable"],
  });
  await found.whenReady();
  const buyer = agentOn(created, "buyer");
  const others = [agentOn(found, "seller"), agentOn(found, "arbiter")];

  const inputs = { complaint: "it does not tick", decides: "buyer" } as const;
  const sale = buyer.start(escrow, {
    params: { item: "a clock", cents: 9900 },
    participants: { buyer: "buyer", seller: "seller", arbiter: "arbiter" },
    inputs,
  });
  const joined = others.map(
    async (agent) => agent.join(await agent.invitations(escrow).next(), { inputs }).result,
  );
  expect(await Promise.all([sale.result, ...joined])).toEqual(["buyer", "buyer", "buyer"]);
  expect(found.doc().title).toBe("A clock");

  await Promise.all([near.shutdown(), far.shutdown()]);
  const before = Object.keys(created.doc()).length;
  await buyer.offerSealingKey();
  await settled();
  expect(Object.keys(created.doc()).length).toBeGreaterThan(before);
});
