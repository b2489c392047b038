/** One set of actions serves sessions of every version of a contract. */
import { describe, expect, it, onTestFinished } from "vitest";
import { connect } from "../../hosts/client/index.ts";
import { serve } from "../../hosts/server/index.ts";
import { DeviceAgent, virtualClock, withVersions } from "../../runtime/index.ts";
import { MemoryNetwork, pass } from "../hosts/server/memory-network.ts";
import { stageOf } from "../runtime/stage.ts";
import { customer, order, shop } from "./versions/served.ts";
import { greet as greet1 } from "./versions/v1/generated/greet.protocol.ts";
import { order as v1 } from "./versions/v1/generated/order.protocol.ts";
import { greet as greet2 } from "./versions/v2/generated/greet.protocol.ts";

const participants = { customer: "alice", shop: "bob" };
const earlierCustomer = { Coupon: () => "none", Address: () => "12 Elm Street" };
const EARLIER = "1 tea for 450 in nothing from main store";
const CURRENT = "2 tea for 900 in paper from depot";

function agents() {
  const { device, ledger, clock: time } = stageOf(2);
  const agent = (id: string) => new DeviceAgent({ device: device(id), ledger: ledger(id), time });
  return { alice: agent("alice"), bob: agent("bob") };
}

/** Bob's invitation to a session that Alice starts with the first version. */
async function earlierSession(item: string, actions = earlierCustomer) {
  const { alice, bob } = agents();
  const run = alice.start(v1, { participants, params: { item }, actions: { customer: actions } });
  return { run, bob, invitation: await bob.invitations(order).next() };
}

describe("a session of the earlier version", () => {
  it("gives the handler and the actions the new default, and keeps its inline code", async () => {
    const { run, bob, invitation } = await earlierSession("tea");
    expect(invitation.protocol).toBe(v1);
    expect(invitation.session.params).toEqual({ item: "tea", copies: 1 });
    const joined = bob.join(invitation, { actions: { shop } });
    expect([await run.result, await joined.result]).toEqual([EARLIER, EARLIER]);
  });

  it("gets the default even if the current schema refuses its other params", async () => {
    const { invitation } = await earlierSession("a very long name");
    expect(invitation.session.params).toEqual({ item: "a very long name", copies: 1 });
  });

  it("runs the private checks", async () => {
    const { bob, invitation } = await earlierSession("tea", {
      ...earlierCustomer,
      Address: () => "",
    });
    await expect(bob.join(invitation, { actions: { shop } }).result).rejects.toThrow("refused");
  });

  it("refuses an entry that no version uses, and needs those of its own version", async () => {
    const { bob, invitation } = await earlierSession("tea");
    const join = (entries: object): unknown =>
      Reflect.apply(bob.join.bind(bob), undefined, [invitation, { actions: { shop: entries } }]);
    expect(() => join({ ...shop, Warp: () => "" })).toThrow("no use for an action at 'Warp'");
    expect(() => join({ ...shop, Ship: undefined })).toThrow("no action for 'Ship'");
  });

  it("calls the methods of a class on their object", async () => {
    class Shop {
      readonly #cents = 7;
      Quote(): number {
        return this.#cents;
      }
      Wrap = (): string => "";
      Stock = (): string => "";
      Ship = ({ Quote }: { readonly Quote: number }): string => `for ${Quote}`;
    }
    const { bob, invitation } = await earlierSession("tea");
    expect(await bob.join(invitation, { actions: { shop: new Shop() } }).result).toBe("for 7");
  });

  it("of an inline choreography runs its own code with the inputs of all versions", async () => {
    const { alice, bob } = agents();
    const cast = { host: "bob", guest: "alice" };
    const run = alice.start(greet1, {
      participants: cast,
      params: { name: "Al" },
      inputs: { greeting: "" },
    });
    const invitation = await bob.invitations(withVersions(greet2, greet1)).next();
    expect(invitation.session.params.mark).toBe("!");
    const joined = bob.join(invitation, { inputs: { greeting: "Hi", log: () => true } });
    expect([await run.result, await joined.result]).toEqual(["Hi, Al", "Hi, Al"]);
  });
});

it("a session of the current version takes actions that only the earlier one needs", async () => {
  const { alice, bob } = agents();
  const run = alice.start(order, {
    participants,
    params: { item: "tea", copies: 2 },
    actions: { customer },
  });
  const joined = bob.join(await bob.invitations(order).next(), { actions: { shop } });
  expect([await run.result, await joined.result]).toEqual([CURRENT, CURRENT]);
});

it.each([false, true])(
  "serve answers clients of both versions (actions per client: %s)",
  async (isPerClient) => {
    const [network, time] = [new MemoryNetwork(), virtualClock()];
    onTestFinished(() => network.close());
    const copies: number[] = [];
    serve(order, {
      server: network.server,
      role: "shop",
      time,
      authenticate: () => true,
      actions: isPerClient ? () => ({ shop }) : { shop },
      store: false,
      save: (_, { params }) => copies.push(params.copies),
    });
    const client = { url: network.url, role: "customer", time } as const;
    const runs = [
      connect(v1, { ...client, params: { item: "tea" }, actions: { customer: earlierCustomer } }),
      connect(order, { ...client, params: { item: "tea", copies: 2 }, actions: { customer } }),
    ];
    await pass(network, time, 1);
    expect(await Promise.all(runs.map(({ result }) => result))).toEqual([EARLIER, CURRENT]);
    expect(copies.toSorted((a, b) => a - b)).toEqual([1, 2]);
  },
);
