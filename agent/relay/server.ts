/**
 * A relay: the stock sync server of the Automerge ecosystem, behind a door. Only who knows the token gets in, and no
 * message brings it down. It can read nothing of what it keeps.
 */
import { timingSafeEqual } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { Repo } from "@automerge/automerge-repo";
import WebSocket from "isomorphic-ws";
import { sha256, toHex, utf8ToBytes } from "../../runtime/crypto/hash.ts";
import { systemEntropy } from "../../runtime/crypto/system-entropy.ts";
import { writeWhole } from "../../runtime/store/files.ts";
import { nodeFiles } from "../../runtime/store/node-files.ts";
import { MAX_FRAME_BYTES } from "../../runtime/sync/frames.ts";
import { RelayDoor } from "./door.ts";
import { RelayStorage } from "./storage.ts";
import { wallClock } from "../../runtime/time/wall-clock.ts";
import { bareHost, unreachable, webSocketUrl } from "../network/web-socket.ts";
import { FORMAT_FILE, refuseNewerFolder } from "../../runtime/store/folder-format.ts";
import { dropThrottleWarning } from "../network/automerge-warning.ts";

export interface RelayServerOptions {
  readonly host: string;
  /** Any free one for 0. */
  readonly port: number;
  /** Where it keeps what is for devices that are away, and the token that keeps strangers out. */
  readonly folder: string;
  /** Hears of a disk that is full, for example; a warning of the process where not given. The relay goes on. */
  readonly onError?: (error: Error) => void;
}

export interface RelayServer {
  /** For the devices: with the token. */
  readonly url: string;
  readonly close: () => Promise<void>;
}

/** More than this, no device of ours sends in one message. */
const maxPayload = 4 * MAX_FRAME_BYTES;

/** @throws ProtocolError `InvalidInput` where it cannot listen there */
export async function startRelay(options: RelayServerOptions): Promise<RelayServer> {
  const { host, port, folder, onError = (error) => process.emitWarning(error) } = options;
  if (existsSync(join(folder, FORMAT_FILE))) refuseNewerFolder(nodeFiles, folder);
  const token = tokenIn(folder);
  const expected = sha256(utf8ToBytes(`/${token}`));
  const verifyClient = ({
    req,
  }: {
    readonly req: { readonly url?: string | undefined };
  }): boolean => timingSafeEqual(sha256(utf8ToBytes(req.url ?? "")), expected);
  const http = createServer((_, response) => response.writeHead(426).end("This is a relay.\n"));
  const sockets = new WebSocket.Server({ server: http, maxPayload, verifyClient });
  // It repeats what goes wrong with the other server, which is heard below.
  sockets.on("error", () => undefined);
  const door = new RelayDoor(sockets, wallClock({ epochMs: 1000 }));
  const storage = new RelayStorage(join(folder, "documents"), onError);
  dropThrottleWarning();
  const repo = new Repo({
    network: [door],
    storage,
    // Documents are for those who know their names.
    sharePolicy: async () => false,
  });
  // Whoever came before would not be heard.
  await door.isOpen;
  await new Promise<void>((resolve, reject) => {
    http.once("error", (cause) => {
      // Its timer would keep the process alive.
      if (!http.listening) sockets.close();
      reject(unreachable(`cannot listen at ${host}:${port}`, cause));
    });
    http.listen(port, bareHost(host), resolve);
  });
  const address = http.address();
  const at = typeof address === "object" && address !== null ? address.port : port;
  return {
    url: `${webSocketUrl(host, at)}/${token}`,
    close: async () => {
      const closed = new Promise((resolve) => http.close(resolve));
      http.closeAllConnections();
      door.disconnect();
      // The library's own way fails where somebody has asked for a document that is not loaded yet.
      const ready = Object.values(repo.handles).filter((handle) => handle.isReady());
      await repo.flush(ready.map((handle) => handle.documentId));
      await storage.flush();
      sockets.close();
      await closed;
    },
  };
}

/** Comes after the address. The same each time, so that devices find the relay again. */
function tokenIn(folder: string): string {
  const file = join(folder, "token");
  const kept = existsSync(file) ? readFileSync(file, "utf8").trim() : "";
  // An empty one would let everybody in.
  if (kept !== "") return kept;
  const token = toHex(systemEntropy(16));
  nodeFiles.makeFolder(folder);
  writeWhole(nodeFiles, folder, "token", utf8ToBytes(token));
  return token;
}
