/** The claim as a DBOS workflow, with its default settings. */
import { installDbos } from "../dbos.ts";
import { idOf } from "./office.ts";
import type { Office, Pay } from "./office.ts";

const WEEK_SECONDS = 7 * 24 * 3600;

export async function dbosOffice(
  folder: string,
  systemDatabaseUrl: string,
  pay: Pay,
): Promise<Office> {
  const dbos = installDbos(folder);
  const run = async ({ cents }: { cents: number }): Promise<string> => {
    const approval = await dbos.recv<{ note: string }>("Approve", WEEK_SECONDS);
    await dbos.runStep(() => pay(cents), { name: "Payout" });
    return `${approval?.note} ${await dbos.recv<string>("Settled", WEEK_SECONDS)}`;
  };
  const workflow = dbos.registerWorkflow(run, { name: "claim" });
  dbos.setConfig({ name: "bench", systemDatabaseUrl, logLevel: "error" });
  await dbos.launch();
  // A handle has the result at once. By the id, DBOS would poll for it every second.
  const handles = new Map<number, { getResult(): Promise<string> }>();
  return {
    start: async (cents) => {
      handles.set(
        cents,
        await dbos.startWorkflow(workflow, { workflowID: idOf(cents) })({ cents }),
      );
    },
    approve: (claim, note) => dbos.send(idOf(claim), { note }, "Approve", `form-${claim}`),
    settle: (claim, transfer) => dbos.send(idOf(claim), transfer, "Settled", transfer),
    result: async (claim) =>
      handles
        .get(claim)
        ?.getResult()
        .finally(() => handles.delete(claim)),
    close: () => dbos.shutdown(),
  };
}
