/**
 * The client for a relay that is an Automerge sync server: logs are documents, and topics use
 * ephemeral messages.
 * `Automerge` is imported from automerge-repo, because a Repo's documents work only with the Repo's
 * own copy, which need not be this package's.
 */
import { Automerge, Repo, isValidDocumentId } from "@automerge/automerge-repo/slim";
import type { DocumentId, NetworkAdapterInterface } from "@automerge/automerge-repo/slim";
import { isBytes } from "../../../../dsl/support/built-ins.ts";
import { joinBytes, utf8ToBytes } from "../../../../runtime/crypto/hash.ts";
import { atOnce } from "../../../../runtime/platform/files.ts";
import { documentOf, readEventChanges } from "../../../../runtime/ledger/sync/document.ts";
import type { RelayAccess } from "../place.ts";
import type {
  RelayClient,
  RelayLog,
  RelayTopic,
  TopicListener,
} from "../../../wire/relay-client.ts";
import { wallClock } from "../../../../runtime/time/wall-clock.ts";
import { withUuidFallback } from "./uuid-fallback.ts";
import { RelaySocket } from "./relay-socket.ts";

export { loadRepoAutomerge } from "./repo-wasm.ts";

/**
 * The initial contents of an Automerge document that serves as a relay log. All devices start from
 * the same change, so that their additions merge.
 */
const EMPTY_LOG = documentOf([{ bytes: utf8ToBytes("aura/mailbox/v1") }]);
/**
 * The document that stands for a topic. It never changes, and only addresses ephemeral messages.
 */
const EMPTY_TOPIC = documentOf([{ bytes: utf8ToBytes("aura/meeting/v1") }]);

/**
 * Connects to an Automerge sync server as the relay. Call `loadRepoAutomerge` first.
 * @param onUnreachable called once per outage; the client keeps trying
 */
export function connectAutomerge(
  url: string,
  { relayAdapter, afterWriting = atOnce }: RelayAccess,
  onUnreachable: (error: unknown) => void,
): RelayClient {
  const adapter: NetworkAdapterInterface =
    relayAdapter?.(url) ?? new RelaySocket(url, onUnreachable);
  // Delay each message until pending writes are on disk, also with the application's own adapter.
  const send = adapter.send.bind(adapter);
  adapter.send = (message) => afterWriting(() => send(message));
  // The Repo below picks a random peer id, so the relay cannot use the id to link connections.
  const repo = new Repo({ network: [adapter] });
  return withUuidFallback(automergeClient(repo), repo, wallClock({ epochMs: 1 }));
}

export function automergeClient(repo: Repo): RelayClient {
  let closing: Promise<void> | undefined;
  return {
    isConnected: () => repo.peers.length > 0,
    log: (id) => openLog(repo, id),
    topic: (id, listener) => openTopic(repo, id, listener),
    // A Repo can be shut down only once.
    close: () => (closing ??= repo.shutdown()),
  };
}

/**
 * Checks that a channel id has automerge-repo's document id format, and returns it with that type.
 */
export function documentId(id: string): DocumentId {
  if (isValidDocumentId(id)) return id;
  throw new TypeError("automerge-repo has changed its document id format");
}

function openLog(repo: Repo, id: string): RelayLog {
  const handle = repo.import<unknown>(EMPTY_LOG, { docId: documentId(id) });
  return {
    read: (onMessages) => {
      let heads: Automerge.Heads = [];
      const readNew = (): void => {
        // automerge-repo also accepts Automerge 2, which has no `getChangesSince`.
        const changes = Automerge.getBackend(handle.doc()).getChanges(heads);
        heads = Automerge.getHeads(handle.doc());
        onMessages(readEventChanges(joinBytes(changes)));
      };
      handle.on("heads-changed", readNew);
      readNew();
      return () => void handle.off("heads-changed", readNew);
    },
    append: (bytes) =>
      handle.update((doc) => Automerge.loadIncremental(doc, documentOf([{ bytes }]))),
    // The client is about to close, so send the change now instead of waiting for the Repo to sync.
    flush: (bytes) => {
      const heads = Automerge.getHeads(handle.doc());
      const changes = [documentOf([{ bytes }])];
      const data = Automerge.encodeSyncMessage({ heads, need: [], have: [], changes });
      for (const targetId of repo.peers)
        repo.networkSubsystem.send({ type: "sync", targetId, documentId: handle.documentId, data });
    },
  };
}

function openTopic(repo: Repo, id: string, { onMessage, onConnect }: TopicListener): RelayTopic {
  const handle = repo.import<unknown>(EMPTY_TOPIC, { docId: documentId(id) });
  const receive = ({ message }: { readonly message: unknown }): void => {
    if (isBytes(message)) onMessage(message);
  };
  handle.on("ephemeral-message", receive);
  repo.networkSubsystem.on("peer", onConnect);
  return {
    publish: (message) => handle.broadcast(message),
    close: () => {
      repo.networkSubsystem.off("peer", onConnect);
      handle.off("ephemeral-message", receive);
    },
  };
}
