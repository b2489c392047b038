/** The same work on DBOS. */
import { installDbos } from "../dbos.ts";
import type { Contender } from "./contender.ts";

interface Stroke {
  readonly stroke: number;
  readonly replyTo?: string;
}

export async function startDbos(folder: string, systemDatabaseUrl: string): Promise<Contender> {
  const dbos = installDbos(folder);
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
