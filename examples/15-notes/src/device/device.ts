import { Home, ProtocolError } from "aura-choreography";
import type { OpenHomeOptions } from "aura-choreography";
import { Notebook } from "../notes/notebook.ts";
import { FOLDER } from "../settings.ts";
import { report } from "../ui/problems.ts";
import { policy } from "./policy.ts";

export type Opening = Pick<OpenHomeOptions, "ifOpen" | "passphrase" | "signal">;

/** Owns this browser's `Home` and its notebook, and closes them in the right order. */
export class Device {
  readonly home: Home;
  #notebook: Notebook | undefined;

  private constructor(home: Home) {
    this.home = home;
  }

  static async open(opening: Opening, onTakenOver: () => void): Promise<Device> {
    const onTakeOver = (): Promise<void> => {
      onTakenOver();
      return device.close();
    };
    const options = { ...opening, folder: FOLDER, policy, onError, onTakeOver };
    const device: Device = new Device(await Home.open(options));
    return device;
  }

  /**
   * The notebook, opened on first use, because a guardian or a device that is still being recovered
   * has no notes.
   */
  get notebook(): Notebook {
    return (this.#notebook ??= new Notebook(this.home));
  }

  async close(): Promise<void> {
    // Close the notebook first, since it needs the `Home` to store its last changes.
    await this.#notebook?.close().catch((error: unknown) => {
      // After the Back button, the `Home` is closed already if another page has opened it meanwhile.
      const isClosed = error instanceof ProtocolError && error.reason === "Closed";
      report(
        isClosed
          ? new Error("Another page opened your notes, so your last edit here may be lost.")
          : error,
      );
    });
    await this.home.close();
  }
}

function onError(error: unknown): void {
  const reason = error instanceof ProtocolError ? error.reason : undefined;
  // Only log these errors, because the workspace already displays them while they last.
  if (reason === "Disconnected" || reason === "Unverified" || reason === "Unreadable")
    console.warn(error);
  else report(error);
}
