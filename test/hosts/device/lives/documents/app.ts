/** The application on one device. Its `Repo` has no storage, and opens only the documents that the user does. */
import * as Automerge from "@automerge/automerge";
import { Repo, isValidAutomergeUrl } from "@automerge/automerge-repo";
import type { AutomergeUrl, DocHandle } from "@automerge/automerge-repo";
import { DocumentJournal } from "../../../../../hosts/device/documents/journal.ts";
import { DocumentLibrary } from "../../../../../hosts/device/documents/library.ts";
import type { Part } from "../../../../../hosts/device/documents/part.ts";
import { requireHome } from "../../../../../hosts/automerge/documents/require-home.ts";
import { documents } from "../../../../../hosts/automerge/index.ts";
import type { DocumentsAdapter } from "../../../../../hosts/automerge/index.ts";
import type { Home } from "../../../../../hosts/device/index.ts";
import { joinBytes } from "../../../../../runtime/crypto/hash.ts";
import type { Note } from "../../../automerge/documents/apps.ts";
import type { SimulatedHome } from "../../world/device.ts";
import { DELETED } from "./model.ts";
import type { Copy } from "./model.ts";

export class App {
  readonly home: Home;
  readonly network: DocumentsAdapter;
  readonly repo: Repo;
  readonly handles = new Map<AutomergeUrl, DocHandle<Note>>();
  readonly #machine: SimulatedHome;

  constructor(home: Home, machine: SimulatedHome) {
    [this.home, this.#machine] = [home, machine];
    this.network = documents(home);
    this.repo = new Repo({ network: [this.network] });
    this.network.track(this.repo);
  }

  get isRunning(): boolean {
    return this.#machine.home === this.home;
  }

  /** Takes the `Repo`'s changes without its delay, which is in real time. It does not wait for the relay. */
  save(): Promise<void> {
    return this.network.flush({ signal: AbortSignal.abort() }).catch(() => undefined);
  }

  copy(): Copy {
    return copyOnDisk(this.home, this.#machine);
  }
}

/** Opening the documents in a `Repo` would repair what an idle device has to get right alone. */
function copyOnDisk(home: Home, machine: SimulatedHome): Copy {
  const { device, options } = requireHome(home, "copy");
  const files = machine.disk.mount(
    () => true,
    () => undefined,
  );
  const library = new DocumentLibrary(new DocumentJournal(files, options.folder, device));
  const copy = new Map<AutomergeUrl, Note>();
  for (const [id, { parts, detached, isRemoved }] of library.documents) {
    const url = `automerge:${id}`;
    if (isValidAutomergeUrl(url))
      copy.set(url, isRemoved ? { [DELETED]: true } : load([...parts, ...detached]));
  }
  return copy;
}

export function load(parts: readonly Part[]): Note {
  const bytes = joinBytes(parts.map(({ data }) => data));
  // An empty document refuses changes that come before their base.
  const document = Automerge.loadIncremental(Automerge.emptyChange(Automerge.init<Note>()), bytes);
  const fields = { ...document };
  Automerge.free(document);
  return fields;
}
