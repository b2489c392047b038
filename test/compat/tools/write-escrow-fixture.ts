/**
 * Writes an account of version 0.5.0 whose data key is escrowed to two entrusted keys. The argument is a built checkout
 * of 9e6a3fd05, whose devices run here on simulated disks and clocks.
 */
import { ReleasedWorld } from "./released-world.ts";
import { storeWorld } from "./stored-world.ts";

const world = new ReleasedWorld();
const devices = ["laptop", "phone", "tablet"];
const guardians = ["bob", "cy", "di"];
const laptop = await world.create("laptop");
for (const name of devices.slice(1)) await world.add("laptop", name);
for (const name of guardians) await world.add("laptop", name, "guardian");
await world.run(laptop.makeKey("dkd", { members: devices, threshold: 2 }));
await world.run(laptop.makeKey("vault", { members: ["laptop"], threshold: 1 }));
await world.run(laptop.entrust(["dkd", "vault"], { members: guardians, threshold: 2 }));
await world.settle();
await world.close(...devices, ...guardians);
storeWorld(world, "test/compat/fixtures/old-escrow.json.br");
