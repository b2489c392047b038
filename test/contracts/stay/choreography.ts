/** A charge and a payout, with the payout in each place where a step can stall. */
import { z } from "zod";
import { choreography, one, type } from "../../../dsl/index.ts";

export const stay = choreography("stay", {
  roles: { guest: one, platform: one },
  session: "Charge . Payout",
  within: "1h",
})
  .broadcast("Charge", { by: "platform", schema: z.int(), once: true })
  .broadcast("Payout", { by: "platform", schema: z.int(), once: true })
  .returns("Payout");

export const trailing = choreography("trailing", {
  roles: { guest: one, platform: one },
  session: "Charge . Payout",
  within: "1h",
})
  .broadcast("Charge", { by: "platform", schema: z.int(), once: true })
  .local("Payout", { at: "platform", result: type<number>(), once: true })
  .returns("Charge");

export const raced = choreography("raced", {
  roles: { guest: one, platform: one },
  session: "first ( Charge . Payout || Cancel || Day . Lapse )",
  within: "1h",
})
  .parallel(
    "Charge || Cancel || Day",
    {
      Charge: (b) =>
        b
          .broadcast("Charge", { by: "platform", schema: z.int(), once: true, within: "2d" })
          .broadcast("Payout", { by: "platform", schema: z.int(), once: true }),
      Cancel: (b) =>
        b.broadcast("Cancel", {
          // @allow AURA1328
          by: "guest",
          schema: z.int(),
          within: "365d",
        }),
      Day: (b) =>
        b.wait("Day", { at: "platform", epochs: "1d" }).broadcast("Lapse", { by: "platform" }),
    },
    { first: "platform" },
  )
  .returns("nothing");

export const forked = choreography("forked", {
  roles: { guest: one, platform: one },
  session: "( Charge . Payout || Review )",
  within: "1h",
})
  .parallel("Charge || Review", {
    Charge: (b) =>
      b
        .broadcast("Charge", { by: "platform", schema: z.int(), once: true })
        .broadcast("Payout", { by: "platform", schema: z.int(), once: true }),
    Review: (b) => b.broadcast("Review", { by: "platform", schema: z.int(), within: "10m" }),
  })
  .returns("nothing");

export const lenient = choreography("lenient", {
  roles: { guest: one, platform: one },
  session: "Charge . Payout?",
  within: "1h",
})
  .broadcast("Charge", { by: "platform", schema: z.int(), once: true })
  .broadcast("Payout", { by: "platform", schema: z.int(), once: true, onTimeout: "absent" })
  .returns("Charge");

export const trip = choreography("trip", {
  roles: { guest: one, platform: one },
  session: "Stay",
  within: "1h",
})
  .call("Stay", {
    choreography: stay,
    roles: { guest: "guest", platform: "platform" },
    params: () => ({}),
  })
  .returns("nothing");

export const detour = choreography("detour", {
  roles: { guest: one, platform: one },
  session: "Stay?",
  within: "1h",
})
  .call("Stay", {
    choreography: stay,
    roles: { guest: "guest", platform: "platform" },
    params: () => ({}),
    onAbort: "absent",
  })
  .returns("nothing");
