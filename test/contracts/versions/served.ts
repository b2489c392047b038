/** Both versions, with one set of actions. */
import { accepted, rejected } from "../../../dsl/index.ts";
import type { RoleActions } from "../../../dsl/index.ts";
import { withVersions } from "../../../runtime/index.ts";
import { order as v1 } from "./v1/generated/order.protocol.ts";
import { order as v2 } from "./v2/generated/order.protocol.ts";

export const order = withVersions(v2, v1);

export const shop: RoleActions<typeof order, "shop"> = {
  Quote: ({ params }) => 450 * params.copies,
  Address: {
    accept: (address, { params }) =>
      address.length > params.copies ? accepted : rejected("NoAddress", "it is too short"),
  },
  Wrap: () => "paper",
  Stock: () => "depot",
  Ship: ({ params, Quote, Wrap = "nothing", Stock }) =>
    `${params.copies} ${params.item} for ${Quote} in ${Wrap} from ${Stock}`,
};

export const customer: RoleActions<typeof order, "customer"> = {
  Coupon: () => "none",
  Address: () => "12 Elm Street",
};
