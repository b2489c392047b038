/** Two `Home`s of one account in this process, on disk, and `aura relay` in a process of its own. */
import { fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { Home, createAccount, joinAccount } from "../../../agent/index.ts";
import { pingPong } from "../../fixtures/protocols/ping-pong/generated/ping-pong.protocol.ts";
import type { Contender } from "./contender.ts";
import { chores } from "./generated/chores.protocol.ts";

const EXIT_WITH_PARENT = `data:text/javascript,process.on("disconnect", () => process.exit())`;

export async function startHomes(root: string): Promise<Contender> {
  const relay = fork("aura.js", ["relay", "--port", "0", "--folder", join(root, "relay")], {
    execArgv: ["--import", EXIT_WITH_PARENT],
    stdio: ["ignore", "pipe", "inherit", "ipc"],
  });
  const url = /ws:\S+/.exec(String(await once(relay.stdout ?? relay, "data")))?.[0] ?? "";
  const [first, second] = [{ folder: join(root, "ann") }, { folder: join(root, "ben") }];
  await createAccount(first, "ann", url);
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
      if (relay.kill("SIGKILL")) await once(relay, "exit");
    },
  };
}
