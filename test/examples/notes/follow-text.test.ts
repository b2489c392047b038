/** The caret of the notes example, while other devices edit the note. */
import { save, splice, updateText } from "@automerge/automerge";
import { Repo } from "@automerge/automerge-repo";
import { expect, test } from "vitest";
import { type TextArea, followText } from "../../../examples/15-notes/src/notes/follow-text.ts";

type Note = { text: string };

/** A device with the note in a text area. */
class Device implements TextArea {
  value = "";
  selectionStart = 0;
  selectionEnd = 0;
  selectionDirection: TextArea["selectionDirection"] = "none";
  readonly handle;

  constructor(note: Uint8Array) {
    this.handle = new Repo({}).import<Note>(note);
    followText(this.handle, this);
  }

  setSelectionRange(start: number, end: number, direction = this.selectionDirection): void {
    [this.selectionStart, this.selectionEnd, this.selectionDirection] = [start, end, direction];
  }

  /** The text, with the selection in brackets. */
  get shown(): string {
    const { value, selectionStart: start, selectionEnd: end } = this;
    return `${value.slice(0, start)}[${value.slice(start, end)}]${value.slice(end)}`;
  }

  type(key: string): void {
    const { value, selectionStart: start, selectionEnd: end } = this;
    this.value = value.slice(0, start) + key + value.slice(end);
    this.setSelectionRange(start + key.length, start + key.length);
    this.handle.change((note) => updateText(note, ["text"], this.value));
  }
}

const noteWith = (text: string): Uint8Array => save(new Repo({}).create<Note>({ text }).doc());

type Edit = [index: number, deleted: number, inserted: string];
const insert = (index: number, text: string): Edit => [index, 0, text];
const erase = (index: number, length: number): Edit => [index, length, ""];

test.each<[string, string, Edit[], string]>([
  ["on both sides of a caret", "a\nb[]\nc", [insert(5, "."), insert(0, "My ")], "My a\nb[]\nc."],
  ["on both sides of a selection", "ab[cd]ef", [erase(5, 1), erase(0, 1)], "b[cd]e"],
  ["at a caret", "a[]b", [insert(1, "x")], "a[]xb"],
  ["at the edges of a selection", "a[b]c", [insert(2, "y"), insert(1, "x")], "ax[b]yc"],
  ["that deletes half a selection", "ab[cd]e", [erase(1, 2)], "a[d]e"],
  ["that replaces all around a caret", "ab[]cd", [erase(0, 4), insert(0, "new")], "new[]"],
  ["with emoji", "🍐a[]b", [insert(4, "🍋"), insert(0, "🍎")], "🍎🍐a[]b🍋"],
])("an edit %s keeps the selection", (_, before, edits, after) => {
  const note = noteWith(before.replaceAll(/[[\]]/g, ""));
  const [phone, laptop] = [new Device(note), new Device(note)];
  phone.setSelectionRange(before.indexOf("["), before.indexOf("]") - 1, "backward");
  for (const edit of edits) laptop.handle.change((doc) => splice(doc, ["text"], ...edit));
  phone.handle.merge(laptop.handle);
  expect([phone.shown, phone.selectionDirection]).toEqual([after, "backward"]);
});

test.each([
  ["in three places", 2, /^abcd1\nEFGH2\nwxyz3$/],
  ["in one place", 0, /^(abcd|EFGH|wxyz){3}1\n2\n3$/],
])("three devices type at once %s", (_, distance, merged) => {
  const note = noteWith("1\n2\n3");
  const typists = ["abcd", "EFGH", "wxyz"].map((word) => ({ word, device: new Device(note) }));
  const devices = typists.map(({ device }) => device);
  for (const [i, device] of devices.entries()) device.setSelectionRange(i * distance, i * distance);
  for (let key = 0; key < 4; key += 1) {
    for (const { word, device } of typists) device.type(word.charAt(key));
    for (const device of devices)
      for (const other of devices) if (other !== device) device.handle.merge(other.handle);
  }
  for (const { word, device } of typists) {
    expect(device.value).toMatch(merged);
    expect(device.shown).toContain(`${word}[]`);
  }
});
