/** Money leaves the till when two of its keepers allow it by tomorrow; else its owner decides. */
import {
  accepted,
  choreography,
  event,
  everyone,
  many,
  one,
  type,
  uncounted,
} from "aura-choreography/dsl";
import { abortPayload, boolean, record, text } from "aura-choreography/runtime/schema";

export const Answer = event("Answer", record({ yes: boolean() }), "device");
export const Allow = event("Allow", record({ by: text() }), "device");
export const AskOwner = event("AskOwner", record({ purpose: text() }), "device");
export const AbortRelease = event("AbortRelease", abortPayload, "device");

export const release = choreography("release", {
  roles: { clerk: one, keeper: many, owner: one },
  session: "Approve*? . { Allow{clerk} | Ask{clerk} . Decide{owner} } . Released",
  params: type<{ readonly purpose: string; readonly patience: number }>(),
  device: type<{ readonly allows: (purpose: string) => boolean | Promise<boolean> }>(),
  abort: AbortRelease,
})
  .collect("Approve", {
    by: "keeper",
    event: Answer,
    payload: async ({ device, params }) => ({ yes: await device.allows(params.purpose) }),
    accept: ({ yes }) => (yes ? accepted : uncounted),
    atLeast: 2,
    within: "patience",
    onTimeout: "absent",
  })
  .choice("Allow | Ask", {
    by: "clerk",
    decide: ({ Approve }) => (Approve.length >= 2 ? "Allow" : "Ask"),
    branches: {
      Allow: (b) =>
        b.broadcast("Allow", {
          by: "clerk",
          event: Allow,
          payload: ({ Approve }) => ({ by: Approve.map(({ author }) => author).join(" and ") }),
          within: ({ params }) => params.patience + 10,
        }),
      Ask: (b) =>
        b
          .broadcast("Ask", {
            by: "clerk",
            event: AskOwner,
            payload: ({ params: { purpose } }) => ({ purpose }),
            within: ({ params }) => params.patience + 10,
          })
          .broadcast("Decide", {
            by: "owner",
            event: Answer,
            payload: async ({ device, Ask }) => ({ yes: await device.allows(Ask.purpose) }),
            within: ({ params }) => 2 * params.patience + 10,
          }),
    },
  })
  .local("Released", {
    at: everyone,
    action: ({ Allow: allowed, Decide }) => allowed !== undefined || Decide?.yes === true,
  })
  .returns("Released");
