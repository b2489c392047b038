/** Where devices keep what they have. */
import { nodeModule } from "../node-module.ts";
import { atOnce } from "./files.ts";
import type { Disk } from "./files.ts";
import { nodeFiles } from "./node-files.ts";
import { openTab } from "./tab-files.ts";

/**
 * Opens what a device keeps: in a folder of the computer; in a browser, under that name.
 *
 * @param onError hears when nothing is written any more
 * @throws ProtocolError `Storage` where the browser has it open already, or keeps nothing
 */
export async function openDisk(folder: string, onError: (error: unknown) => void): Promise<Disk> {
  if (nodeModule("node:fs") === undefined) return openTab(folder, onError);
  const settle = async (): Promise<void> => undefined;
  return { files: nodeFiles, afterWriting: atOnce, settle, close: settle };
}
