import { useLayoutEffect, useRef } from "react";
import type { ReactNode } from "react";

interface Props {
  text: string;
  onChange: (text: string) => void;
}

/** A text area whose caret stays in place when another device edits the note. */
export function Editor({ text, onChange }: Props): ReactNode {
  const area = useRef<HTMLTextAreaElement>(null);
  useLayoutEffect(() => {
    if (area.current !== null) patch(area.current, text);
  }, [text]);
  return (
    <textarea
      ref={area}
      aria-label="Note"
      placeholder="Start writing…"
      autoFocus
      // A browser may save form fields to disk, and send them to a spelling service.
      autoComplete="off"
      spellCheck={false}
      onChange={({ target }) => onChange(target.value)}
    />
  );
}

/** Replaces only the part that differs. */
function patch(area: HTMLTextAreaElement, text: string): void {
  const old = area.value;
  if (old === text) return;
  const shorter = Math.min(old.length, text.length);
  let [start, end] = [0, 0];
  while (start < shorter && old[start] === text[start]) start += 1;
  while (start + end < shorter && old.at(-1 - end) === text.at(-1 - end)) end += 1;
  area.setRangeText(
    text.slice(start, text.length - end),
    start,
    old.length - end,
    old === "" ? "end" : "preserve",
  );
}
