import { useLayoutEffect, useRef } from "react";
import type { ReactNode } from "react";
import { followText } from "./follow-text.ts";
import type { Note } from "./notebook.ts";

interface Props {
  handle: Note["handle"];
  onChange: (text: string) => void;
}

/** A text area whose caret stays in place when another device edits the note. */
export function Editor({ handle, onChange }: Props): ReactNode {
  const area = useRef<HTMLTextAreaElement>(null);
  useLayoutEffect(() => (area.current ? followText(handle, area.current) : undefined), [handle]);
  return (
    <textarea
      ref={area}
      aria-label="Note"
      placeholder="Start writing…"
      autoFocus
      // Turn these off, because a browser may save form fields to disk or send them to a spelling
      // service.
      autoComplete="off"
      spellCheck={false}
      onChange={({ target }) => onChange(target.value)}
    />
  );
}
