/**
 * Whoever stays in an account finds the others' relay channel, whatever those do who have left. No network, and a
 * virtual clock.
 */
import { Repo } from "@automerge/automerge-repo";
import { afterEach, expect, it, vi } from "vitest";
import { automergeClient } from "../../../../../hosts/device/transport/automerge/automerge-client.ts";
import { AccountChannel } from "../../../../../hosts/device/network/channel/account-channel.ts";
import type { ChannelSecret } from "../../../../../hosts/device/transport/place.ts";
import { Board } from "../../../../../hosts/device/network/channel/board.ts";
import { factEvent } from "../../../../../runtime/membership/propose.ts";
import { accountOf, firstSecret } from "./departures.ts";

/** Devices that share it are as if a relay had brought them all of each other's documents. */
class Relay extends Repo {
  override get peers() {
    return [this.peerId];
  }
}

const accountChannels: AccountChannel[] = [];
afterEach(() => {
  for (const accountChannel of accountChannels.splice(0)) accountChannel.close();
});

async function scene() {
  const account = await accountOf();
  const { time, device, copy } = account;
  const relay = new Relay();
  const errors: unknown[] = [];
  const enter = (id: string, ledger = copy(), kept: ChannelSecret = firstSecret, repo = relay) => {
    const onError = (error: unknown): void => void errors.push(error);
    const ears = { keep: () => undefined, found: () => undefined, onError };
    const accountChannel = new AccountChannel({
      relay: automergeClient(repo),
      device: device(id),
      ledger,
      time,
      kept,
      ...ears,
    });
    accountChannels.push(accountChannel);
    return accountChannel;
  };
  /** Time passes until all are in one relay channel, which none of so many that have left knows. */
  const meet = (left: number, one: AccountChannel, ...others: readonly AccountChannel[]) =>
    vi.waitFor(
      () => {
        time.advance(1);
        expect(errors).toEqual([]);
        expect(one.kept.left).toBe(left);
        for (const other of others) expect(other.kept.channelKey).toEqual(one.kept.channelKey);
      },
      { interval: 1, timeout: 20_000 },
    );
  return { ...account, relay, enter, meet };
}

it("a guardian follows, even one of whose key nobody had heard", async () => {
  const { copy, offers, remove, enter, meet } = await scene();
  const apart = copy();
  remove("carol");
  const alice = enter("alice");
  await meet(1, alice);
  await offers("grace", apart);
  await meet(1, alice, enter("grace", apart));
});

it("a device that has left leads nobody away who was off at the time", async () => {
  const { ledger, copy, device, relay, remove, enter, meet } = await scene();
  const off = copy();
  const alice = enter("alice", ledger);
  remove("carol");
  await meet(1, alice);
  const stolen = { relay: automergeClient(relay), device: device("erin"), ledger: copy() };
  remove("erin");
  await meet(2, alice);
  const board = new Board(stolen, firstSecret, () => undefined);
  await board.announcer.write(firstSecret);
  board.close();
  await meet(2, alice, enter("bob", off));
});

it("a device that was off follows, though the relay has lost all that it had", async () => {
  const { copy, remove, enter, meet } = await scene();
  const off = copy();
  remove("carol");
  const alice = enter("alice");
  await meet(1, alice);
  alice.close();
  const empty = new Relay();
  await meet(1, enter("alice", copy(), alice.kept, empty), enter("bob", off, firstSecret, empty));
});

it("a member that offers a malformed key does not keep the others from moving", async () => {
  const { ledger, device, remove, enter, meet } = await scene();
  const offer = { serial: 1, key: new Uint8Array(1216).fill(255) };
  ledger.append(factEvent(ledger, device("erin"), "OfferSealingKey", offer, 0).bytes);
  remove("carol");
  await meet(1, enter("alice"), enter("bob"));
});
