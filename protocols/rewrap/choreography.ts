/**
 * Rewrap: after a change of members, rotates the *data key*, the symmetric key with which an
 * account's devices encrypt secrets for each other.
 * One device (`keeper`) announces the new key's id (`Name`), and sends that key and the earlier
 * ones, encrypted, to each `member` (`Hand`). The members that are online store them and confirm
 * (`Keep`).
 */
import { choreography, many, one, type } from "../../dsl/index.ts";
import { hand, name } from "./actions/keeper.ts";
import { keep } from "./actions/member.ts";
import { isNamed } from "./checks.ts";
import type { RewrapDevice, RewrapParams } from "./context.ts";
import { AbortRewrap, HandKeys, KeepKeys, NameKey } from "./events.ts";

/** @tier advanced */
export const rewrap = choreography("rewrap", {
  roles: { keeper: one, member: many },
  session: "Name . Hand . Keep*?",
  params: type<RewrapParams>(),
  device: type<RewrapDevice>(),
  rerun: true,
  sealed: false,
  abort: AbortRewrap,
})
  .broadcast("Name", { by: "keeper", event: NameKey, payload: name, within: 30 })
  .send("Hand", {
    by: "keeper",
    to: "member",
    event: HandKeys,
    payload: hand,
    sealed: true,
    accept: isNamed,
    within: 30,
  })
  .collect("Keep", {
    by: "member",
    event: KeepKeys,
    payload: keep,
    atLeast: "all",
    within: 60,
    onTimeout: "absent",
  })
  .returns("Name");
