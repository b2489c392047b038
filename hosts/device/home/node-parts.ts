/**
 * The parts of opening a device that Node runs, and a browser seldom or never. They are imported statically: with some
 * bundlers, a dynamic import under a top-level `await Home.open()` never resolves.
 */
import { nodeDisk, untilUnlocked } from "../../../runtime/platform/node-files.ts";
import { listenForDevices } from "../network/listen.ts";
import { dialDevice } from "../network/web-socket.ts";

const parts = { nodeDisk, untilUnlocked, listenForDevices, dialDevice };

export async function loadNodeParts(): Promise<typeof parts> {
  return parts;
}
