/** `aura relay` in a process of its own, so that its CPU time is not counted. It ends with its parent. */
import { fork } from "node:child_process";
import { once } from "node:events";

const EXIT_WITH_PARENT = `data:text/javascript,process.on("disconnect", () => process.exit())`;

export interface RelayProcess {
  readonly url: string;
  readonly close: () => Promise<void>;
}

export async function forkRelay(folder: string): Promise<RelayProcess> {
  const relay = fork("aura.js", ["relay", "--port", "0", "--folder", folder], {
    execArgv: ["--import", EXIT_WITH_PARENT],
    stdio: ["ignore", "pipe", "inherit", "ipc"],
  });
  return {
    url: /ws:\S+/.exec(String(await once(relay.stdout ?? relay, "data")))?.[0] ?? "",
    close: async () => {
      if (relay.kill("SIGKILL")) await once(relay, "exit");
    },
  };
}
