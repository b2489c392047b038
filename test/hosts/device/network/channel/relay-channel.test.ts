/** The ids of a relay channel's documents. */
import bs58check from "bs58check";
import { expect, it } from "vitest";
import { Room } from "../../../../../hosts/device/network/channel/relay-channel.ts";
import { hkdf } from "../../../../../runtime/crypto/kdf.ts";
import { seededEntropy } from "../../../../../runtime/crypto/entropy.ts";

it("are in Base58Check, as Automerge's, also with leading zeros", () => {
  const key = new Uint8Array(32);
  const room = new Room(key, seededEntropy(1, "room"));
  const names = Array.from({ length: 1000 }, (_, n) => `log ${n}`);
  const ids = names.map((name) => room.document(name));
  expect(ids).toEqual(
    names.map((name) => bs58check.encode(hkdf(key, name, "aura/room/document/v1", 16))),
  );
  expect(ids.some((id) => id.startsWith("1"))).toBe(true);
});
