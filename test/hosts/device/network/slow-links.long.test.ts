/** Long messages between `Home`s on links of 32 to 128 kbit/s, with a WebSocket that shows no partial message. */
import { expect, it } from "vitest";
import { RelayBacklog } from "../../../../hosts/device/network/backlog.ts";
import { MAX_MESSAGE_BYTES } from "../../../../hosts/wire/log-frames.ts";
import { Assembler, piecesOf } from "../../../../hosts/wire/pieces.ts";
import { follow } from "../../relay/harness.ts";
import { LinkedHomes, hidePartialMessages } from "./links.ts";

const message = Uint8Array.from({ length: 500_000 }, (_, index) => index % 251);

async function slowPhone(rate: number) {
  hidePartialMessages();
  const homes = await LinkedHomes.start();
  const laptop = await homes.add("laptop");
  const phone = await homes.add("phone", laptop.home);
  const tablet = await homes.add("tablet", laptop.home);
  await homes.pass(40);
  phone.link.rate = { up: rate, down: rate };
  [homes.changes.length, phone.link.counts.connections] = [0, 0];
  return { homes, laptop, phone, tablet };
}

it.each([16_000, 4000])(
  "500,000 bytes go each way at %i bytes a second, and nobody seems gone",
  async (rate) => {
    const { homes, laptop, phone } = await slowPhone(rate);
    for (const [from, to] of [
      [laptop.home, phone.home],
      [phone.home, laptop.home],
    ] as const) {
      const received: Uint8Array[] = [];
      to.network.connect(from.id).onMessage((bytes) => received.push(bytes));
      from.network.connect(to.id).send(message);
      await homes.pass(5);
      // A call asks the relay for its backlog, and the answer waits behind the message.
      const locked = phone.home.lock(`before ${to.id}`).catch(() => undefined);
      await homes.until(() => received.length > 0);
      expect(received.map((bytes) => Buffer.compare(bytes, message))).toEqual([0]);
      await homes.run(locked);
      await homes.pass(60);
    }
    expect([phone.link.counts.connections, homes.changes, homes.errors]).toEqual([0, [], []]);
  },
);

it("the longest stored message goes up and comes down at 64 kbit/s, and the device waits for it", async () => {
  hidePartialMessages();
  const homes = await LinkedHomes.start();
  const { client, link } = await homes.client();
  await homes.until(() => client.isConnected());
  // Just before the next ping, which then waits behind the upload.
  await homes.pass(24);
  link.rate = { up: 8000, down: 8000 };
  await homes.run(client.append("mailbox", new Uint8Array(MAX_MESSAGE_BYTES)));
  const read = follow(client, "mailbox");
  const source = {
    isConnected: () => client.isConnected(),
    isCongested: () => client.isCongested(),
    isBehind: () => read.length === 0,
    check: () => undefined,
    revive: () => client.revive(),
  };
  const backlog = new RelayBacklog(source, homes.clock, () => undefined);
  await homes.until(() => !backlog.isUnread());
  expect([read.length, link.counts.connections, client.errors]).toEqual([1, 1, []]);
});

it("a link that dies in the middle of a message is noticed within 35 s", async () => {
  const { homes, laptop, phone } = await slowPhone(8000);
  laptop.home.network.connect("phone").send(message);
  await homes.pass(20);
  phone.link.rate = { up: 0, down: 0 };
  const isNoticed = (): boolean =>
    phone.link.counts.connections > 0 && !laptop.home.network.connected.includes("phone");
  expect(await homes.until(isNoticed)).toBeLessThan(35);
});

it("a device that is busy with one peer notices that another is gone", async () => {
  const { homes, laptop, phone, tablet } = await slowPhone(Infinity);
  tablet.link.cut();
  tablet.link.rate = { up: 0, down: 0 };
  const seconds = await homes.until(() => {
    laptop.home.network.connect("phone").send(message.subarray(0, 20_000));
    return !phone.home.network.connected.includes("tablet");
  });
  expect(seconds).toBeLessThanOrEqual(35);
});

it("a message that lacks a piece, or has one too long, is lost, and the next arrives", () => {
  const [assembler, short] = [new Assembler(), message.subarray(0, 25)];
  const pieces = piecesOf(short, 10);
  const overlong = pieces.map((piece) => Uint8Array.of(...piece, 0));
  const huge = piecesOf(new Uint8Array(3_000_000), 1_000_000);
  const all = [...pieces.toSpliced(1, 1), ...overlong, ...huge, new Uint8Array(3), ...pieces];
  expect(all.flatMap((piece) => assembler.add(piece) ?? [])).toEqual([short]);
});
