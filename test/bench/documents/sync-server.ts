/** The baseline's server: the set-up of `@automerge/automerge-repo-sync-server`, with the devices' version of the library. */
import { Repo } from "@automerge/automerge-repo";
import { WebSocketServerAdapter } from "@automerge/automerge-repo-network-websocket";
import { NodeFSStorageAdapter } from "@automerge/automerge-repo-storage-nodefs";
import WebSocket from "isomorphic-ws";

/** The default of five seconds drops a writer during a long burst of edits. */
const KEEP_ALIVE_MS = 600_000;

const sockets = new WebSocket.Server({ host: "127.0.0.1", port: 0 }, () => {
  const address = sockets.address();
  console.log(`ws://127.0.0.1:${typeof address === "object" ? address?.port : 0}/`);
});
const repo = new Repo({
  network: [new WebSocketServerAdapter(sockets, KEEP_ALIVE_MS)],
  storage: new NodeFSStorageAdapter(process.argv[2]),
  sharePolicy: async () => false,
});
await repo.networkSubsystem.whenReady();
