/** Two `Home`s of one account in this process, on disk, and `aura relay` in a process of its own. */
import { join } from "node:path";
import { Home, createAccount, joinAccount } from "../../../hosts/device/index.ts";
import { pingPong } from "../../fixtures/protocols/ping-pong/generated/ping-pong.protocol.ts";
import { forkRelay } from "../relay-process.ts";
import type { Contender } from "./contender.ts";
import { chores } from "./generated/chores.protocol.ts";

export async function startHomes(root: string): Promise<Contender> {
  const relay = await forkRelay(join(root, "relay"));
  const [first, second] = [{ folder: join(root, "ann") }, { folder: join(root, "ben") }];
  await createAccount(first, "ann", relay.url);
  const ann = await Home.open({ ...first, policy: { change: () => true }, onError: console.error });
  await joinAccount(second, "ben", (await ann.invite()).code);
  const ben = await Home.open({ ...second, onError: console.error });
  ben.handle(pingPong, () => ({}));
  ben.handle(chores, () => ({}));
  return {
    rally: (rounds) =>
      ann.start(pingPong, { participants: { pinger: "ann", ponger: "ben" }, params: { rounds } })
        .result,
    steps: (count) =>
      ann.start(chores, { participants: { worker: "ann", owner: "ben" }, params: { count } })
        .result,
    close: async () => {
      await Promise.all([ann.close(), ben.close()]);
      await relay.close();
    },
  };
}
