/** DBOS, which is installed into a temporary folder and is no dependency of this package. */
import { execFileSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";

const PACKAGE = "@dbos-inc/dbos-sdk";
export const DBOS_VERSION = "5.3.0";

type Workflow<Args extends unknown[], Result> = (...args: Args) => Promise<Result>;

/** The part of its API that is used here. */
interface Dbos {
  readonly workflowID: string;
  setConfig(config: { name: string; systemDatabaseUrl: string; logLevel: string }): void;
  launch(): Promise<void>;
  shutdown(): Promise<void>;
  registerWorkflow<Args extends unknown[], Result>(
    run: Workflow<Args, Result>,
    config: { name: string },
  ): Workflow<Args, Result>;
  startWorkflow<Args extends unknown[], Result>(
    workflow: Workflow<Args, Result>,
    params?: { workflowID: string },
  ): (...args: Args) => Promise<{ workflowID: string; getResult(): Promise<Result> }>;
  runStep<Result>(step: () => Promise<Result>, config: { name: string }): Promise<Result>;
  send(workflow: string, message: unknown, topic?: string, key?: string): Promise<void>;
  recv<Message>(topic?: string, seconds?: number): Promise<Message | null>;
}

export function installDbos(folder: string): Dbos {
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
