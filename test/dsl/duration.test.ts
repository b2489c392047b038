import { expect, it } from "vitest";
import type { Duration } from "../../dsl/model/duration.ts";
import { choreography, one, type } from "../../dsl/index.ts";
import { AbortCheckout as abort, Quote as event } from "../fixtures/protocols/checkout/events.ts";

const slow = (epochs: Duration, within: Duration | number) =>
  choreography("slow", {
    roles: { a: one, b: one },
    session: "Nap . Quote",
    params: type<object>(),
    abort,
  })
    .wait("Nap", { at: "a", epochs })
    .send("Quote", { by: "a", to: "b", event, payload: () => ({ cents: 1 }), within })
    .returns("nothing");

it("durations are checked statically, in seconds", () => {
  expect(() => slow("2h", "119m")).toThrow(/7200 epochs behind/);
  expect(() => slow("1d", 86_399)).toThrow(/86400 epochs behind/);
  expect(() => slow("1s", "0s")).toThrow(/not a positive integer/);
  expect(() => slow("1s", "0x10s")).toThrow(/not a duration/);
  expect(() => slow("2h", "120m")).not.toThrow();
});
