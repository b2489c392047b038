/** An application with a `Repo`, in a process of its own. Its arguments are `aura FOLDER` or `plain URL`, a workload, and perhaps a folder for the `Repo`'s storage. */
import { Repo, isValidAutomergeUrl } from "@automerge/automerge-repo";
import type { DocHandle } from "@automerge/automerge-repo";
import { WebSocketClientAdapter } from "@automerge/automerge-repo-network-websocket";
import { NodeFSStorageAdapter } from "@automerge/automerge-repo-storage-nodefs";
import { documents } from "../../../hosts/automerge/index.ts";
import type { DocumentsAdapter } from "../../../hosts/automerge/index.ts";
import { Home } from "../../../hosts/device/index.ts";
import { wallClock } from "../../../runtime/index.ts";
import { cpu } from "../timing.ts";
import { pause, workloads } from "./workloads.ts";
import type { Note } from "./workloads.ts";

/** Each is answered with a string. */
export type Order =
  /** Answers with the URL. */
  | { readonly kind: "create" }
  /** Creates more documents, up to this many. Answers with all URLs. */
  | { readonly kind: "fill"; readonly count: number }
  | { readonly kind: "find"; readonly urls: readonly string[] }
  /** Answers with the CPU milliseconds inside `handle.change`. */
  | { readonly kind: "write" }
  | { readonly kind: "heads" };

const [side, place = "", name = "", folder] = process.argv.slice(2);
const { perMessage = 1, edits: makeEdits } = workloads[name] ?? {};
const edits = makeEdits?.() ?? [];
const onError = (error: unknown): never => {
  throw error;
};
const home =
  side === "aura"
    ? await Home.open({ folder: place, time: wallClock({ epochMs: 1000 }), onError })
    : undefined;
let adapter: DocumentsAdapter | undefined;
let repo: Repo | undefined;
/** The edits go to the first. */
let handles: DocHandle<Note>[] = [];

function connect(): Repo {
  adapter = home && documents(home);
  const storage = folder === undefined ? {} : { storage: new NodeFSStorageAdapter(folder) };
  const made = new Repo({ ...storage, network: [adapter ?? new WebSocketClientAdapter(place)] });
  adapter?.track(made);
  return made;
}

async function write(): Promise<number> {
  let microseconds = 0;
  for (let at = 0; at < edits.length; at += perMessage) {
    const burst = edits.slice(at, at + perMessage);
    microseconds += cpu(() => burst.forEach((edit) => handles[0]?.change(edit)));
    await pause();
  }
  return microseconds / 1000;
}

async function obey(order: Order): Promise<string> {
  if (order.kind === "write") return String(await write());
  if (order.kind === "heads") return handles.flatMap((handle) => handle.heads()).join();
  const open = (repo ??= connect());
  if (order.kind === "create") {
    handles = [open.create<Note>({ text: "", files: [] })];
    // An account's first upload waits a few seconds, in case another device posts the same.
    await adapter?.flush();
  }
  if (order.kind === "fill")
    while (handles.length < order.count)
      handles.push(open.create<Note>({ text: `Note ${handles.length}`, files: [] }));
  if (order.kind === "find")
    handles = await Promise.all(
      order.urls.filter(isValidAutomergeUrl).map((url) => open.find<Note>(url)),
    );
  return handles.map(({ url }) => url).join();
}

process.on("message", (order: Order | string) => {
  if (typeof order !== "string") void obey(order).then((answer) => process.send?.(answer));
});
console.log("ready");
