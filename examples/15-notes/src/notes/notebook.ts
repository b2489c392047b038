/** The notes: one Automerge document each, encrypted in this browser and at the relay. */
import { Repo, updateText } from "@automerge/automerge-repo/slim";
import type { AutomergeUrl, DocHandle } from "@automerge/automerge-repo/slim";
import { wallClock } from "aura-choreography";
import type { Home } from "aura-choreography";
import { documents } from "aura-choreography/automerge";
import type { DocumentsAdapter } from "aura-choreography/automerge";
import { report } from "../ui/problems.ts";
import { Store } from "../ui/store.ts";

interface NoteDocument {
  text: string;
  /** Unix time in milliseconds. */
  editedAt: number;
}

export interface Note extends NoteDocument {
  url: AutomergeUrl;
  handle: DocHandle<NoteDocument>;
}

const clock = wallClock({ epochMs: 1 });
/** Loading a note takes milliseconds, so hundreds at once would freeze the page. */
const LOADS_PER_TASK = 10;

export class Notebook {
  /** All notes, most recently edited first. */
  readonly notes = new Store<readonly Note[]>([]);
  /** The progress of saving edits to this browser's storage. */
  readonly saving = new Store<"saved" | "saving" | "failed">("saved");
  readonly network: DocumentsAdapter;
  readonly #repo: Repo;
  readonly #handles = new Map<AutomergeUrl, DocHandle<NoteDocument>>();
  #urls: readonly AutomergeUrl[] = [];
  #edits = 0;
  #closing: Promise<void> | undefined;

  constructor(home: Home) {
    this.network = documents(home);
    // The `Repo` needs no storage, because the `Home` stores every document.
    this.#repo = new Repo({ network: [this.network] });
    this.network.track(this.#repo);
    this.network.subscribe(() => this.#follow());
    this.#follow();
  }

  create(): AutomergeUrl {
    const handle = this.#repo.create({ text: "", editedAt: clock.epoch() });
    this.#show(handle);
    void this.#save();
    return handle.url;
  }

  edit(url: AutomergeUrl, text: string): void {
    this.#handles.get(url)?.change((note) => {
      // Records only the difference, so that edits from two devices merge.
      updateText(note, ["text"], text);
      note.editedAt = clock.epoch();
    });
    void this.#save();
  }

  delete(url: AutomergeUrl): void {
    this.network.remove(url);
    this.#forget(url);
    void this.#save();
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#shutDown());
  }

  /**
   * Saves all edits. Only one save runs at a time, and it repeats if the user has typed meanwhile.
   */
  async #save(): Promise<void> {
    this.#edits += 1;
    if (this.saving.get() === "saving") return;
    this.saving.set("saving");
    try {
      for (let covered = 0; covered < this.#edits;) {
        covered = this.#edits;
        await this.network.save();
      }
      this.saving.set("saved");
    } catch (error) {
      this.saving.set("failed");
      if (this.#closing === undefined) report(error);
    }
  }

  /** Saves the last edits. `repo.shutdown()` is avoided, because it fails while a note is still loading. */
  async #shutDown(): Promise<void> {
    try {
      if (this.saving.get() === "saving") await this.network.save();
    } finally {
      this.network.disconnect();
    }
  }

  /** Updates the list of notes to match the account's documents. */
  #follow(): void {
    const before = this.#urls;
    const { urls } = this.network.status();
    if (urls === before || this.#closing !== undefined) return;
    this.#urls = urls;
    void this.#loadAll(urls.filter((one) => !before.includes(one)));
    for (const url of before.filter((one) => !urls.includes(one))) this.#forget(url);
  }

  async #loadAll(urls: readonly AutomergeUrl[]): Promise<void> {
    for (
      let start = 0;
      start < urls.length && this.#closing === undefined;
      start += LOADS_PER_TASK
    ) {
      for (const url of urls.slice(start, start + LOADS_PER_TASK))
        if (this.#urls.includes(url)) void this.#load(url);
      await new Promise<void>((resolve) => clock.at(clock.epoch(), resolve));
    }
  }

  async #load(url: AutomergeUrl): Promise<void> {
    try {
      this.#show(await this.#repo.find<NoteDocument>(url));
    } catch (error) {
      if (this.#closing === undefined) report(error);
    }
  }

  #forget(url: AutomergeUrl): void {
    if (this.#handles.delete(url)) this.#repo.delete(url);
    this.#list();
  }

  #show(handle: DocHandle<NoteDocument>): void {
    if (this.#handles.has(handle.url)) return;
    this.#handles.set(handle.url, handle);
    handle.on("change", () => this.#list());
    this.#list();
  }

  #list(): void {
    const all = [...this.#handles].map(([url, handle]) => ({ ...handle.doc(), url, handle }));
    this.notes.set(all.sort((a, b) => b.editedAt - a.editedAt));
  }
}
