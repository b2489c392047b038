import assert from "node:assert/strict";
import { expect, it } from "vitest";
import { encode } from "../../../../../runtime/value/cbor.ts";
import { appOn, documentOf, logOf } from "../../../automerge/documents/apps.ts";
import { World } from "../../world/world.ts";

it.each([
  ["has lost its database", "ws://relay.invalid"],
  ["the account has moved to", "ws://new.invalid"],
])("running devices fence off a removed one at a relay that %s", async (_, url) => {
  const world = new World();
  const laptop = await world.account(["laptop", "tablet"]);
  const { codec } = await logOf(world, "tablet");
  await world.run(laptop.removeDevice("tablet"));
  await world.settle();
  if (url === "ws://relay.invalid") world.relay.wipe();
  else await world.run(laptop.moveRelay(url));
  await world.pass(60);
  const logs = world.relay.connect(() => true, url).logs?.() ?? assert.fail("no logs");
  for (const { message } of codec.seal(codec.newUpload(), encode(documentOf({ forged: 1 }).batch)))
    await world.run(logs.append(codec.channel, message, "until-truncated"));
  const app = appOn(world, "laptop");
  await app.flush();
  expect(app.network.status().urls).toEqual([]);
});
