/** Observes, from outside a simulated device, whether its ledger's log is synced when it matters. */
import type { SimulatedHome } from "../world/device.ts";

export const isLog = (path: string): boolean => path.startsWith("/aura/ledger/events-");

export class LogWatch {
  /** The number of syncs, of any file or folder. */
  flushes = 0;
  /** The writes and messages that happened while the log had unsynced events. */
  readonly violations: string[] = [];
  /** Called for each message, and each change to another file. */
  onOutput: () => void = () => undefined;
  isSynced = true;

  constructor(device: SimulatedHome) {
    device.onSend = (content) => content === "data" && this.#output("a message");
    device.onWrite = (operation, path) => {
      if (operation.startsWith("sync")) this.flushes += 1;
      if (isLog(path))
        this.isSynced = operation === "sync" || (this.isSynced && operation !== "append");
      else if (!operation.startsWith("sync")) this.#output(`${operation} ${path}`);
    };
  }

  #output(what: string): void {
    if (!this.isSynced) this.violations.push(what);
    this.onOutput();
  }
}
