/**
 * A new device is admitted after two days, in which all owners are shown it. Two of them can veto: they cancel
 * their part of the session, and that ends it for all.
 */
import { choreography, everyone, many, one, type } from "aura-choreography/dsl";
import { AbortAdmission, AdmitDevice, AskForAdmission } from "./events.ts";
import type { NameDevice } from "./events.ts";
import { isSame, name } from "./helper.ts";

export const cooldown = choreography("cooldown", {
  roles: { helper: one, owner: many },
  session: "Ask{helper}(AskForAdmission) . Cooldown{everyone} . Admit{helper}(AdmitDevice)",
  params: type<NameDevice>(),
  abort: AbortAdmission,
})
  .broadcast("Ask", { by: "helper", event: AskForAdmission, payload: name, within: 10 })
  .wait("Cooldown", { at: everyone, epochs: 48, vetoedBy: "owner", atLeast: 2 })
  .broadcast("Admit", {
    by: "helper",
    event: AdmitDevice,
    payload: name,
    accept: isSame,
    within: 20,
  })
  .returns("Admit");
