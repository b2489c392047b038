import { expect, it } from "vitest";
import type { LogClient, LogPage } from "../../../../hosts/wire/log-client.ts";
import { DAY, World } from "./world.ts";

function connect(world: World, host = "relay.invalid"): LogClient {
  const logs = world.relay.connect(() => true, `ws://${host}`).logs?.();
  return logs ?? expect.fail("the relay has no logs");
}

function read(world: World, client: LogClient, cursor = ""): Promise<LogPage> {
  return world.run(new Promise((resolve) => client.read("channel", cursor, resolve)));
}

it("expires a message 30 days after it was first stored, and reports the gap", async () => {
  const world = new World();
  const client = connect(world);
  await world.run(client.append("channel", Uint8Array.of(1), "until-truncated"));
  await world.run(client.append("channel", Uint8Array.of(2), "permanent"));
  await world.run(client.append("channel", Uint8Array.of(3)));
  const { cursor } = await read(world, client);
  await world.pass(30 * DAY);
  await world.run(client.append("channel", Uint8Array.of(3)));
  expect(await read(world, client, cursor)).toMatchObject({ isGap: false, messages: [] });
  await world.pass(1);
  expect(await read(world, client, cursor)).toMatchObject({
    isGap: true,
    messages: [Uint8Array.of(1), Uint8Array.of(2)],
  });
  expect(world.relay.storedBytes()).toBe(2);
});

it("wipes one host, whose readers see a gap", async () => {
  const world = new World();
  const [client, other] = [connect(world), connect(world, "other.invalid")];
  const pages: LogPage[] = [];
  client.read("channel", "", (page) => pages.push(page));
  for (const one of [client, other])
    await world.run(one.append("channel", Uint8Array.of(1), "permanent"));
  world.relay.wipe();
  await world.settle();
  expect(pages.at(-1)).toMatchObject({ isGap: true, messages: [] });
  expect(world.relay.stored()).toEqual([]);
  expect(world.relay.stored("other.invalid")).toEqual([Uint8Array.of(1)]);
});
