/** Stories that have found a fault. */
import { expect, it } from "vitest";
import { playAll } from "./run.ts";
import { storyOf } from "./upset.ts";

it.each([
  [187, "an answer that a full quorum leaves over is reported, in a contract with a race"],
  [244, "a local prompt before an optional message closes with that message, on every host"],
  [305, "an action that was reported is not called again when its stored session wakes"],
  [
    582,
    "a simulated device, like a Home, does not resume a session that was aborted in its absence",
  ],
  [944, "an early charge is reported if only a dispensable role aborts, and a sender returns late"],
  [
    982,
    "a simulated server, like a real one, fails if its only client leaves before its last step",
  ],
  [1353, "a device does not save while its partly optional role can still be undone"],
  [820_015, "a family's first member is the server's own party, if that has no single role"],
  [2672, "a client's message in a race shows the server that its earlier local step is done"],
  [
    60006,
    "a device that is joined again for one role's undo does not replay its other, erased role",
  ],
  [60067, "a commit point counts if its record and the abort arrive in one batch"],
  [973_598_509, "a server that lacks the version tells onError that a client has cancelled"],
  [973_598_522, "a member's answer that a full quorum leaves over is undone under its own key"],
  [1_707_917_874, "a server that plays only members waits for its clients' last message"],
  [1_707_918_137, "a server saves while its room is open for a client's last local step"],
])("story %i: %s", async (seed) => {
  expect((await playAll([seed], storyOf)).failed).toEqual([]);
});

it("story 53 with defaults: after a restart, undo gets the fields that a local step's schema drops", async () => {
  expect((await playAll([53])).failed).toEqual([]);
});

it("story 550076 with defaults: a room stays open for a local step that no message has followed", async () => {
  expect((await playAll([550_076])).failed).toEqual([]);
});
