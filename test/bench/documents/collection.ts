/** Many small documents: one device creates them, another finds them all at once, and the first edits one. */
import { sum } from "../timing.ts";
import { cpuAtRest, deploy } from "./deployment.ts";
import type { Deployment, Side } from "./deployment.ts";
import { printComparison } from "./table.ts";
import type { Columns } from "./table.ts";
import type { Collection } from "./workloads.ts";

/** Of the server, the writer and the reader. */
interface Cost {
  /** Milliseconds. */
  readonly cpu: readonly number[];
  /** Live bytes afterwards, with the program's code. */
  readonly heap: readonly number[];
  /** Live bytes of buffers and of WebAssembly's memory. */
  readonly external: readonly number[];
}

const EDITS = "200 edits in 200 messages";

const ofDevices = (figures: readonly number[]): number => sum(figures.slice(1));

const columns: Columns<Cost> = {
  "CPU ms": ({ cpu }) => sum(cpu),
  "devices' CPU": ({ cpu }) => ofDevices(cpu),
  "heap MB": ({ heap }) => sum(heap) / 1e6,
  "devices' heap": ({ heap }) => ofDevices(heap) / 1e6,
  "with external": ({ heap, external }) => (ofDevices(heap) + ofDevices(external)) / 1e6,
};

export async function benchCollection(
  name: string,
  { count, hasStorage }: Collection,
  print: (line: string) => void,
): Promise<void> {
  const measure = (side: Side) =>
    deploy({ side, workload: EDITS, hasStorage }, (deployment) => phases(count, deployment));
  const [plain, aura] = [await measure("plain"), await measure("aura")];
  for (const phase of ["create", "find", "edit"] as const)
    printComparison(`${name}: ${phase}`, columns, [plain[phase], aura[phase]], print);
}

async function phases(count: number, deployment: Deployment) {
  const { writer, reader } = deployment;
  await writer.ask({ kind: "create" });
  let urls: readonly string[] = [];
  const create = await costOf(deployment, async () => {
    urls = (await writer.ask({ kind: "fill", count })).split(",");
  });
  const find = await costOf(deployment, () => reader.ask({ kind: "find", urls }));
  const edit = await costOf(deployment, () => writer.ask({ kind: "write" }));
  if ((await writer.ask({ kind: "heads" })) !== (await reader.ask({ kind: "heads" })))
    throw new Error(`${count} documents: the reader lacks changes`);
  return { create, find, edit };
}

/** From rest to rest. The garbage collection for the memory's figures does not count as CPU time. */
async function costOf(deployment: Deployment, work: () => Promise<unknown>): Promise<Cost> {
  const { server, writer, reader } = deployment;
  const before = await cpuAtRest(deployment);
  await work();
  const cpu = (await cpuAtRest(deployment)).map((after, at) => after - (before[at] ?? 0));
  const read = (probe: "heapUsed" | "external") =>
    Promise.all([server, writer, reader].map(async ({ ask }) => Number(await ask(probe))));
  return { cpu, heap: await read("heapUsed"), external: await read("external") };
}
