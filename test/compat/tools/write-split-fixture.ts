/**
 * Writes an account that version 0.3.0 has split: only the new phone was open when a recovery's cooldown ended. The
 * argument is a built checkout of 6a904dc8, whose devices run here on simulated disks and clocks.
 */
import assert from "node:assert/strict";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { PLATFORM } from "../../../hosts/device/home/platform.ts";
import type { Home } from "../../../hosts/device/index.ts";
import { DAY, World } from "../../hosts/device/world/world.ts";
import { storeWorld } from "./stored-world.ts";

const [checkout = "."] = process.argv.slice(2);
const released = (path: string): string => pathToFileURL(resolve(checkout, path)).href;
const agent: typeof import("../../../hosts/device/index.ts") = await import(
  released("dist/hosts/device/index.js")
);
const platform: { readonly PLATFORM: symbol } = await import(
  released("dist/hosts/device/home/platform.js")
);
const { documents }: typeof import("../../../hosts/automerge/index.ts") = await import(
  released("dist/hosts/automerge/index.js")
);
const { Repo }: typeof import("@automerge/automerge-repo") = await import(
  released("node_modules/@automerge/automerge-repo/dist/entrypoints/fullfat.js")
);

class ReleasedWorld extends World {
  options(name: string) {
    const options = this.device(name).options();
    return { ...options, [platform.PLATFORM]: options[PLATFORM] };
  }

  override join(name: string, code: string): Promise<void> {
    const options = this.options(name);
    return agent.joinAccount(options, name, code, options.time);
  }

  override async open(name: string): Promise<Home> {
    return (this.device(name).home = await this.run(agent.Home.open(this.options(name))));
  }

  async write(name: string, text: string): Promise<void> {
    const network = documents(this.home(name));
    new Repo({ network: [network] }).create({ text });
    await this.within(() => network.status().isCurrent, 60);
    await this.run(network.flush({ signal: AbortSignal.abort() }).catch(() => undefined));
    await this.pass(60);
  }
}

const world = new ReleasedWorld();
const guardians = ["bob", "cy", "di"];
await world.run(agent.createAccount(world.options("laptop"), "laptop", "ws://relay.invalid"));
const laptop = await world.open("laptop");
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
