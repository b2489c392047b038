/** Ben refuses, Ann and Cleo approve, and Dan is still looking at the question. */
import { once } from "node:events";
import { fleet } from "aura-choreography/testing";
import { approvals } from "./generated/approvals.protocol.ts";

const approver = ["ann", "ben", "cleo", "dan"];
const { result, blamed } = await fleet("office", ...approver).play(approvals, {
  params: { to: "the baker", cents: 1250 },
  participants: { clerk: "office", approver },
  actions: {
    clerk: { Release: ({ Approve }) => ({ approvedBy: Approve.map(({ author }) => author) }) },
    approver: {
      Approve: async ({ self, signal }) => {
        if (self === "dan") {
          // The signal fires when the answer is no longer needed: take the question off the screen.
          await once(signal, "abort");
          console.log("Dan's question is withdrawn.");
        }
        return { yes: self !== "ben" };
      },
    },
  },
});
console.log(`Approved by ${result.approvedBy.join(" and ")}; ${blamed.length} blamed.`);
