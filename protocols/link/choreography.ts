/**
 * Linking: two accounts agree on a secret by threshold Diffie–Hellman. The coordinator blinds the
 * other account's public key. Any `threshold` devices check that account's signed offer, and apply
 * their shares to the blinded key.
 */
import { choreography, many, one, type } from "../../dsl/index.ts";
import type { AboutKey } from "../shared-key.ts";
import { ask, describe, join, show } from "./actions/coordinator.ts";
import { approve, use } from "./actions/participant.ts";
import { describesPeer, usesShare } from "./checks.ts";
import type { LinkDevice } from "./context.ts";
import { AbortLink, AskForLink, DescribeLink, EvaluateLink, ShowLink } from "./events.ts";

/** @tier advanced */
export const link = choreography("link", {
  roles: { coordinator: one, participant: many },
  session: "Ask . Describe . Approve{participant} . Evaluate* . Join{coordinator} . Show",
  params: type<AboutKey>(),
  device: type<LinkDevice>(),
  rerun: true,
  sealed: false,
  abort: AbortLink,
})
  .broadcast("Ask", { by: "coordinator", event: AskForLink, payload: ask, within: 10 })
  .send("Describe", {
    by: "coordinator",
    to: "participant",
    event: DescribeLink,
    payload: describe,
    sealed: true,
    accept: describesPeer,
    within: 10,
  })
  .local("Approve", { at: "participant", action: approve })
  .collect("Evaluate", {
    by: "participant",
    event: EvaluateLink,
    payload: use,
    accept: usesShare,
    atLeast: "threshold",
    within: 30,
  })
  .local("Join", { at: "coordinator", action: join })
  .broadcast("Show", { by: "coordinator", event: ShowLink, payload: show, within: 30 })
  .returns("Show");
