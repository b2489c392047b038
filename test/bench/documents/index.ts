/** `documents(home)` through `aura relay`, beside two plain `Repo`s and a sync server. Each party is a process. */
import { sum } from "../timing.ts";
import { benchCollection } from "./collection.ts";
import { cpuAtRest, deploy } from "./deployment.ts";
import type { Deployment, Side } from "./deployment.ts";
import { printComparison } from "./table.ts";
import type { Columns } from "./table.ts";
import { collections, workloads } from "./workloads.ts";

interface Cost {
  /** Milliseconds of CPU time. */
  readonly devices: number;
  readonly server: number;
  /** The part of `devices` that is spent inside `handle.change`. */
  readonly editing: number;
  readonly wire: number;
}

type Result = Cost & { readonly stored: number };

const columns: Columns<Result> = {
  "CPU ms": ({ devices, server }) => devices + server,
  "without edits": ({ devices, server, editing }) => devices + server - editing,
  devices: ({ devices }) => devices,
  server: ({ server }) => server,
  "wire kB": ({ wire }) => wire / 1000,
  "stored kB": ({ stored }) => stored / 1000,
};

/** `WORKLOAD` selects the workloads whose names contain it. */
export async function benchDocuments(print: (line: string) => void): Promise<void> {
  for (const name of Object.keys(workloads).filter(isSelected)) {
    const measure = (side: Side) =>
      deploy({ side, workload: name, hasStorage: false }, (deployment) => sync(name, deployment));
    printComparison(name, columns, [await measure("plain"), await measure("aura")], print);
  }
  for (const [name, collection] of Object.entries(collections))
    if (isSelected(name)) await benchCollection(name, collection, print);
}

function isSelected(name: string): boolean {
  return name.includes(process.env["WORKLOAD"] ?? "");
}

/** Measures from rest to rest, so that snapshots and saves after the last edit count too. */
async function sync(workload: string, deployment: Deployment): Promise<Cost> {
  const { writer, reader, bytes } = deployment;
  const rest = () => cpuAtRest(deployment);
  const isLate = workloads[workload]?.isReadLater === true;
  const url = await writer.ask({ kind: "create" });
  await rest();
  if (!isLate) await reader.ask({ kind: "find", urls: [url] });
  const [[serverBefore = 0, ...before], bytesBefore] = [await rest(), bytes()];
  const editing = Number(await writer.ask({ kind: "write" }));
  if (isLate) await rest().then(() => reader.ask({ kind: "find", urls: [url] }));
  const [serverAfter = 0, ...after] = await rest();
  const wire = bytes() - bytesBefore;
  if ((await writer.ask({ kind: "heads" })) !== (await reader.ask({ kind: "heads" })))
    throw new Error(`${workload}: the reader lacks changes`);
  return { devices: sum(after) - sum(before), server: serverAfter - serverBefore, editing, wire };
}
