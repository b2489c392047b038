/** An application with a `Repo`, in a process of its own. Its arguments are `aura FOLDER` or `plain URL`, and a workload. */
import { Repo, isValidAutomergeUrl } from "@automerge/automerge-repo";
import type { DocHandle } from "@automerge/automerge-repo";
import { WebSocketClientAdapter } from "@automerge/automerge-repo-network-websocket";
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
  | { readonly kind: "find"; readonly url: string }
  /** Answers with the CPU milliseconds inside `handle.change`. */
  | { readonly kind: "write" }
  | { readonly kind: "heads" };

const [side, place = "", name = ""] = process.argv.slice(2);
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
let handle: DocHandle<Note> | undefined;

function connect(): Repo {
  adapter = home && documents(home);
  return new Repo({ network: [adapter ?? new WebSocketClientAdapter(place)] });
}

async function write(): Promise<number> {
  let microseconds = 0;
  for (let at = 0; at < edits.length; at += perMessage) {
    const burst = edits.slice(at, at + perMessage);
    microseconds += cpu(() => burst.forEach((edit) => handle?.change(edit)));
    await pause();
  }
  return microseconds / 1000;
}

async function obey(order: Order): Promise<string> {
  if (order.kind === "write") return String(await write());
  if (order.kind === "create") {
    handle = connect().create<Note>({ text: "", files: [] });
    // An account's first upload waits a few seconds, in case another device posts the same.
    await adapter?.flush();
  }
  if (order.kind === "find" && isValidAutomergeUrl(order.url))
    handle = await connect().find<Note>(order.url);
  return (order.kind === "heads" ? handle?.heads().join() : handle?.url) ?? "";
}

process.on("message", (order: Order | "cpu") => {
  if (order !== "cpu") void obey(order).then((answer) => process.send?.(answer));
});
console.log("ready");
