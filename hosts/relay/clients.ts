/**
 * Authenticates WebSocket upgrades, picks each client's protocol, and keeps track of the open
 * connections. A client's first message shows whether it speaks the relay's log protocol or
 * automerge-repo's. An *account* here is the name of the relay credential that the client's token
 * belongs to, which scopes its channels and quota.
 */
import { STATUS_CODES } from "node:http";
import type { IncomingMessage } from "node:http";
import { WebSocketServer } from "ws";
import type { WebSocket } from "ws";
import { getOrMake } from "../../runtime/get-or-make.ts";
import { CLOSE, MAX_WIRE_BYTES, readClientFrame } from "../wire/log-frames.ts";
import { Channels } from "./channels.ts";
import type { Services } from "./channels.ts";
import { Connection } from "./connection.ts";
import { authenticate, hashToken } from "./credentials.ts";
import type { DatabaseWatch } from "./database-watch.ts";
import { DEFAULT_ACCOUNT } from "./store/accounts.ts";
import { LogSession } from "./log-session.ts";
import type { RelayContext } from "./logs.ts";
import { Inboxes } from "./inboxes.ts";
import type { Inbox } from "./inboxes.ts";

interface ClientsOptions extends RelayContext, Services {
  readonly watch: DatabaseWatch;
  readonly audience: Audience;
  readonly maxConnections: number;
  readonly onError: (error: unknown) => void;
}

/**
 * `programs` refuses web pages. A relay whose token is no secret needs that, since any site can open
 * a WebSocket to its visitor's loopback address.
 */
export type Audience = "everyone" | "programs";

const SOCKETS = { noServer: true, maxPayload: MAX_WIRE_BYTES, closeTimeout: 2000 };

export class Clients {
  isStopping = false;
  readonly #options: ClientsOptions;
  readonly #server = new WebSocketServer(SOCKETS);
  /** The open connections, by token hash. */
  readonly #connections = new Map<string, Set<Connection>>();
  /**
   * The connections of guests (inbox senders without a token), by inbox address. They do not count
   * against the account's connection limit.
   */
  readonly #guests = new Map<string, Set<Connection>>();
  readonly #inboxes: Inboxes;

  constructor(options: ClientsOptions) {
    this.#options = options;
    this.#inboxes = new Inboxes(options);
  }

  /**
   * Accepts or refuses a WebSocket upgrade. The URL's path is either a token, or the address of an
   * *inbox*: a channel to which clients without a token may append.
   */
  async upgrade(request: IncomingMessage, head: Buffer): Promise<void> {
    const { database, metrics, report, watch, audience, maxConnections } = this.#options;
    const { socket: stream, url = "" } = request;
    const refuse = (status: number): void => {
      metrics.refused.inc({ status });
      stream.end(`HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nConnection: close\r\n\r\n`, () =>
        stream.destroy(),
      );
    };
    stream.on("error", ignore);
    if (audience === "programs" && request.headers.origin !== undefined) return refuse(403);
    // Check for a restore before authenticating, since a database that has just been restored may
    // still accept a revoked token.
    if (!(await watch.checkForRestore())) return refuse(503);
    const inbox = await this.#inboxes.find(url).catch(report);
    if (inbox !== null) {
      if (inbox === undefined || this.isStopping) return refuse(503);
      const guests = this.#guests.get(url);
      if ((guests?.size ?? 0) >= maxConnections && !this.#inboxes.closeIdle(guests))
        return refuse(429);
      return this.#server.handleUpgrade(request, stream, head, (socket) =>
        this.#acceptGuest(socket, request, inbox),
      );
    }
    const hash = hashToken(url.slice(1));
    const valid = await authenticate(database, [hash]).catch(report);
    if (valid === undefined || this.isStopping) return refuse(503);
    const account = valid.get(hash);
    if (account === undefined)
      return request.headers.origin === undefined ? refuse(401) : this.#refusePage(request, head);
    if (account !== DEFAULT_ACCOUNT && (this.#connections.get(hash)?.size ?? 0) >= maxConnections)
      return refuse(429);
    this.#server.handleUpgrade(request, stream, head, (socket) =>
      this.#accept(socket, request, hash, account),
    );
  }

  checkLiveness(): void {
    for (const connection of this.#all()) connection.tick();
  }

  async disconnectRevoked(): Promise<void> {
    const { database, report } = this.#options;
    const hashes = [...this.#connections.keys()];
    const valid = await authenticate(database, hashes).catch(report);
    for (const hash of hashes.filter((each) => valid?.has(each) === false))
      for (const connection of this.#connections.get(hash) ?? [])
        connection.close(CLOSE.revoked, "its token was revoked");
  }

  /**
   * Disconnects every client, so that each checks its cursors against the database on reconnecting,
   * and resends lost messages.
   */
  reconnectAll(): void {
    for (const connection of this.#all())
      connection.close(CLOSE.stopping, "the relay's database has changed");
  }

  /** Commits and acknowledges the appends in progress, then tells the clients to reconnect. */
  async close(): Promise<void> {
    this.isStopping = true;
    for (const connection of this.#all()) connection.stopReceiving();
    await this.#options.logs.drain();
    for (const connection of this.#all()) connection.close(CLOSE.stopping, "the relay is stopping");
    await new Promise((resolve) => this.#server.close(resolve));
  }

  /** A browser hides the status of a refused upgrade, but shows the code with which a socket is closed. */
  #refusePage(request: IncomingMessage, head: Buffer): void {
    this.#options.metrics.refused.inc({ status: 401 });
    this.#server.handleUpgrade(request, request.socket, head, (socket) => {
      socket.on("error", ignore);
      socket.close(CLOSE.revoked, "its token is wrong or revoked");
    });
  }

  *#all(): Iterable<Connection> {
    for (const set of this.#connections.values()) yield* set;
    for (const set of this.#guests.values()) yield* set;
  }

  #acceptGuest(
    socket: WebSocket,
    { socket: stream, url = "" }: IncomingMessage,
    inbox: Inbox,
  ): void {
    const connection = new Connection(socket, stream, this.#options.time, this.#options.onError);
    const set = getOrMake(this.#guests, url, () => new Set<Connection>()).add(connection);
    connection.serve(this.#inboxes.session(inbox, connection));
    socket.on("close", () => {
      if (set.delete(connection) && set.size === 0) this.#guests.delete(url);
    });
  }

  #accept(socket: WebSocket, request: IncomingMessage, hash: string, account: string): void {
    const { time, metrics, onError } = this.#options;
    const connection = new Connection(socket, request.socket, time, onError);
    const channels = new Channels(this.#options, account, connection);
    const set = getOrMake(this.#connections, hash, () => new Set<Connection>()).add(connection);
    let protocol: "log" | "automerge" | undefined;
    socket.once("message", (greeting: Buffer) => {
      const frame = readClientFrame(greeting);
      protocol = frame?.type === "join" ? "log" : "automerge";
      metrics.connections.inc({ protocol });
      if (frame?.type === "join") connection.serve(new LogSession(channels, frame));
      else connection.track(0, serveAutomerge(channels, greeting));
    });
    socket.on("close", () => {
      if (protocol !== undefined) metrics.connections.dec({ protocol });
      if (set.delete(connection) && set.size === 0) this.#connections.delete(hash);
    });
  }
}

/**
 * Loads Automerge on demand and serves its protocol, since it is large and few clients need it. The
 * client sends nothing more until its greeting is answered.
 */
async function serveAutomerge(channels: Channels, greeting: Uint8Array): Promise<void> {
  const { AutomergeSession } = await import("./automerge/session.ts");
  await (await import("../wire/automerge-wasm.ts")).loadAutomerge();
  const session = new AutomergeSession(channels);
  channels.connection.serve(session);
  session.receive(greeting);
}

/**
 * An error listener that does nothing. The socket closes by itself, but an unhandled error would
 * crash the process.
 */
function ignore(): void {}
