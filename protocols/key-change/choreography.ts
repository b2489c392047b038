/**
 * Key change: one device proposes to generate, replace or reshare the account's threshold keys,
 * waits for consent, and carries the change out. The session publishes the plan as its parameters,
 * and lets the proposer resume after a restart.
 * The other devices play no role here, and write their answers to the ledger outside the session.
 * Consent needs several overlapping quorums: that of the account's voters, and a threshold of each
 * key's holders.
 */
import { choreography, one, type } from "../../dsl/index.ts";
import { apply, awaitConsent } from "./actions/proposer.ts";
import { keyPlan } from "./context.ts";
import type { KeyChangeDevice } from "./context.ts";
import { AbortKeyChange } from "./events.ts";

export const keyChange = choreography("key-change", {
  roles: { proposer: one },
  session: "Consent{proposer} . Apply{proposer}",
  params: keyPlan,
  device: type<KeyChangeDevice>(),
  rerun: true,
  abort: AbortKeyChange,
})
  .local("Consent", { at: "proposer", action: awaitConsent })
  .local("Apply", { at: "proposer", action: apply })
  .returns("nothing");
