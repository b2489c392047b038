/** The types that make errors readable still refuse empty options, accept generic callers and let roles share actions. */
import { expectError } from "tsd";
import { z } from "zod";
import { choreography, one } from "../../dsl/index.ts";
import type { RoleActions } from "../../dsl/index.ts";
import type { Participants, Protocol, ProtocolOf } from "../../dsl/types.ts";
import type { Home } from "../../hosts/device/index.ts";
import type { Starting } from "../../runtime/session/host/run.ts";
import { fleet } from "../../runtime/simulator/testing.ts";
import type { Play } from "../../runtime/simulator/testing.ts";
import type { payment } from "../contracts/shop/generated/payment.protocol.ts";
import type { sale } from "../contracts/shop/generated/sale.protocol.ts";

const head = { roles: { a: one, b: one }, within: 1 };
const open = choreography("say", { ...head, session: "Say" });
const word = z.enum(["yes", "no"]);
expectError(open.local("Say", {}));
expectError(open.broadcast("Say", {}));

export function run<Params, Who extends Participants, Inputs, Result, Actions>(
  home: Home,
  protocol: Protocol<Params, Who, Inputs, Result, unknown, Actions>,
  starting: Starting<Params, Who, Inputs, Result, Actions>,
  play: Play<Params, Who, Inputs, Actions>,
): Promise<Result> {
  void fleet().play(protocol, play);
  return home.start(protocol, starting).result;
}

// A callee's actions fit its call.
declare const paying: RoleActions<typeof payment, "bank">;
export const bank: RoleActions<typeof sale, "bank"> = { Pay: paying };

// Actions fit another contract with the same steps, unless a payload differs.
const short = open.broadcast("Say", { by: "a", schema: word }).returns("Say");
const other = open.broadcast("Say", { by: "a", schema: z.int() }).returns("Say");
const long = choreography("long", { ...head, session: "Say . More" })
  .broadcast("Say", { by: "a", schema: word })
  .broadcast("More", { by: "b", schema: word })
  .returns("Say");
declare const a: RoleActions<ProtocolOf<typeof short>, "a">;
declare const b: RoleActions<ProtocolOf<typeof short>, "b">;
export const sender: RoleActions<ProtocolOf<typeof long>, "a"> = a;
export const receiver: RoleActions<ProtocolOf<typeof long>, "b"> = { ...b, More: () => "no" };
declare const asOther: (actions: RoleActions<ProtocolOf<typeof other>, "a">) => void;
expectError(asOther(a));
