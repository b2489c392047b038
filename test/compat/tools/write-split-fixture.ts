/**
 * Writes an account that version 0.3.0 has split: only the new phone was open when a recovery's cooldown ended. The
 * argument is a built checkout of 6a904dc8, whose devices run here on simulated disks and clocks.
 */
import assert from "node:assert/strict";
import { DAY } from "../../hosts/device/world/world.ts";
import { ReleasedWorld, released } from "./released-world.ts";
import { storeWorld } from "./stored-world.ts";

const { documents }: typeof import("../../../hosts/automerge/index.ts") = await import(
  released("dist/hosts/automerge/index.js")
);
const { Repo }: typeof import("@automerge/automerge-repo") = await import(
  released("node_modules/@automerge/automerge-repo/dist/entrypoints/fullfat.js")
);

class WritingWorld extends ReleasedWorld {
  async write(name: string, text: string): Promise<void> {
    const network = documents(this.home(name));
    new Repo({ network: [network] }).create({ text });
    await this.within(() => network.status().isCurrent, 60);
    await this.run(network.flush({ signal: AbortSignal.abort() }).catch(() => undefined));
    await this.pass(60);
  }
}

const world = new WritingWorld();
const guardians = ["bob", "cy", "di"];
const laptop = await world.create("laptop");
await world.add("laptop", "phone");
for (const name of guardians) await world.add("laptop", name, "guardian");
for (const keyset of ["dkd", "sig"])
  await world.run(laptop.makeKey(keyset, { members: ["laptop", "phone"], threshold: 2 }));
await world.run(laptop.entrust(["dkd", "sig"], { members: guardians, threshold: 2 }));
await world.write("phone", "before the loss");
await world.close("phone", "di");

await world.recover("bob", "new", ["phone"]);
await world.settle();
await world.close("laptop", "bob", "cy");
await world.pass(3 * DAY);
for (const name of ["bob", "cy", "laptop", "di"]) {
  await world.open(name);
  await world.pass(100);
}
for (const name of ["laptop", "new"]) await world.write(name, `on ${name} while split`);

for (const [name, state] of Object.entries({ new: "adopted", laptop: "failed", di: "failed" }))
  assert.equal((await world.home(name).status()).recoveries[0]?.state, state);
await world.close("laptop", "new", ...guardians);
storeWorld(world, "test/compat/fixtures/split-recovery.json.br");
// Automerge's timers would keep the process alive.
process.exit(0);
