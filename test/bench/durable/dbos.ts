/** The same work on DBOS, which is installed into a temporary folder and is no dependency of this package. */
import { execFileSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import type { Contender } from "./contender.ts";

const PACKAGE = "@dbos-inc/dbos-sdk";
export const DBOS_VERSION = "5.3.0";

type Workflow<Args extends unknown[]> = (...args: Args) => Promise<void>;

/** The part of its API that is used here. */
interface Dbos {
  readonly workflowID: string;
  setConfig(config: { name: string; systemDatabaseUrl: string; logLevel: string }): void;
  launch(): Promise<void>;
  shutdown(): Promise<void>;
  registerWorkflow<Args extends unknown[]>(
    run: Workflow<Args>,
    config: { name: string },
  ): Workflow<Args>;
  startWorkflow<Args extends unknown[]>(
    workflow: Workflow<Args>,
  ): (...args: Args) => Promise<{ workflowID: string; getResult(): Promise<void> }>;
  runStep<Result>(step: () => Promise<Result>, config: { name: string }): Promise<Result>;
  send(workflow: string, message: unknown): Promise<void>;
  recv<Message>(): Promise<Message | null>;
}

interface Stroke {
  readonly stroke: number;
  readonly replyTo?: string;
}

export async function startDbos(folder: string, systemDatabaseUrl: string): Promise<Contender> {
  const dbos = install(folder);
  const receive = async (stroke: number): Promise<Stroke> => {
    const message = await dbos.recv<Stroke>();
    if (message?.stroke !== stroke) throw new Error(`stroke ${stroke} did not arrive`);
    return message;
  };
  const pong = async (rounds: number): Promise<void> => {
    for (let turn = 0; turn < rounds; turn += 1) {
      const { stroke, replyTo = "" } = await receive(2 * turn);
      await dbos.send(replyTo, { stroke: stroke + 1 });
    }
  };
  const ping = async (rounds: number, peer: string): Promise<void> => {
    for (let turn = 0; turn < rounds; turn += 1) {
      await dbos.send(peer, { stroke: 2 * turn, replyTo: dbos.workflowID });
      await receive(2 * turn + 1);
    }
  };
  const work = async (count: number): Promise<void> => {
    for (let turn = 0; turn < count; turn += 1)
      await dbos.runStep(async () => turn, { name: "chore" });
  };
  const ponger = dbos.registerWorkflow(pong, { name: "ponger" });
  const pinger = dbos.registerWorkflow(ping, { name: "pinger" });
  const steps = dbos.registerWorkflow(work, { name: "chores" });
  dbos.setConfig({ name: "bench", systemDatabaseUrl, logLevel: "error" });
  await dbos.launch();
  return {
    rally: async (rounds) => {
      const peer = await dbos.startWorkflow(ponger)(rounds);
      await pinger(rounds, peer.workflowID);
    },
    steps: (count) => steps(count),
    close: () => dbos.shutdown(),
  };
}

function install(folder: string): Dbos {
  mkdirSync(folder);
  const flags = [
    "--prefix",
    folder,
    "--prefer-offline",
    "--ignore-scripts",
    "--no-audit",
    "--no-fund",
  ];
  execFileSync("npm", ["install", ...flags, `${PACKAGE}@${DBOS_VERSION}`]);
  const loaded: { readonly DBOS: Dbos } = createRequire(join(folder, "package.json"))(PACKAGE);
  return loaded.DBOS;
}
