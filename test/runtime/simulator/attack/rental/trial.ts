import { trialOf } from "../../../../../runtime/simulator/index.ts";
import type { TrialFor } from "../../../../../runtime/simulator/index.ts";
import { rental } from "./generated/rental.protocol.ts";

export const rentalWith = (more: Partial<TrialFor<typeof rental.scripts>>) =>
  trialOf({
    scripts: rental.scripts,
    actions: {
      host: { Code: ({ to }) => ({ pin: `pin of ${to}` }) },
      guest: { Stay: { Dispute: () => ({ cents: 0 }) } },
    },
    ...more,
  });

export const trial = rentalWith({
  cheaters: {
    host: { "another pin": { Code: (honest, { to }) => (to === "bob" ? { pin: "0" } : honest) } },
    guest: { "a refund": { "Stay.Dispute": () => ({ cents: 50 }) } },
  },
});
