/** Notices on a board that somebody who has left the account can read, and write in, too. */
import { Repo } from "@automerge/automerge-repo";
import { expect, it } from "vitest";
import { Board } from "../../../../../hosts/device/network/channel/board.ts";
import { automergeClient } from "../../../../../hosts/device/transport/automerge/automerge-client.ts";
import {
  makeNotice,
  openNotice,
  readNotice,
} from "../../../../../hosts/device/network/channel/notice.ts";
import { RelayChannel } from "../../../../../hosts/device/network/channel/relay-channel.ts";
import { MemoryLedger } from "../../../../../runtime/index.ts";
import { found } from "../../../../runtime/stage.ts";
import { accountOf, firstSecret } from "./departures.ts";

const kept = { ...firstSecret, boardKey: new Uint8Array(32).fill(6) };

/** Carol leaves the account. */
async function departure() {
  const { ledger, device, offers, copy, remove } = await accountOf();
  const [relay, unaware] = [automergeClient(new Repo()), copy()];
  const boardOf = (id: string, of = ledger): Board =>
    new Board({ relay, device: device(id), ledger: of }, kept, () => undefined);
  const board = new RelayChannel(kept.boardKey, device("carol").random);
  const as = (id: string) => ({ device: device(id), ledger, logId: board.document("notices") });
  /** A notice, whether the device is to write one or not. */
  const forces = async (id: string, serial = 0) => {
    const notice = await makeNotice(as(id), serial, device(id).random(32));
    relay.log(board.document("notices")).append(board.seal(notice));
    return found(readNotice(notice));
  };
  remove("carol");
  return { unaware, offers, boardOf, forces, as, remove };
}

it("of two that were written at once, all follow the same one", async () => {
  const { boardOf } = await departure();
  const [alice, bob] = [boardOf("alice"), boardOf("bob")];
  await Promise.all([alice.announcer.write(kept), bob.announcer.write(kept)]);
  const direction = await alice.nextSecret(kept);
  expect(direction).toMatchObject({ left: 1 });
  expect(await bob.nextSecret(kept)).toEqual(direction);
  expect(await bob.nextSecret(found(direction))).toBeUndefined();
});

it("whoever was told nothing writes another one, and all follow that", async () => {
  const { boardOf, offers } = await departure();
  const [alice, dave] = [boardOf("alice"), boardOf("dave")];
  await alice.announcer.write(kept);
  const first = await alice.nextSecret(kept);
  expect(await dave.nextSecret(kept)).toBeUndefined();
  await offers("dave");
  await dave.announcer.write(kept);
  const second = await dave.nextSecret(kept);
  expect(second).toBeDefined();
  expect(await alice.nextSecret(found(first))).toEqual(second);
});

it("nobody follows who has left, and who has left is told nothing", async () => {
  const { boardOf, unaware, forces } = await departure();
  const [alice, carol] = [boardOf("alice"), boardOf("carol")];
  await forces("carol");
  expect(await alice.nextSecret(kept)).toBeUndefined();
  await forces("alice");
  expect(await alice.nextSecret(kept)).toBeDefined();
  expect(await carol.nextSecret(kept)).toBeUndefined();
  // Bob has not heard that carol has left, and has no reason to go anywhere.
  expect(await boardOf("bob", unaware).nextSecret(kept)).toBeUndefined();
});

it("nobody follows who has no vote, a number that none could come after, or another secret than the notice names", async () => {
  const { boardOf, forces, as } = await departure();
  const notice = await forces("frank");
  await forces("erin", Number.MAX_SAFE_INTEGER);
  expect(await boardOf("alice").nextSecret(kept)).toBeUndefined();
  expect(await openNotice(notice, as("alice"))).toBeDefined();
  expect(await openNotice({ ...notice, commitment: "00" }, as("alice"))).toBeUndefined();
});

it("votes that come while the disk is full are stored at the next look", async () => {
  const { boardOf, unaware } = await departure();
  let isFull = true;
  const ledger = new MemoryLedger(unaware.state.roster, () => {
    if (isFull) throw new Error("ENOSPC");
  });
  for (const { bytes } of unaware.events({ session: unaware.account })) ledger.restore(bytes);
  await boardOf("alice").announcer.write(kept);
  const bob = boardOf("bob", ledger);
  await expect(bob.nextSecret(kept)).rejects.toMatchObject({ code: "Storage" });
  isFull = false;
  expect(await bob.nextSecret(kept)).toMatchObject({ left: 1 });
});

it("a key request is owed a quick answer only when no rotation is pending", async () => {
  const { boardOf, remove } = await departure();
  const [alice, dave] = [boardOf("alice"), boardOf("dave")];
  await alice.announcer.write(kept);
  const rotated = found(await alice.nextSecret(kept));
  expect(alice.announcer.owesKey(rotated)).toBe(false);
  await dave.requestKey(kept);
  expect(alice.announcer.owesKey(rotated)).toBe(true);
  // With any other key than the announced one, a device would rotate instead of answering.
  expect(alice.announcer.owesKey(kept)).toBe(false);
  expect(alice.announcer.owesKey({ ...rotated, channelKey: kept.channelKey })).toBe(false);
  remove("erin");
  await dave.requestKey(kept);
  expect(alice.announcer.owesKey(rotated)).toBe(false);
  expect(alice.announcer.owesKey(kept)).toBe(false);
});

it("a guardian forwards the key to a device without a vote, and to no other requester", async () => {
  const { boardOf } = await departure();
  const [alice, dave, frank] = [boardOf("alice"), boardOf("dave"), boardOf("frank")];
  await alice.announcer.write(kept);
  const rotated = found(await alice.nextSecret(kept));
  for (const board of [frank, dave]) await board.requestKey(kept);
  expect(await frank.nextSecret(kept)).toBeUndefined();
  await boardOf("grace").announcer.write(rotated);
  expect(await frank.nextSecret(kept)).toEqual(rotated);
  expect(await dave.nextSecret(kept)).toBeUndefined();
});
