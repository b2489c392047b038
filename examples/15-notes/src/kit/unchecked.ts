/**
 * Remembers the kits whose words this browser has shown, and the user has not typed back. `status()`
 * counts them, since it cannot know whether the words were written down. Only their ids are stored.
 */
import { useSyncExternalStore } from "react";
import { FOLDER } from "../settings.ts";
import { Store } from "../ui/store.ts";

const KEY = `${FOLDER}/unchecked-kits`;
const load = (): readonly string[] => localStorage.getItem(KEY)?.split(" ") ?? [];
const unchecked = new Store(load());
addEventListener("storage", () => unchecked.set(load()));

export function setChecked(id: string, isChecked: boolean): void {
  const others = load().filter((other) => other !== id);
  localStorage.setItem(KEY, (isChecked ? others : [...others, id]).join(" "));
  unchecked.set(load());
}

export function useUnchecked(): readonly string[] {
  return useSyncExternalStore(unchecked.subscribe, unchecked.get);
}
