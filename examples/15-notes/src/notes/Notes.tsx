import { useState, useSyncExternalStore } from "react";
import type { ReactNode } from "react";
import { ask } from "../device/questions.ts";
import { Editor } from "./Editor.tsx";
import type { Note, Notebook } from "./notebook.ts";

const dates = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "short" });

export function Notes({ notebook }: { notebook: Notebook }): ReactNode {
  const notes = useSyncExternalStore(notebook.notes.subscribe, notebook.notes.get);
  const [selected, select] = useState<Note["url"]>();
  const note = notes.find(({ url }) => url === selected);

  async function remove(url: Note["url"]): Promise<void> {
    const text = "It is deleted on all your devices, for good.";
    if (await ask({ title: "Delete this note?", text, yes: "Delete", no: "Keep" }))
      notebook.delete(url);
  }

  return (
    <>
      <aside>
        <button className="primary" onClick={() => select(notebook.create())}>
          New note
        </button>
        <ul>
          {notes.map(({ url, text, editedAt }) => (
            <li key={url}>
              <button aria-current={url === selected} onClick={() => select(url)}>
                <strong>{/\S.*/.exec(text)?.[0] ?? "Untitled"}</strong>
                <small>{dates.format(editedAt)}</small>
              </button>
            </li>
          ))}
        </ul>
      </aside>
      {note === undefined ? (
        <p className="empty">{notes.length === 0 ? "No notes yet." : "Choose a note."}</p>
      ) : (
        <article key={note.url}>
          <Editor handle={note.handle} onChange={(text) => notebook.edit(note.url, text)} />
          <button className="link" onClick={() => void remove(note.url)}>
            Delete note
          </button>
        </article>
      )}
    </>
  );
}
