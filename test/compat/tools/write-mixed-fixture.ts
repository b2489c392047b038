/**
 * Writes an account of version 0.4.0 with a 2-of-3 key. Then it upgrades the devices one at a time, and checks
 * `signBytes` beside those that still run that release. The argument is a built checkout of be7c8907, whose devices run
 * here on simulated disks and clocks.
 */
import assert from "node:assert/strict";
import { signatures } from "../../../runtime/crypto/signature.ts";
import { ReleasedWorld } from "./released-world.ts";
import { storeWorld } from "./stored-world.ts";

const world = new ReleasedWorld();
const members = ["laptop", "phone", "tablet"];
await world.create("laptop");
for (const name of ["phone", "tablet"]) await world.add("laptop", name);
await world.run(world.home("laptop").makeKey("token", { members, threshold: 2 }));
await world.settle();
await world.close(...members);
storeWorld(world, "test/compat/fixtures/mixed-account.json.br");

for (const name of ["phone", "tablet"]) await world.open(name);
const laptop = await world.upgrade("laptop");
const message = Uint8Array.of(1, 2, 3);
const sign = () => world.run(laptop.signBytes("token", message), 5);
await world.settle();
await assert.rejects(sign(), { code: "Outdated", missing: ["phone", "tablet"], blamed: [] });
await world.close("phone");
await world.upgrade("phone");
const { signature, publicKey } = await sign();
assert.ok(signatures.verify(publicKey, message, signature));

// The released device still changes keys and signs statements with the upgraded ones.
await world.run(world.home("tablet").makeKey("sig", { members, threshold: 3 }));
await world.run(world.home("tablet").reshare("token"));
await sign();
assert.ok(world.device("tablet").questions.every(({ kind }) => !kind.startsWith("sign")));
for (const name of ["tablet", "laptop"])
  await world.run(world.home(name).sign({ purpose: "login", message, until: "1m" }));

await world.close("phone");
await world.pass(60);
await assert.rejects(sign(), { code: "Outdated", missing: ["tablet"], blamed: [] });
assert.deepEqual((await world.home("tablet").status()).forks, []);
assert.deepEqual(world.errors, []);
await world.close("laptop", "tablet");
