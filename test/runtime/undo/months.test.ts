import { expect, it } from "vitest";
import { subscription } from "../../../examples/19-subscription/generated/subscription.protocol.ts";
import { fleet } from "../../../runtime/simulator/testing.ts";

it("plays a year of a subscription, and refunds only the month that fails", async () => {
  const refunded: string[] = [];
  const played = fleet("ann", "shop").play(subscription, {
    participants: { customer: "ann", shop: "shop" },
    actions: {
      customer: { Subscribe: () => ({ seats: 1 }) },
      shop: {
        Charge: { run: ({ turn }) => String(turn), undo: (month) => refunded.push(month) },
        Invoice: ({ Charge }) => (Charge === "12" ? Promise.reject(new Error("no printer")) : ""),
      },
    },
  });
  await expect(played).rejects.toMatchObject({ cause: { code: "ActionFailed" } });
  expect(refunded).toEqual(["12"]);
});
