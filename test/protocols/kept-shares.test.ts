/** What a device keeps of its shares, as the account goes on. */
import { expect, it } from "vitest";
import { KeptShares } from "../../protocols/index.ts";
import { groupKeyOf } from "../../protocols/shared-key.ts";
import { packageHash } from "../../runtime/crypto/key-package.ts";
import type { KeyShare } from "../../protocols/index.ts";
import type { KeyHistory } from "../../protocols/kept-shares.ts";
import { memorySecrets } from "../../runtime/event/erasable.ts";
import type { ErasableSecrets } from "../../runtime/event/erasable.ts";
import { found } from "../runtime/stage.ts";
import { dealShares } from "./fleet.ts";

const shareOf = (seed: string): KeyShare => found(dealShares(2, 3, seed)[0]);
const [old, given, next] = [shareOf("old"), shareOf("given up"), shareOf("next")];

/** An account that goes by the package of the last share, and went by those of the others before. */
function goingBy(...shares: readonly KeyShare[]): KeyHistory {
  const constitutions = shares.map(({ publicPackage }, at) => ({
    keys: [groupKeyOf(publicPackage, at)],
    ...(at === 0 ? {} : { previous: String(at - 1) }),
  }));
  return {
    constitution: found(constitutions.at(-1)),
    past: (hash) => constitutions[Number(hash)],
  };
}

it("a new share waits beside the old one, which is erased once the account goes by the new one", async () => {
  const secrets = memorySecrets();
  const kept = new KeptShares(secrets);
  expect(await kept.present("trial", goingBy(old))).toBeUndefined();
  for (const share of [old, given, next, next]) await kept.save(share);
  expect(await kept.present("trial", goingBy(old))).toEqual(old);
  expect(await kept.present("another", goingBy(old))).toBeUndefined();
  expect(await new KeptShares(secrets).present("trial", goingBy(old, next))).toEqual(next);
  // The account does not go back; if it did, there would be nothing to use.
  expect(await kept.present("trial", goingBy(old))).toBeUndefined();
  expect(await kept.present("trial", goingBy(given))).toBeUndefined();
});

it("a device that has no part in the key any more erases its share, and no share that is to come", async () => {
  const kept = new KeptShares(memorySecrets());
  for (const share of [old, next]) await kept.save(share);
  expect(await kept.erasePast(goingBy(old, shareOf("of others")))).toEqual([next]);
});

it("shares that two sessions save at once are both there", async () => {
  const secrets = memorySecrets();
  const later = () => new Promise((resolve) => setImmediate(resolve));
  const slow: ErasableSecrets = {
    ...secrets,
    load: (name) => later().then(() => secrets.load(name)),
  };
  const kept = new KeptShares(slow);
  await Promise.all([kept.save(old), kept.save(next), kept.present("trial", goingBy(old))]);
  for (const share of [old, next]) {
    expect(await kept.of(packageHash(share.publicPackage))).toEqual(share);
  }
});

it("what there is no space for takes none of the others with it", async () => {
  const kept = new KeptShares(memorySecrets());
  await kept.save(old);
  const keyset = "k".repeat(1 << 20);
  const large = { ...next, publicPackage: { ...next.publicPackage, keyset } };
  await expect(kept.save(large)).rejects.toMatchObject({ code: "Storage" });
  expect(await kept.present("trial", goingBy(old))).toEqual(old);
});

it("a caller that wipes a loaded share does not change the stored one", async () => {
  const kept = new KeptShares(memorySecrets());
  await kept.save(old);
  const loaded = found(await kept.present("trial", goingBy(old)));
  for (const bytes of [loaded.secret, loaded.publicPackage.groupKey]) bytes.fill(0);
  expect(await kept.present("trial", goingBy(old))).toEqual(old);
});

it("damaged shares are said to be so", async () => {
  const secrets = memorySecrets();
  await secrets.save("key-shares", new Uint8Array([1]));
  const asked = new KeptShares(secrets).present("trial", goingBy(old));
  await expect(asked).rejects.toMatchObject({ code: "Storage" });
});
