/**
 * Random contracts on a server, each of whose other parties is a client. One that the generator accepts shows no party a
 * payload that its type lacks. One that it refuses does, once it says `sealed: false`. `PROGRAMS=N` runs N, from `SEED`.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import net from "node:net";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { generate } from "../../../codegen/generate.ts";
import { Cluster } from "../../hosts/server/cluster.ts";
import type { AnyProtocol } from "../../hosts/server/cluster.ts";
import { allowingRisks } from "../allow.ts";
import { complaints, sampledVersions } from "../../messages/compilers.ts";
import { seedOfRun, sized } from "../../seed.ts";
import { root } from "../../tidy/source.ts";
import { IMPORTS, opened, randomContract } from "./contract.ts";
import type { Contract } from "./contract.ts";
import { known, payloadsIn } from "./witness.ts";

const count = Number(process.env["PROGRAMS"] ?? sized(30, 1000));
const first = seedOfRun();
const seeds = Array.from({ length: count }, (_, index) => first + index);
const folder = mkdtempSync(join(root, ".fuzz-"));
const refusedSeeds = new Set<number>();
afterAll(() => rmSync(folder, { recursive: true }));

function written(name: string, source: string): string {
  mkdirSync(join(folder, name));
  const file = join(folder, name, `${name}.ts`);
  writeFileSync(file, `${IMPORTS}${allowingRisks(source)}\n`);
  return file;
}

beforeAll(() => {
  const files = seeds.map((seed) => written(`p${seed}`, randomContract(seed).source));
  for (const refusal of generate({ files, cwd: folder }).refused) {
    if (!/AURA183[12]/.test(refusal.message)) throw refusal;
    refusedSeeds.add(Number(/p(\d+)\.ts/.exec(refusal.where.source?.file ?? "")?.[1]));
  }
  const runnable = seeds.map((seed) => {
    const { source } = randomContract(seed);
    return written(`run${seed}`, refusedSeeds.has(seed) ? opened(source) : source);
  });
  const [refusal] = generate({ files: runnable, cwd: folder }).refused;
  if (refusal !== undefined) throw refusal;
}, 0);

/** Records all that the server sends on each new connection, which is that client's whole ledger. */
function tap(): readonly string[][] {
  const connections: string[][] = [];
  const dial = vi.mocked(net.connect).getMockImplementation() as () => net.Socket;
  vi.mocked(net.connect).mockImplementation(() => {
    const [socket, received] = [dial(), [] as string[]];
    const push = socket.push.bind(socket);
    socket.push = (chunk: Buffer | null) => (received.push(String(chunk)), push(chunk));
    connections.push(received);
    return socket;
  });
  return connections;
}

/** Plays a session, and lists the payloads that a party has in its ledger, history or receipt, but not in its actions. */
async function leaksOf(protocol: AnyProtocol, { roles }: Contract): Promise<readonly string[]> {
  known.clear();
  const holds = new Map<string, unknown>();
  const cluster = await Cluster.of("memory", protocol, {
    inputs: () => "shop",
    onReceipt: (receipt) => void holds.set("shop", receipt),
    ...("crowd" in roles && { families: { crowd: 2 } }),
  });
  const connections = tap();
  const parties = Object.entries(roles).flatMap(([role, kind]) =>
    role === "shop" ? [] : kind === "one" ? [[role, role]] : [1, 2].map((n) => [role, role + n]),
  );
  const runs = [];
  for (const [role = "", name = ""] of parties) {
    const { run } = cluster.connect({
      role,
      room: "desk",
      credential: name,
      inputs: name,
    } as never);
    runs.push({ name, run });
    await cluster.pass();
  }
  await cluster.pass(60, () => holds.has("shop"));
  for (const [index, { name, run }] of runs.entries()) {
    await run.result;
    const history = [];
    for await (const entry of run.history()) history.push(entry);
    holds.set(name, [connections[index]?.join(""), history, await run.receipt()]);
  }
  expect([holds.size, connections.length]).toEqual([parties.length + 1, parties.length]);
  return [...holds].flatMap(([party, held]) =>
    payloadsIn(JSON.stringify(held))
      .filter((payload) => known.get(party)?.has(payload) !== true)
      .map((payload) => `${party} has ${payload}`),
  );
}

it.each(seeds)(
  "contract %i is refused exactly if a party could read another's payload",
  async (seed) => {
    const contract = randomContract(seed);
    const path = join(folder, `run${seed}/generated/deal.protocol.ts`);
    const { deal } = (await import(path)) as { deal: AnyProtocol };
    const leaks = await leaksOf(deal, contract);
    expect(leaks.length > 0, `${leaks.join("\n")}\n${contract.source}`).toBe(
      refusedSeeds.has(seed),
    );
  },
);

it.each(sampledVersions)("TypeScript %s refuses the same contracts", async (version) => {
  const config = { extends: "../tsconfig.json", include: ["p*/*.ts", "run*"] };
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify(config));
  const found = await complaints(version, folder);
  expect(found.filter(({ text }) => !text.includes("sealed: true"))).toEqual([]);
  expect(new Set(found.map(({ program }) => program))).toEqual(
    new Set([...refusedSeeds].map((seed) => `p${seed}`)),
  );
  expect(refusedSeeds.size).toBeGreaterThan(count / 10);
  expect(refusedSeeds.size).toBeLessThan(count * 0.9);
});
