/** A session of two nights, each with a dispute and its appeal, and an inspection by each of two cleaners. */
import type { Receipt } from "../../../runtime/index.ts";
import { lodging } from "../../contracts/lodging/generated/lodging.protocol.ts";
import { officeOf } from "../../hosts/server/workflows/office.ts";

export function lodgingActions(dispute = "noisy") {
  return {
    guest: {
      Stay: { Dispute: () => dispute },
      "More | Leave": ({ turn }: { readonly turn: number }) => (turn === 0 ? "More" : "Leave"),
    },
    host: { Stay: { Appeal: { Verdict: () => "refund" } }, Bill: () => 80 },
    cleaner: { Inspect: { Verdict: () => "clean" } },
  } as const;
}

/** With every role on a server. */
export async function servedLodging(dispute?: string): Promise<Receipt> {
  const office = await officeOf("SQLite", lodging, { actions: lodgingActions(dispute) });
  await office.service.start({ id: "flat", users: { cleaner: [{ id: "cy" }, { id: "di" }] } });
  await office.cluster.pass(5);
  await office.service.result("flat");
  return office.service.receipt("flat");
}
