/** A client does not take its server's abort for an omitted message. */
import { describe, expect, it, vi } from "vitest";
import { compile } from "../fuzz/hosts/compile.ts";
import { Cluster } from "../hosts/server/cluster.ts";
import { stalled } from "../hosts/server/shop.ts";

const declare = (name: string, session: string, code: string) =>
  `export const ${name} = choreography("${name}", { roles: { shop: one, customer: one }, session: "${session}", within: 1000 })${code};`;
const steps = `.send("Offer", { by: "shop", to: "customer", schema: note, onTimeout: "absent" })
  .broadcast("Pay", { by: "customer", schema: note })`;
const calling = (more: string) =>
  declare("part", "Offer? . Pay", `${steps}.returns("Pay")`) +
  declare(
    "deal",
    more === "" ? "Part" : "Part?",
    `.call("Part", { choreography: part, roles: { shop: "shop", customer: "customer" }, params: () => ({})${more} }).returns("nothing")`,
  );
const sources = {
  "a session": declare("deal", "Offer? . Pay", `${steps}.returns("Pay")`),
  "a call": calling(""),
  "an optional call": calling(', onAbort: "absent"'),
  "a stream": declare(
    "deal",
    "rec Day { Offer? . Pay . Day }",
    `.rec("Day", { until: "cancelled" }, (b) => b${steps}.again("Day")).returns("nothing")`,
  ),
};
const protocols = await compile(Object.values(sources));
const cases = Object.entries(sources).flatMap(([place, source]) =>
  // The server continues after its action has failed in an optional call.
  (place === "an optional call" ? ["Cancelled"] : ["Cancelled", "ActionFailed"]).flatMap((reason) =>
    ["online", "offline"].map((state) => ({ place, source, reason, state })),
  ),
);

describe.each(["memory", "SQLite"] as const)("a server on %s", (store) => {
  it.each(cases)(
    "stops a client that is $state in $place: $reason",
    async ({ source, reason, state }) => {
      const placed = (actions: object) => (source.includes(".call") ? { Part: actions } : actions);
      const offer = stalled();
      const cluster = await Cluster.of(store, protocols.get(source) as never, {
        actions: { shop: placed({ Offer: offer.run }) },
      });
      const { network, first } = cluster;
      const Pay = vi.fn<() => unknown>(stalled().run);
      const client = cluster.connect({ actions: { customer: placed({ Pay }) } });
      await cluster.pass(2);
      network.isReachable = state === "online";
      if (state === "offline") network.drop();
      const [session] = await first.service.list();
      if (reason === "Cancelled") await first.service.cancel(session?.id ?? "");
      else offer.reject(new Error("no offer"));
      await cluster.pass(2);
      network.isReachable = true;
      await cluster.pass(60);
      expect(Pay).not.toHaveBeenCalled();
      expect(client.error).toMatchObject({ reason });
    },
  );
});
