/** Events are refused where they are declared, and not where they are first written. */
import { expect, it } from "vitest";
import { event } from "../../dsl/model/event.ts";
import { record, text } from "../../runtime/schema.ts";

const schema = record({ word: text() });

it.each(["", "cast a vote", "1st", "Vote?", "V".repeat(65)])("%j is no name", (name) => {
  expect(() => event(name, schema, "device")).toThrow(`'${name}' is not a valid event name`);
});

it("what changes an account is no event of a choreography", () => {
  expect(() => event("AdoptConstitution", schema, "device")).toThrow(
    "is reserved for account events",
  );
  expect(event("CastVote", schema, "device").name).toBe("CastVote");
});
