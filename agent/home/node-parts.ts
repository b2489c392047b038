/**
 * The parts of opening a device that only Node runs. They are imported statically: with some bundlers, a dynamic import
 * under a top-level `await Home.open()` never resolves.
 */
import { nodeDisk } from "../../runtime/store/node-files.ts";
import { listenForDevices } from "../network/listen.ts";

const parts = { nodeDisk, listenForDevices };

export async function loadNodeParts(): Promise<typeof parts> {
  return parts;
}
