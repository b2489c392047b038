/** The parts that the pages of this folder share. */
import { automergeWasmBase64 } from "@automerge/automerge/automerge.wasm.base64";
import { initializeBase64Wasm } from "@automerge/automerge/slim";
import { Repo } from "@automerge/automerge-repo/slim";
import { ProtocolError } from "../../../../dsl/index.ts";
import { documents } from "../../../../hosts/automerge/index.ts";
import { Home } from "../../../../hosts/device/index.ts";
import type { OpenHomeOptions } from "../../../../hosts/device/index.ts";

export function reasonOf(error: unknown): string {
  return error instanceof ProtocolError ? (error.reason ?? error.code) : String(error);
}

const wasm = initializeBase64Wasm(automergeWasmBase64);

/** Opens a device with its notes. */
export async function openNotes(options: OpenHomeOptions) {
  await wasm;
  const home = await Home.open(options);
  const network = documents(home);
  const repo = new Repo({ network: [network] });
  network.track(repo);
  return {
    home,
    network,
    write: (text: string): Promise<void> => (repo.create({ text }), network.save()),
    texts: (): Promise<string[]> =>
      Promise.all(
        network
          .status()
          .urls.map(async (url) => (await repo.find<{ text: string }>(url)).doc().text),
      ),
  };
}
