/**
 * Distributed key generation: the members generate a threshold key that none of them ever holds in
 * full (Pedersen, 1991).
 * Each member publishes a hash of its contribution (`Commit`), then deals shares of a random secret
 * to all (`Deal`), and sums those that it received (`Share`). The members compare the resulting
 * public data and report invalid shares (`Confirm`). A proven complaint fails the session
 * (`Verify`).
 */
import { choreography, everyone, many, type } from "../../dsl/index.ts";
import { verify } from "./actions/everyone.ts";
import { commit, confirm, deal, share } from "./actions/member.ts";
import { agreesOrComplains, makesKeys, provesSecret } from "./checks.ts";
import { genesisParams } from "./context.ts";
import type { GenesisDevice } from "./context.ts";
import { AbortGenesis, CommitGenesis, ConfirmGenesis, DealGenesis } from "./events.ts";

/** @tier advanced */
export const genesis = choreography("genesis", {
  roles: { member: many },
  session: "Commit* . Deal* . Share . Confirm* . Verify{everyone}",
  params: genesisParams,
  device: type<GenesisDevice>(),
  rerun: true,
  sealed: false,
  abort: AbortGenesis,
})
  .collect("Commit", {
    by: "member",
    event: CommitGenesis,
    payload: commit,
    accept: makesKeys,
    atLeast: "all",
    within: 20,
  })
  .collect("Deal", {
    by: "member",
    event: DealGenesis,
    payload: deal,
    accept: provesSecret,
    atLeast: "all",
    within: 20,
  })
  .local("Share", { at: "member", action: share })
  .collect("Confirm", {
    by: "member",
    event: ConfirmGenesis,
    payload: confirm,
    accept: agreesOrComplains,
    atLeast: "all",
    within: 20,
  })
  .local("Verify", { at: everyone, action: verify })
  .returns("Confirm");
