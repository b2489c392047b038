/** A customer and a shop that charges once per order, in one account or as contacts. */
import type { OpenHomeOptions } from "../../../../hosts/device/index.ts";
import type { Awaitable } from "../../../../dsl/model/action.ts";
import type { ScriptNode } from "../../../../dsl/projection/script.ts";
import type { SessionRun } from "../../../../runtime/index.ts";
import { hear, protocolOf, say, scriptOf } from "../../../runtime/scripts.ts";
import { World } from "../world/world.ts";

export const KINDS = ["account", "contacts"] as const;
export type Kind = (typeof KINDS)[number];

interface Steps {
  readonly order: () => Awaitable<void>;
  readonly charge: (key: string) => Awaitable<string>;
  /** Runs at the shop between the order and the charge. */
  readonly before?: readonly ScriptNode[];
}

export function ordering({ order, charge, before = [] }: Steps) {
  const action = ({ idempotencyKey }: { readonly idempotencyKey: string }) =>
    charge(idempotencyKey);
  const payload = async () => (await order(), { text: "tea" });
  return protocolOf({
    customer: scriptOf("customer", say("Order", payload), hear("Done", "shop")),
    shop: scriptOf(
      "shop",
      hear("Order", "customer"),
      ...before,
      { instruction: "Compute", label: "Charge", once: true, action },
      say("Done", "paid"),
    ),
  });
}

type Terms = { readonly pace?: number; readonly expires?: number };

export class Shop {
  readonly world = new World();
  /** The idempotency key of each call. */
  readonly charges: string[] = [];
  readonly protocol: ReturnType<typeof ordering>;
  /** An order is sent when this resolves, and a charge answers when that does. */
  ordered: Awaitable<void> = undefined;
  charged: () => Awaitable<void> = () => undefined;
  participants = { customer: "customer", shop: "shop" };

  private constructor(before: readonly ScriptNode[]) {
    const charge = async (key: string): Promise<string> => {
      this.charges.push(key);
      await this.charged();
      return "receipt";
    };
    this.protocol = ordering({ order: () => this.ordered, charge, before });
  }

  /** Both devices are open, and have no handler. */
  static async create(kind: Kind, before: readonly ScriptNode[] = []): Promise<Shop> {
    const shop = new Shop(before);
    const { world } = shop;
    if (kind === "account") await world.account(["customer", "shop"]);
    else {
      for (const name of ["customer", "shop"]) await world.account([name]);
      shop.participants = { customer: "customer", shop: await world.home("shop").card() };
    }
    await world.settle();
    return shop;
  }

  order(terms: Terms = {}): SessionRun<{ readonly text: string }> {
    const { protocol, participants } = this;
    return this.world.home("customer").start(protocol, { participants, pace: 1000, ...terms });
  }

  /** Joins and resumes every order. */
  serve(name = "shop"): void {
    const onRun = ({ result }: SessionRun<unknown>): void => void result.catch(() => undefined);
    this.world.home(name).handle(this.protocol, () => ({ onRun }), { with: ["contact"] });
  }

  async reopen(name = "shop", options: Partial<OpenHomeOptions> = {}): Promise<void> {
    await this.world.open(name, options);
    this.serve(name);
  }

  /** Holds the orders back until the returned function is called. */
  holdOrders(): () => void {
    let release = (): void => undefined;
    this.ordered = new Promise((resolve) => (release = resolve));
    return release;
  }
}
