/** Links are identified by the key that signed the peer's offer. */
import { beforeAll, expect, it } from "vitest";
import { Encryption } from "../../../../hosts/device/account/operations/encrypt.ts";
import { writeRecord } from "../../../../hosts/device/account/secret-records.ts";
import { encodeOffer, linkStatement, readOffer } from "../../../../protocols/index.ts";
import type { Link } from "../../../../protocols/index.ts";
import { statementBytes } from "../../../../protocols/signing/statement.ts";
import { signatures } from "../../../../runtime/crypto/signature.ts";
import { encode } from "../../../../runtime/value/cbor.ts";
import { makeDevice } from "../../../runtime/stage.ts";
import { World } from "../world/world.ts";
import { deviceOf } from "../parts.ts";

const world = new World();

beforeAll(async () => {
  for (const names of [["laptop", "phone"], ["bob"]]) {
    const home = await world.account(names);
    for (const keyset of ["sig", "link"])
      await world.run(home.makeKey(keyset, { members: names, threshold: names.length }));
  }
});

/** Links with an offer that claims `account`, and is signed with a key of the name `signer`. */
async function link(on: string, signer: string, account: string): Promise<Link> {
  const { secretKey, publicKey } = makeDevice(signer).signing;
  const own = await world.run(world.home(on).offerLink());
  const side = { ...readOffer((await world.run(world.home("bob").offerLink())).offer), account };
  const signature = signatures.sign(secretKey, statementBytes(linkStatement(side)));
  const offer = encodeOffer({ ...side, signature });
  return world.run(world.home(on).link({ own: own.offer, offer, publicKey }));
}

function cipherOn(name: string) {
  const context = deviceOf(world.home(name)).account;
  return { context, cipher: new Encryption(context, context.rewrap, "link") };
}

/** Stores a link as version 0.4 does. */
async function storeWithoutKey(on: string, peer: string, serial: number, fill: number) {
  const { context, cipher } = cipherOn(on);
  const [shown, expected] = [new Uint8Array(16), new Uint8Array(16)];
  const old = { peer, secret: new Uint8Array(32).fill(fill), shown, expected };
  const ciphertext = await world.run(cipher.encrypt(encode(old)));
  writeRecord(context, "StoredLink", { serial, ciphertext });
  return old;
}

/** The links that name the account, which must be the same on both devices. */
async function linksWith(account: string): Promise<readonly Link[]> {
  await world.settle();
  const links = await world.run(world.home("laptop").links());
  expect(await world.run(world.home("phone").links())).toEqual(links);
  return links.filter(({ peer }) => peer === account);
}

it("keeps a link when another key's offer names its account, and replaces it for the same key", async () => {
  const account = "11".repeat(32);
  const first = await link("laptop", "bob's key", account);
  const other = await link("phone", "cy's key", account);
  expect(first.publicKey).toEqual(makeDevice("bob's key").signing.publicKey);
  expect(await linksWith(account)).toEqual([first, other]);
  const again = await link("phone", "bob's key", account);
  expect(await linksWith(account)).toEqual([again, other]);
});

it("keeps a link of version 0.4 beside one with a key, and lists the newer first", async () => {
  const account = "22".repeat(32);
  const old = await storeWithoutKey("laptop", account, 100, 1);
  const bound = await link("laptop", "di's key", account);
  expect(await linksWith(account)).toEqual([bound, old]);
  const later = await storeWithoutKey("phone", account, 200, 2);
  expect(await linksWith(account)).toEqual([later, bound]);
  const other = await link("phone", "flo's key", account);
  expect(await linksWith(account)).toEqual([later, bound, other]);
  const again = await link("laptop", "di's key", account);
  expect(await linksWith(account)).toEqual([again, other, later]);
});

it("lists a key that was linked earlier after the account that it later claims", async () => {
  const account = "55".repeat(32);
  await link("laptop", "gil's key", "66".repeat(32));
  const genuine = await link("laptop", "hal's key", account);
  const claimed = await link("laptop", "gil's key", account);
  expect(await linksWith(account)).toEqual([genuine, claimed]);
});

it("lists a link once if version 0.5 has also stored it without its key", async () => {
  const account = "33".repeat(32);
  const bound = await link("laptop", "eve's key", account);
  const { publicKey: _, ...copy } = bound;
  const { context, cipher } = cipherOn("laptop");
  const ciphertext = await world.run(cipher.encrypt(encode(copy)));
  writeRecord(context, "StoredLink", { serial: 250, ciphertext });
  expect(await linksWith(account)).toEqual([bound]);
});

it("picks the same of two concurrent links on each device", async () => {
  const account = "44".repeat(32);
  world.offline("laptop", "phone");
  await storeWithoutKey("laptop", account, 300, 3);
  await storeWithoutKey("phone", account, 300, 4);
  world.online("laptop", "phone");
  expect(await linksWith(account)).toHaveLength(1);
});
