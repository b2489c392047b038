/**
 * Publishes the plan of a key change and keeps it open across restarts. The other devices answer in ledger notes and
 * play no role here, because consent needs several overlapping quorums: the voters', and each key's threshold.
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
  abort: AbortKeyChange,
})
  .local("Consent", { at: "proposer", action: awaitConsent })
  .local("Apply", { at: "proposer", action: apply })
  .returns("nothing");
