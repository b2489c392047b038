/** An inline `undo` between `serve` and `connect`. */
import { expect, it, onTestFinished } from "vitest";
import { connect } from "../../../hosts/client/index.ts";
import { serve } from "../../../hosts/server/index.ts";
import type { Orphan } from "../../../runtime/index.ts";
import { saga } from "../../fixtures/protocols/saga/generated/saga.protocol.ts";
import { site, watched } from "../server/shop.ts";

/** The server is the agency, and the client both suppliers. */
async function trip(soldOut: string, stuck = "") {
  const { network, time, pass } = site();
  const [log, errors, orphans] = [Array<string>(), Array<unknown>(), Array<Orphan>()];
  const inputs = {
    book: (what: string) => (what === soldOut ? Promise.reject(new Error("sold out")) : what),
    cancel: (booking: string) =>
      booking === stuck ? Promise.reject(new Error("closed")) : log.push(booking),
  };
  const service = serve(saga, {
    server: network.server,
    role: "agency",
    store: false,
    authenticate: () => "ann",
    mayPlay: () => true,
    time,
    inputs,
    onError: (error) => void errors.push(error),
    onOrphan: (orphan) => void orphans.push(orphan),
  });
  onTestFinished(async () => void (await Promise.all([service.close(), pass(15)])));
  const role = ["airline", "hotel"] as const;
  const run = connect(saga, {
    url: network.url,
    role,
    time,
    params: { city: "Oslo" },
    inputs,
    folder: false,
  });
  const result = watched(run.result);
  await pass(20);
  return { log, errors, orphans, result };
}

it("undoes nothing when the server completes", async () => {
  const { log, result } = await trip("");
  expect([log, result.error]).toEqual([[], undefined]);
});

it("undoes the steps of both sides when the server's last action fails", async () => {
  const { log, orphans, result } = await trip("fare");
  expect(result.error).toMatchObject({ reason: "ActionFailed" });
  expect(log.toSorted()).toEqual(["deposit", "flight to Oslo", "room in Oslo", "seat for Ann"]);
  expect(log.indexOf("flight to Oslo")).toBeLessThan(log.indexOf("seat for Ann"));
  expect(orphans).toEqual([]);
});

it("gives a step to onOrphan after three attempts, without a store", async () => {
  const { errors, orphans } = await trip("fare", "deposit");
  const failures = errors.filter((error) => /the undo of/.test(String(error)));
  expect([failures.length, orphans]).toMatchObject([3, [{ step: "Deposit", answer: "deposit" }]]);
});
