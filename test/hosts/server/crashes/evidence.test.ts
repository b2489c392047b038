/** The crash test notices each kind of broken promise. */
import { expect, it } from "vitest";
import { violations } from "./evidence.ts";
import type { Call, Evidence } from "./evidence.ts";

const call = { session: "s", step: "Charge", key: "k", basis: "", pauses: false };
const cutOff: Call = { ...call, process: "A", answer: "lost", start: 10, end: 12 };
const charge: Call = { ...call, process: "B", answer: "paid", start: 30, end: 31 };
const book: Call = {
  ...charge,
  step: "Book",
  key: "l",
  basis: "paid",
  answer: "booked",
  start: 40,
};
const price = {
  hash: "p",
  session: "s",
  author: "server",
  step: "Price",
  nonce: 0,
  text: "paid booked",
  at: 50,
};
const bid = { ...price, hash: "b", author: "client", step: "Bid", process: "A", at: 5 };
const result = { cents: 7, text: "paid booked" };
const resultsOf = (...results: Evidence["deals"][0]["results"]) => ({
  deals: [{ cents: 7, results }],
});
const kept: Evidence = {
  ...resultsOf(result, result),
  calls: [cutOff, charge, book],
  kills: new Map([["A", 20]]),
  sent: [price, price],
  acknowledged: [bid],
  resumptions: [{ acknowledged: 1, have: 1 }],
  stored: new Set(["p", "q", "b"]),
};

it("excuses a repeat after a kill or a pause inside the action", () => {
  const calls = [{ ...cutOff, pauses: true }, charge, book];
  expect([violations(kept), violations({ ...kept, calls, kills: new Map() })]).toEqual([[], []]);
});

it.each<[string, Partial<Evidence>]>([
  ["wrong result", resultsOf("Disconnected")],
  ["wrong result", resultsOf(result, { ...result, text: "paid booked again" })],
  ["wrong result", resultsOf({ ...result, cents: 8 })],
  ["wrong result", resultsOf({ ...result, text: "lost booked" })],
  ["lost event", { stored: new Set(["p"]) }],
  ["lost event", { stored: new Set(["b"]), sent: [price] }],
  ["forgotten acknowledgement", { resumptions: [{ acknowledged: 2, have: 1 }] }],
  ["two events for a slot", { sent: [price, { ...price, hash: "q", nonce: 1 }] }],
  ["two events for a slot", { sent: [price, { ...price, hash: "q", step: "Close" }] }],
  ["another key", { calls: [{ ...cutOff, key: "other" }, charge, book] }],
  ["repeat without a fault", { kills: new Map() }],
  ["repeat without a fault", { kills: new Map([["A", 35]]) }],
  ["repeat after the answer was stored", { acknowledged: [{ ...bid, at: 15 }] }],
  ["repeat after the answer was stored", { sent: [{ ...price, text: "lost" }] }],
  [
    "repeat after the answer was stored",
    { calls: [...kept.calls, { ...book, step: "Ship", basis: "lost" }] },
  ],
])("notices: %s (%#)", (kind, change) => {
  expect(violations({ ...kept, ...change }).map(([found]) => found)).toEqual([kind]);
});
