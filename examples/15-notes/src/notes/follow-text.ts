/** Keeps a text area's text and selection in step with a note that other devices edit. */
import type { DocHandle, DocHandleChangePayload, Patch } from "@automerge/automerge-repo/slim";

export interface TextArea {
  value: string;
  readonly selectionStart: number;
  readonly selectionEnd: number;
  readonly selectionDirection: "forward" | "backward" | "none";
  setSelectionRange(start: number, end: number, direction: TextArea["selectionDirection"]): void;
}

/**
 * Applies a note's changes to a text area, and returns a function that stops doing so. It bypasses
 * React's rendering, because a keystroke in stale text would undo the other device's edit.
 */
export function followText<Note extends { text: string }>(
  handle: DocHandle<Note>,
  area: TextArea,
): () => void {
  const onChange = ({ doc, patches }: DocHandleChangePayload<Note>): void => {
    // Skip changes from this device's own typing, which the text area already shows.
    if (area.value === doc.text) return;
    let { selectionStart: start, selectionEnd: end } = area;
    const direction = area.selectionDirection;
    for (const patch of patches) {
      // Text that arrives at either edge of a selection stays outside it.
      end = moved(end, patch, "before");
      start = Math.min(moved(start, patch, "after"), end);
    }
    area.value = doc.text;
    area.setSelectionRange(start, end, direction);
  };
  area.value = handle.doc().text;
  handle.on("change", onChange);
  return () => void handle.off("change", onChange);
}

/**
 * Returns a text position adjusted for a patch. `side` says where it ends up if text is inserted
 * exactly there.
 */
function moved(position: number, patch: Patch, side: "before" | "after"): number {
  const [field, index] = patch.path;
  if (field !== "text" || typeof index !== "number" || index > position) return position;
  if (patch.action === "del") return Math.max(index, position - (patch.length ?? 1));
  const isPushed = patch.action === "splice" && (index < position || side === "after");
  return isPushed ? position + patch.value.length : position;
}
