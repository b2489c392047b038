/** Two devices find out who they talk to, and nobody else takes part. */
import { describe, expect, it, vi } from "vitest";
import { seededEntropy } from "../../../../runtime/crypto/entropy.ts";
import {
  MemoryLedger,
  accountRoster,
  deviceOf,
  drawDeviceSecrets,
  inProcessChannel,
  publicSide,
} from "../../../../runtime/index.ts";
import type { Channel } from "../../../../runtime/index.ts";
import { secureChannel } from "../../../../runtime/ledger/sync/secure-channel.ts";

const make = (id: string, seed = id) => {
  const random = seededEntropy("secure-channel", seed);
  return deviceOf(id, drawDeviceSecrets(random), undefined, random);
};
const [alice, bob] = [make("alice"), make("bob")];
const ledger = new MemoryLedger(accountRoster([publicSide(alice), publicSide(bob)]));
const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);
const bytes = (of: string): Uint8Array => new TextEncoder().encode(of);

/** What one end hears from now on. */
function heardBy(channel: Channel): readonly string[] {
  const heard: string[] = [];
  channel.onMessage((message) => heard.push(text(message)));
  return heard;
}

/** A wire with somebody on it, who may alter or swallow what goes from the left to the right. */
function tapped(alter: (message: Uint8Array, number: number) => readonly Uint8Array[]) {
  const [left, before] = inProcessChannel();
  const [after, right] = inProcessChannel();
  let number = 0;
  before.onClose(() => after.close());
  after.onClose(() => before.close());
  before.onMessage((message) => {
    for (const each of alter(message, (number += 1))) after.send(each);
  });
  after.onMessage((message) => before.send(message));
  return [left, right] as const;
}

it("each knows the other, and hears what it says", async () => {
  const read: string[] = [];
  const ends = tapped((message) => [(read.push(text(message)), message)]);
  const [toBob, toAlice] = await Promise.all([
    secureChannel(ends[0], { device: alice, ledger }),
    secureChannel(ends[1], { device: bob, ledger }),
  ]);
  expect([toBob.peer, toAlice.peer]).toEqual(["bob", "alice"]);
  toBob.channel.send(bytes("first"));
  const heard = [heardBy(toAlice.channel), heardBy(toBob.channel)];
  toBob.channel.send(bytes("after"));
  toAlice.channel.send(bytes("back"));
  await vi.waitFor(() => expect(heard).toEqual([["first", "after"], ["back"]]), 20_000);
  expect(read.join("")).not.toMatch(/alice|first|after/);
});

it("what is altered, doubled or held back is lost, and the rest is not", async () => {
  const held: Uint8Array[] = [];
  const [left, right] = tapped((message, number) => {
    if (number === 3) return [message.map((byte, at) => (at === 15 ? byte ^ 1 : byte))];
    if (number === 4) return [message, message];
    if (number === 5) return held.push(message) > 0 ? [] : [];
    return [message, ...held.splice(0)];
  });
  const [toBob, toAlice] = await Promise.all([
    secureChannel(left, { device: alice, ledger }),
    secureChannel(right, { device: bob, ledger }),
  ]);
  const heard = heardBy(toAlice.channel);
  for (const word of ["altered", "doubled", "held back", "plain"]) toBob.channel.send(bytes(word));
  await vi.waitFor(() => expect(heard).toEqual(["doubled", "plain"]), 20_000);
});

describe("a connection is refused, and closed, where the other end", () => {
  const refused = async (ends: readonly [Channel, Channel], other?: Promise<unknown>) => {
    const own = secureChannel(ends[0], { device: alice, ledger });
    const closed = new Promise<void>((resolve) => ends[1].onClose(resolve));
    const [ending] = await Promise.allSettled([own, other]);
    const code = expect.stringMatching(/NotAdmitted|Rejected|Aborted/);
    expect(ending).toMatchObject({ status: "rejected", reason: { code } });
    await closed;
  };

  it("is a stranger", async () => {
    const ends = inProcessChannel();
    const mallory = make("mallory");
    await refused(ends, secureChannel(ends[1], { device: mallory, ledger }));
  });

  it("has a name of the account, and another key", async () => {
    const ends = inProcessChannel();
    const mallory = make("bob", "mallory");
    await refused(ends, secureChannel(ends[1], { device: mallory, ledger }));
  });

  it("says back what it hears", async () => {
    const ends = inProcessChannel();
    ends[1].onMessage((message) => ends[1].send(message));
    await refused(ends);
  });

  it("is this very device, or a copy of it", async () => {
    const ends = inProcessChannel();
    await refused(ends, secureChannel(ends[1], { device: alice, ledger }));
  });

  it("says anything else", async () => {
    const ends = inProcessChannel();
    ends[1].send(bytes("GET / HTTP/1.1"));
    await refused(ends);
  });

  it("is a device of another account with the same members", async () => {
    const ends = inProcessChannel();
    const other = new MemoryLedger(
      accountRoster([publicSide(bob), publicSide(alice), publicSide(make("carol"))]),
    );
    await refused(ends, secureChannel(ends[1], { device: bob, ledger: other }));
  });
});

it("somebody between the two who speaks with each is found out by both", async () => {
  // Mallory passes on the proofs, and puts hellos of her own in the place of theirs.
  const hello = await import("../../../../runtime/crypto/hpke.ts").then(({ sealingKeyOf }) =>
    sealingKeyOf(new Uint8Array(32).fill(7)),
  );
  const ends = tapped((message, number) => [number === 1 ? hello : message]);
  const both = await Promise.allSettled([
    secureChannel(ends[0], { device: alice, ledger }),
    secureChannel(ends[1], { device: bob, ledger }),
  ]);
  expect(both.map(({ status }) => status)).toEqual(["rejected", "rejected"]);
});

it("waits no longer than its signal", async () => {
  const [left] = inProcessChannel();
  const giving = new AbortController();
  const waiting = secureChannel(left, { device: alice, ledger, signal: giving.signal });
  giving.abort();
  await expect(waiting).rejects.toMatchObject({ code: "Aborted" });
  const late = secureChannel(left, { device: alice, ledger, signal: giving.signal });
  await expect(late).rejects.toMatchObject({ code: "Aborted" });
});
