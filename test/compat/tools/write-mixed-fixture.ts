/**
 * Writes an account of version 0.4.0 with a 2-of-3 key. The argument is a built checkout of be7c8907, whose devices run
 * here on simulated disks and clocks.
 */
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
