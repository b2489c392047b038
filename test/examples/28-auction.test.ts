/** The auction, between a seller and three bidders. */
import { expect, it } from "vitest";
import { bidder } from "../../examples/28-auction/generated/auction.bidder.ts";
import { seller } from "../../examples/28-auction/generated/auction.seller.ts";
import type { Script, ScriptNode } from "../../dsl/projection/script.ts";
import { perform } from "./theatre.ts";

const brings = (limit: number) => ({ limit, address: `${limit} Main Street` });
const play = {
  scripts: { seller, bidder },
  participants: { seller: "alice", bidder: ["bob", "carol", "dave"] },
  params: { item: "a clock", least: 10 },
  inputs: { bob: brings(12), carol: brings(30), dave: brings(30) },
};

/** The script with `change` at its step `Pay`. */
const atPay = (script: Script, change: (node: ScriptNode) => ScriptNode): Script => ({
  ...script,
  steps: script.steps.map((node) => (node.label === "Pay" ? change(node) : node)),
});

it("is paid by the winner, and by nobody else", async () => {
  const { outcome, said } = await perform(play);
  for (const device of ["alice", "bob", "carol", "dave"]) {
    expect(outcome(device).result).toEqual({ price: 30, address: "30 Main Street" });
  }
  expect(said.filter((step) => step === "Pay")).toEqual(["Pay"]);
});

it("ignores a bidder that pays in the winner's place, and goes on with the winner", async () => {
  const eager = atPay(bidder, (node) => ({ ...node, only: () => "dave" }) as ScriptNode);
  const { outcome } = await perform({ ...play, instead: { dave: eager } });
  for (const device of ["alice", "bob"]) {
    expect(outcome(device).result).toEqual({ price: 30, address: "30 Main Street" });
    expect(outcome(device).blamed).toEqual([]);
  }
});

it("ends where the function names nobody who could pay", async () => {
  const nobody = (script: Script) =>
    atPay(script, (node) => ({ ...node, only: () => "alice" }) as ScriptNode);
  const scripts = { seller: nobody(seller), bidder: nobody(bidder) };
  const { error } = await perform({ ...play, scripts });
  expect(error("alice")).toMatchObject({
    code: "ActionFailed",
    what: "'only' names 'alice', and the step is for one of bob, carol, dave",
    where: { step: "Pay" },
  });
});
